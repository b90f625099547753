//! Implements the platform's functions for Linux, with `/proc`, cgroups, pidfds and nameless files.

mod occupants;
mod process;
mod resources;

pub use occupants::{listener, listens, lock_holder};
pub use process::{
    Process, arguments, candidates, has_name, own_begin_ticks, program_name, publish,
};
pub use resources::{create_nameless, memory_bytes};
