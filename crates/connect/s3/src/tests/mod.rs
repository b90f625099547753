//! Tests of the task against a store in memory.

mod crashes;
mod fixture;
mod layout;
