//! The config and status logs of a worker: topics in distributed mode, memory in standalone mode.
//!
//! Not the job of this module: the meaning of the records, which `connect-core` replays.

mod fencable_producer;
mod log;
mod status_writer;

pub(crate) use fencable_producer::FencableProducer;
pub(crate) use log::{Log, Reader};
pub(crate) use status_writer::StatusWriter;
