//! The system around a command: the disk, a small runtime, the wall clock, random numbers and the
//! environment.
//!
//! Not the job of this module: connections to a cluster, which need a runtime with a network
//! (`cluster`).

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;

use anyhow::{Context, Result};
use protocol::Uuid;
use storage::disk::{Disk, RealDisk};

pub use net::clock::wall_ms;

/// Descriptors that a command keeps open for later use; it has few files.
const DESCRIPTORS_MAX: NonZeroUsize = NonZeroUsize::new(16).expect("16 is not 0");

/// The file system.
pub fn disk() -> Arc<dyn Disk> {
    Arc::new(RealDisk::new(DESCRIPTORS_MAX))
}

/// Runs work to its end on this thread.
pub fn block_on<T>(work: impl Future<Output = T>) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    Ok(runtime.context("start runtime")?.block_on(work))
}

/// Random numbers for names and replica placement; not for secrets.
#[derive(Debug)]
pub(crate) struct Random;

impl Random {
    /// An id that does not begin with a dash, which a tool would take for an option.
    pub(crate) fn uuid() -> Uuid {
        let number = (u128::from(Self::number() >> 1) << 64) | u128::from(Self::number());
        Uuid::from_random_bytes(number.to_be_bytes())
    }

    pub(crate) fn number() -> u64 {
        RandomState::new().hash_one(0)
    }
}

impl metadata::controller::Random for Random {
    fn below(&mut self, bound: usize) -> usize {
        Self::number() as usize % bound
    }

    fn topic_id(&mut self) -> Uuid {
        Self::uuid()
    }
}

/// The environment variables that are valid UTF-8.
pub fn variables() -> Vec<(String, String)> {
    let all = std::env::vars_os();
    let texts =
        all.filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    texts.collect()
}

/// The value of one of the [`variables`].
pub fn variable<'a>(variables: &'a [(String, String)], name: &str) -> Option<&'a str> {
    variables.iter().find(|(each, _)| each == name).map(|(_, value)| value.as_str())
}

/// Whether the error is an I/O error of this kind.
pub fn is_io_error(error: &anyhow::Error, kind: io::ErrorKind) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == kind)
}
