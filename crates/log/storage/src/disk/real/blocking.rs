//! Runs operations that block on the device away from the threads that serve requests.
//!
//! An operation that has started runs to completion even if the caller drops its future. The
//! operation itself must therefore record any outcome that must not be lost.

use std::io;
use std::panic;
use std::path::PathBuf;

use super::super::DiskError;
use super::super::caller::Caller;
use super::device::{Device, Kind};

/// Runs `work` on tokio's blocking pool once the device has a free permit of `kind`. If the caller
/// is already on a dedicated I/O thread, runs `work` inline instead. `operation` and `path` label
/// the error that is returned if the runtime shuts down before `work` starts.
pub(super) async fn run<T: Send + 'static>(
    device: &Device,
    kind: Kind,
    operation: &'static str,
    path: PathBuf,
    work: impl FnOnce() -> Result<T, DiskError> + Send + 'static,
) -> Result<T, DiskError> {
    if Caller::current() == Caller::Dedicated {
        return work();
    }
    let turn = device.turn(kind).await;
    let in_turn = move || {
        let outcome = work();
        drop(turn);
        outcome
    };
    match tokio::task::spawn_blocking(in_turn).await {
        Ok(outcome) => outcome,
        Err(error) => match error.try_into_panic() {
            Ok(panic) => panic::resume_unwind(panic),
            Err(cancelled) => {
                let cancelled = io::Error::other(cancelled);
                Err(DiskError::from_system(operation, &path, cancelled))
            }
        },
    }
}
