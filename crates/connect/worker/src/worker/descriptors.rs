//! The file descriptors of the worker's process. Each task has its own runtime and connections, so
//! the usual soft limit of 1024 is enough for only about 100 tasks.

use std::convert::Infallible;
use std::time::Duration;

use rustix::io::Errno;
use rustix::process::{Resource, getrlimit};
use tracing::warn;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const WARNING_INTERVAL: Duration = Duration::from_secs(300);
const WARNING_PERCENT: u64 = 80;

pub(super) struct Usage {
    pub open_count: u64,
    pub limit: u64,
}

pub(super) fn raise_limit() {
    if let Err(error) = net::descriptor_limit::raise() {
        warn!("raise the limit of open files: {error}");
    }
}

/// Logs a warning while the process is near its limit.
pub(super) async fn monitor() -> Infallible {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        if let Some(Usage { open_count, limit }) = usage()
            && open_count * 100 >= limit.saturating_mul(WARNING_PERCENT)
        {
            warn!(
                "{open_count} of {limit} file descriptors are in use; raise the hard limit \
                 (ulimit -Hn, LimitNOFILE), or add a worker"
            );
            tokio::time::sleep(WARNING_INTERVAL).await;
        }
    }
}

/// Returns `None` without a limit or without `/dev/fd`.
pub(super) fn usage() -> Option<Usage> {
    let limit = getrlimit(Resource::Nofile).current?;
    let open_count = match std::fs::read_dir("/dev/fd") {
        Ok(entries) => entries.count() as u64,
        Err(error) if Errno::from_io_error(&error) == Some(Errno::MFILE) => limit,
        Err(_) => return None,
    };
    Some(Usage { open_count, limit })
}
