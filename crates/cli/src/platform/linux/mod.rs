//! Linux: `/proc`, cgroups, pidfds and files without a name.

mod occupants;
mod process;
mod resources;

pub(crate) use occupants::{listener, listens, lock_holder};
pub(crate) use process::{
    Process, arguments, candidates, has_name, own_begin_ticks, program_name, publish,
};
pub(crate) use resources::{create_nameless, memory_bytes};
