//! The division of records into named objects, without I/O and without a clock.

mod body;
mod buffer;
mod chunk;
mod encoder;
mod extent;
mod lineage;
mod naming;
mod time;

pub(crate) use body::BodyConfig;
pub(crate) use buffer::Buffer;
pub(crate) use chunk::{Object, Progress, Rotation};
pub(crate) use encoder::{Encoder, Encoding, Output, RecordPart, Tombstones};
pub(crate) use lineage::{Epochs, Lineage};
pub(crate) use naming::{Naming, Partitioner};
pub(crate) use time::{PathFormat, TimeSource};
