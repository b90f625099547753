//! Tests of the parts that need no server. The others are in `tests/compat/connect-sinks`.

mod configuration;
mod statements;
