//! Executes the worker's requests on a host.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use connect_api::Error;
use connect_core::Job;
use connect_tasks::host::{Host, Metric, MetricValue, StopReason};
use futures_util::future::join_all;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::task::JoinSet;

use super::log;
use super::proxies::RemoteSupervisor;
use crate::wire::{Channel, Config, Reply, RunId, ToChild, ToWorker};

const THREAD_CHECK_INTERVAL: Duration = Duration::from_millis(20);

struct Server {
    host: Arc<dyn Host>,
    channel: Arc<Channel<ToWorker>>,
    jobs: HashMap<RunId, Job>,
    stops: JoinSet<()>,
}

/// Returns after SIGTERM, when all jobs have stopped. A service manager sends the signal to the
/// worker and its children at once, and the last offsets must still be committed.
pub(super) async fn serve(
    host: Arc<dyn Host>,
    channel: Arc<Channel<ToWorker>>,
    mut requests: UnboundedReceiver<(ToChild, Reply)>,
) -> io::Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut server = Server { host, channel, jobs: HashMap::new(), stops: JoinSet::new() };
    loop {
        tokio::select! {
            Some((request, reply)) = requests.recv() => server.handle(request, reply).await,
            Some(_) = server.stops.join_next() => {}
            _ = terminate.recv() => break,
        }
    }
    join_all(server.jobs.values().map(|job| server.host.stop(job, StopReason::Revoked))).await;
    server.stops.join_all().await;
    Ok(())
}

impl Server {
    /// Awaits only the calls that do not wait for a plugin.
    async fn handle(&mut self, request: ToChild, reply: Reply) {
        let host = Arc::clone(&self.host);
        match request {
            ToChild::Setup(_) | ToChild::Scan {} => {
                reply.send(Err::<(), _>(Error::failed("unexpected request for a Rust host")));
            }
            ToChild::Heartbeat { log_levels } => {
                log::set_levels(&log_levels);
                self.channel.notify(ToWorker::Heartbeat {});
            }
            ToChild::Start { run, details } => {
                self.jobs.insert(run, details.job.clone());
                let channel = Arc::clone(&self.channel);
                host.start(details, Arc::new(RemoteSupervisor { channel, run })).await;
            }
            ToChild::SetTargetState { connector, state } => {
                host.set_target_state(&connector, state).await;
            }
            ToChild::Stop { run, reason } => {
                let job = self.jobs.remove(&run).expect("the worker stops each run once");
                self.stops.spawn(async move {
                    host.stop(&job, reason).await;
                    // A blocked plugin keeps its connections, so the worker must kill this process.
                    while connect_tasks::has_abandoned_threads() {
                        tokio::time::sleep(THREAD_CHECK_INTERVAL).await;
                    }
                    reply.send(Ok(()));
                });
            }
            ToChild::PluginKeys { class, version } => {
                reply.spawn(async move { host.plugin_keys(&class, version.as_deref()).await });
            }
            ToChild::Validate { config } => {
                reply.spawn(async move { host.validate(&config.0).await });
            }
            ToChild::TaskConfigs { config } => reply.spawn(async move {
                Ok(Vec::from_iter(host.task_configs(&config.0).await?.into_iter().map(Config)))
            }),
            ToChild::FenceProducers { config, task_count } => {
                reply.spawn(async move { host.fence_producers(&config.0, task_count).await });
            }
            ToChild::Offsets { config } => {
                reply.spawn(async move { host.offsets(&config.0).await })
            }
            ToChild::ModifyOffsets { config, offsets } => {
                reply.spawn(async move { host.modify_offsets(&config.0, offsets).await });
            }
            ToChild::Resources { config, dropped } => {
                reply.spawn(async move { host.resources(&config.0, dropped).await });
            }
            ToChild::Metrics {} => reply.spawn(async move { Ok(finite(host.metrics().await)) }),
        }
    }
}

/// JSON has no NaN, which is the average of no samples.
fn finite(mut metrics: Vec<Metric>) -> Vec<Metric> {
    metrics.retain(|it| !matches!(it.value, MetricValue::Number(number) if !number.is_finite()));
    metrics
}
