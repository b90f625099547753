//! Implements the platform's functions for macOS, with POSIX calls, `sysinfo` and `lsof`. The code
//! also works on Linux.

mod occupants;
mod process;
mod registry;
mod resources;

pub use occupants::{listener, listens, lock_holder};
pub use process::{Process, arguments, has_name, own_begin_ticks, program_name};
pub use registry::{candidates, publish};
pub use resources::{create_nameless, memory_bytes};
