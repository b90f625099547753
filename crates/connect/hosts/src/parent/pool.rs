//! The running children by name. They start on demand, and end when they are idle or unresponsive.
//!
//! Invariants:
//! - A child is in use while anything but the pool holds its [`ChildHost`].
//! - A child leaves the pool before its runs fail, so their next start gets a new process.
//! - Timeouts count heartbeats rather than time, so a pause of the worker does not expire them.

use std::collections::HashMap;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use connect_api::{Error, Result};
use connect_tasks::host::OffsetStore;
use futures_util::future::join_all;
use protocol::sync::lock;

use super::host::ChildHost;
use super::log::{self, WorkerLogLevels};
use super::process::{Launch, Process};
use crate::wire::ToChild;

pub(crate) struct Pool {
    offsets: Arc<dyn OffsetStore>,
    timeouts: Timeouts,
    log_levels: WorkerLogLevels,
    children: Mutex<HashMap<String, Member>>,
}

#[derive(Clone, Copy)]
pub(crate) struct Timeouts {
    pub(crate) heartbeat_interval: Duration,
    /// The time for which a child may send no heartbeat.
    pub(crate) unresponsive: Duration,
    /// The time for which a child is kept without jobs and calls.
    pub(crate) idle: Duration,
    /// The time for a child to stop a job.
    pub(crate) stop: Duration,
}

struct Member {
    host: Arc<ChildHost>,
    idle_for: Duration,
}

impl Pool {
    pub(crate) fn new(
        offsets: Arc<dyn OffsetStore>,
        timeouts: Timeouts,
        log_levels: WorkerLogLevels,
    ) -> Arc<Self> {
        Arc::new(Self { offsets, timeouts, log_levels, children: Mutex::default() })
    }

    /// The child that messages call `name`, which is started unless it is running.
    pub(crate) fn child(
        self: &Arc<Self>,
        name: &str,
        prepare: impl Fn() -> io::Result<Launch> + Send + 'static,
    ) -> Result<Arc<ChildHost>> {
        let mut children = lock(&self.children);
        if let Some(member) = children.get_mut(name)
            && !member.host.link.kill_reason.initialized()
        {
            member.idle_for = Duration::ZERO;
            return Ok(Arc::clone(&member.host));
        }
        let failed = |error| Error::failed(format!("start the {name}: {error}"));
        let launch = prepare().map_err(failed)?;
        let is_jvm = launch.setup.java_plugins.is_some();
        let process = Process::spawn(launch, Arc::clone(&self.offsets)).map_err(failed)?;
        let link = Arc::clone(&process.link);
        tracing::info!(pid = link.pid, "started the {name}");
        let host = Arc::new(ChildHost { link, stop_timeout: self.timeouts.stop, is_jvm });
        let member = Member { host: Arc::clone(&host), idle_for: Duration::ZERO };
        children.insert(name.to_owned(), member);
        let (pool, name) = (Arc::clone(self), name.to_owned());
        tokio::spawn(async move {
            // The next JVM starts during the backoff of the runs, whose starts report any failure.
            if pool.supervise(&name, process).await && is_jvm {
                _ = pool.child(&name, prepare);
            }
        });
        Ok(host)
    }

    /// Ends all children, whose jobs should have been stopped.
    pub(crate) async fn shutdown(&self) {
        let children = std::mem::take(&mut *lock(&self.children));
        join_all(children.values().map(|member| member.host.kill("the worker stops"))).await;
    }

    /// Returns whether the child has crashed while it had runs.
    async fn supervise(&self, name: &str, mut process: Process) -> bool {
        let link = Arc::clone(&process.link);
        self.exchange_heartbeats(name, &mut process).await;
        lock(&self.children).retain(|_, member| !Arc::ptr_eq(&member.host.link, &link));
        let cause = Error::failed(format!("the {name} {}", process.end().await));
        if link.kill_reason.initialized() {
            tracing::info!(pid = link.pid, "{cause}");
        } else {
            tracing::error!(pid = link.pid, "{cause}");
        }
        let has_crashed = link.has_runs() && !link.kill_reason.initialized();
        link.report_exit(&cause);
        has_crashed
    }

    /// Returns when the child has exited or must be killed.
    async fn exchange_heartbeats(&self, name: &str, process: &mut Process) {
        let Timeouts { heartbeat_interval, unresponsive, .. } = self.timeouts;
        let link = &process.link;
        let mut silent_for = Duration::ZERO;
        loop {
            let log_levels = log::child_levels((self.log_levels)());
            link.channel.notify(ToChild::Heartbeat { log_levels });
            tokio::select! {
                _ = process.child.wait() => return,
                _ = link.kill_reason.wait() => return,
                () = tokio::time::sleep(heartbeat_interval) => silent_for += heartbeat_interval,
            }
            if link.heartbeat_count.swap(0, Ordering::Relaxed) > 0 {
                silent_for = Duration::ZERO;
                process.startup_files.clear();
            } else if silent_for >= unresponsive {
                _ = link.kill_reason.set(format!("it did not respond for {unresponsive:?}"));
            }
            self.kill_if_idle(name);
        }
    }

    fn kill_if_idle(&self, name: &str) {
        let mut children = lock(&self.children);
        let Some(member) = children.get_mut(name) else { return };
        if Arc::strong_count(&member.host) == 1 {
            member.idle_for += self.timeouts.heartbeat_interval;
            if member.idle_for >= self.timeouts.idle {
                _ = member.host.link.kill_reason.set("it was idle".to_owned());
            }
        }
    }
}
