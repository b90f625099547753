//! The way of a write: `forwarding` submits it, `leading` appends its record, and `applying` passes
//! the committed record to the core on every server.

pub(crate) mod applying;
pub(crate) mod forwarding;
pub(crate) mod leading;
