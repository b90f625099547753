//! Keeps the automatic balancer of a broker running. The balancer connects only while it has work.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use client::{Admin, ClusterBuilder};
use inspection::administration::Administration;
use inspection::failure::without_classes;
use tracing::debug;

use super::{Host, Mode, Status, TICK, run};
use crate::GROUP;

/// The time until the next attempt after a failure to connect or a missing permission. A broker
/// that only advises waits much longer, so that its denied requests do not fill the audit log.
const BACKOFF: Duration = Duration::from_secs(10);
const ADVICE_BACKOFF: Duration = Duration::from_secs(3600);

/// Runs the balancer on this thread until `is_stopped` is set. `connect` returns a client of the
/// host's own broker.
pub fn serve(
    host: &impl Host,
    is_stopped: &AtomicBool,
    connect: &dyn Fn() -> Result<ClusterBuilder>,
) {
    let (mut idle_since, mut has_failed) = (Instant::now(), false);
    while !is_stopped.load(Ordering::Relaxed) {
        thread::sleep(TICK);
        let view = host.view();
        let is_needed = view.topic_id.is_some() || view.settings.mode >= Mode::Heal;
        let delay = match (is_needed, has_failed) {
            (true, false) => Duration::ZERO,
            (true, true) => BACKOFF,
            // Advice is not urgent, and a cluster that has just started needs none.
            (false, false) => view.settings.interval(),
            (false, true) => ADVICE_BACKOFF,
        };
        if !view.has_work() {
            host.publish(&Status::default());
        } else if idle_since.elapsed() >= delay {
            let failure = work(host, connect).err().map(|error| without_classes(&error));
            failure.iter().for_each(|failure| report(host, failure, is_needed && has_failed));
            (idle_since, has_failed) = (Instant::now(), failure.is_some());
        }
    }
}

fn work(host: &impl Host, connect: &dyn Fn() -> Result<ClusterBuilder>) -> Result<()> {
    let builder = connect()?.client_id(GROUP);
    process::runtime::run(async {
        let admin = Admin::new(&builder.connect().await?)?;
        run(&Administration::new(admin, |warning| debug!("{warning}")), host).await
    })
}

fn report(host: &impl Host, failure: &str, is_lasting: bool) {
    debug!("the balancer has failed: {failure}");
    if is_lasting && host.view().is_watcher {
        let problems = vec![format!("The balancer has failed: {failure}.")];
        host.publish(&Status { problems, ..Status::default() });
    }
}
