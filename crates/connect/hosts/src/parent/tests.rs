//! Tests with real children: this test program, serving a host that does what a job's name says.

use std::io::Write;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use connect_api::source::Resource;
use connect_api::{Bytes, ConfigMap, Error, Result, async_trait};
use connect_core::{Job, TargetState};
use connect_tasks::host::*;
use connect_tasks::variables::Resolved;
use connect_tasks::{WorkerConfig, WorkerMode};
use rustix::process::{Pid, Signal, getpgid, kill_process};
use tokio::process::Command;
use tokio::sync::mpsc;
use tracing::level_filters::LevelFilter;

use super::{ChildHost, Launch, Pool, Timeouts};
use crate::wire::{Setup, ToChild};

const CHILD_VARIABLE: &str = "KLAMM_TEST_CHILD";
const SOON: Duration = Duration::from_millis(10);
const NEVER: Duration = Duration::from_secs(3600);
const TIMEOUTS: Timeouts =
    Timeouts { heartbeat_interval: SOON, unresponsive: NEVER, idle: NEVER, stop: NEVER };

struct Scripted(Arc<dyn OffsetStore>);

#[async_trait]
impl Host for Scripted {
    async fn start(&self, run: Run, supervisor: Arc<dyn Supervisor>) {
        writeln!(std::io::stdout(), "{{\"request\": printed by a plugin").unwrap();
        let event = match run.job.connector() {
            "exit" => std::process::exit(7),
            "leak" => print_provided_value(),
            "block" => {
                // As a print into a full pipe.
                std::mem::forget(std::io::stderr().lock());
                RunEvent::ReconfigurationRequested
            }
            "levels" => {
                let own = tracing::enabled!(target: "driver::part", tracing::Level::DEBUG);
                RunEvent::TopicUsed(format!("{own} {}", tracing::enabled!(tracing::Level::DEBUG)))
            }
            "verify" => RunEvent::Failed(supervisor.verify_ownership().await.unwrap_err()),
            "store" => {
                let entry = (Bytes::from_static(b"\xff\n"), Some(Bytes::new()));
                self.0.write(vec![entry]).await.unwrap();
                RunEvent::TopicUsed(format!("{:?}", self.0.read("store").await.unwrap()))
            }
            _ => RunEvent::ReconfigurationRequested,
        };
        supervisor.report(event);
    }

    async fn stop(&self, job: &Job, _: StopReason) {
        if job.connector() == "hang" {
            std::future::pending().await
        }
    }

    async fn modify_offsets(
        &self,
        _: &ConfigMap,
        offsets: Option<Vec<ConnectorOffset>>,
    ) -> Result<String> {
        Ok(serde_json::to_string(&offsets).unwrap())
    }

    async fn resources(&self, _: &ConfigMap, _: Vec<String>) -> Result<Vec<Resource>> {
        Ok(Vec::new())
    }

    async fn validate(&self, _: &ConfigMap) -> Result<ConfigInfos> {
        std::future::pending().await
    }

    async fn task_configs(&self, config: &ConfigMap) -> Result<Vec<ConfigMap>> {
        Ok(vec![config.clone()])
    }

    async fn plugins(&self) -> Result<Vec<PluginInfo>> {
        Ok(Vec::new())
    }

    async fn plugin_keys(&self, _: &str, _: Option<&str>) -> Result<Option<Vec<ConfigKeyInfo>>> {
        Ok(None)
    }

    async fn set_target_state(&self, _: &str, _: TargetState) {}

    async fn fence_producers(&self, _: &ConfigMap, _: i32) -> Result<()> {
        Ok(())
    }

    async fn offsets(&self, _: &ConfigMap) -> Result<Vec<ConnectorOffset>> {
        Ok(Vec::new())
    }

    async fn metrics(&self) -> Vec<Metric> {
        let metric = |value| Metric { group: "a".into(), name: "b".into(), tags: vec![], value };
        [1.0, f64::NAN].map(MetricValue::Number).map(metric).into()
    }
}

fn print_provided_value() -> ! {
    let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
    let keys = "bootstrap.servers key.converter value.converter offset.storage.file.filename";
    let providers = [("config.providers", "env"), ("config.providers.env.class", class)];
    let worker = keys.split(' ').map(|key| (key, key)).chain(providers).collect();
    let environment = [("KEY".to_owned(), "first\nsec\"ond".to_owned())];
    let worker = WorkerConfig::new(WorkerMode::Standalone, worker, &environment).unwrap();
    let config = ConfigMap::from_iter([("key", "${env:KEY}")]);
    let config = Resolved::new(&config, worker.providers()).unwrap().config;
    let value = config.get("key").unwrap();
    writeln!(std::io::stderr(), "{value} {value:?}\n{:16380}{value:?}", "").unwrap();
    std::process::exit(1)
}

#[derive(Default)]
struct Offsets(Mutex<Vec<(Bytes, Bytes)>>);

#[async_trait]
impl OffsetStore for Offsets {
    async fn read(&self, _: &str) -> Result<Vec<(Bytes, Bytes)>> {
        Ok(self.0.lock().unwrap().clone())
    }

    async fn write(&self, entries: Vec<OffsetEntry>) -> Result<()> {
        self.0.lock().unwrap().extend(entries.into_iter().map(|(key, it)| (key, it.unwrap())));
        Ok(())
    }
}

struct Events(mpsc::UnboundedSender<RunEvent>);

#[async_trait]
impl Supervisor for Events {
    fn report(&self, event: RunEvent) {
        _ = self.0.send(event);
    }

    async fn fence_zombies(&self) -> Result<()> {
        Ok(())
    }

    async fn verify_ownership(&self) -> Result<()> {
        Err(Error::retriable("not the owner"))
    }
}

fn pool(timeouts: Timeouts) -> Arc<Pool> {
    let levels = || [("driver".to_owned(), LevelFilter::DEBUG)].into();
    Pool::new(Arc::new(Offsets::default()), timeouts, Box::new(levels))
}

/// The child runs the calling test again, which becomes the host here.
fn child(pool: &Arc<Pool>, session_timeout_ms: Option<u64>) -> Arc<ChildHost> {
    if std::env::var_os(CHILD_VARIABLE).is_some() {
        crate::child::run(|_, offsets| Ok(Arc::new(Scripted(offsets)) as Arc<dyn Host>));
    }
    let setup = Setup {
        properties: (&ConfigMap::default()).into(),
        worker_id: String::new(),
        session_timeout_ms,
        task_namespace: String::new(),
        java_plugins: None,
    };
    let launch = move || {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["--exact", std::thread::current().name().unwrap()]).env(CHILD_VARIABLE, "");
        Ok(Launch { command, setup: setup.clone(), startup_files: Vec::new() })
    };
    pool.child("child", launch).unwrap()
}

fn pid(host: &ChildHost) -> Pid {
    Pid::from_raw(host.link.pid.cast_signed()).unwrap()
}

async fn start(host: &ChildHost, name: &str) -> mpsc::UnboundedReceiver<RunEvent> {
    let (sender, events) = mpsc::unbounded_channel();
    let run = Run {
        job: Job::Connector(name.into()),
        connector_config: ConfigMap::default(),
        task_config: ConfigMap::default(),
        target_state: TargetState::Started,
    };
    host.start(run, Arc::new(Events(sender))).await;
    events
}

async fn expect_failure(mut events: mpsc::UnboundedReceiver<RunEvent>, expected: &str) {
    loop {
        if let RunEvent::Failed(error) = events.recv().await.unwrap() {
            return assert!(error.message.contains(expected), "{error}");
        }
    }
}

#[tokio::test]
async fn calls_in_both_directions_survive_prints_and_line_breaks() {
    let host = child(&pool(TIMEOUTS), None);
    expect_failure(start(&host, "verify").await, "not the owner").await;
    let stored = RunEvent::TopicUsed(r#"[(b"\xff\n", b"")]"#.into());
    assert_eq!(start(&host, "store").await.recv().await, Some(stored));
    let config = ConfigMap::from_iter([("a\n", "\"ä\r")]);
    assert_eq!(host.task_configs(&config).await.unwrap()[0], config);
    let offsets = serde_json::from_str("[{\"partition\":{\"b\":1,\r\n\"a\":2}}]").unwrap();
    let echo = host.modify_offsets(&config, offsets).await.unwrap();
    assert_eq!(echo, r#"[{"partition":{"b":1,"a":2},"offset":null}]"#);
}

#[tokio::test]
async fn a_metric_without_a_value_does_not_hide_the_others() {
    let host = child(&pool(TIMEOUTS), None);
    let metrics: Vec<Metric> = host.link.channel.call(ToChild::Metrics {}).await.unwrap();
    assert_eq!(metrics.len(), 1);
}

#[tokio::test]
async fn an_exit_fails_runs_and_calls_and_the_next_start_gets_a_new_child() {
    let (pool, config) = (pool(TIMEOUTS), ConfigMap::default());
    let host = child(&pool, None);
    let (validation, events) = tokio::join!(host.validate(&config), start(&host, "exit"));
    assert!(validation.err().unwrap().message.contains("printed by a plugin"));
    expect_failure(events, "the child exited with exit status: 7").await;
    expect_failure(start(&host, "late").await, "exit status: 7").await;
    assert!(child(&pool, None).task_configs(&config).await.is_ok());
}

#[tokio::test]
async fn a_child_that_does_not_stop_a_job_is_killed() {
    let host = child(&pool(Timeouts { stop: SOON, ..TIMEOUTS }), None);
    let (mut hanging, other) = (start(&host, "hang").await, start(&host, "other").await);
    hanging.recv().await.unwrap();
    host.stop(&Job::Connector("hang".into()), StopReason::Revoked).await;
    assert_eq!(hanging.recv().await, None);
    expect_failure(other, "killed because connector hang did not stop").await;
}

#[tokio::test]
async fn losing_a_job_ends_its_graceful_stop() {
    let (host, job) = (child(&pool(TIMEOUTS), None), Job::Connector("hang".into()));
    start(&host, "hang").await;
    tokio::join!(host.stop(&job, StopReason::Revoked), host.stop(&job, StopReason::Lost));
    expect_failure(start(&host, "late").await, "another worker may be running").await;
}

#[tokio::test]
async fn a_child_without_heartbeats_is_killed() {
    let host = child(&pool(Timeouts { unresponsive: SOON, ..TIMEOUTS }), None);
    kill_process(pid(&host), Signal::STOP).unwrap();
    expect_failure(start(&host, "any").await, "killed because it did not respond").await;
}

#[tokio::test]
async fn a_child_exits_when_its_worker_is_silent() {
    let host = child(&pool(Timeouts { heartbeat_interval: NEVER, ..TIMEOUTS }), Some(10));
    expect_failure(start(&host, "any").await, "its session is about to expire").await;
}

#[tokio::test]
async fn a_child_that_cannot_print_still_exits() {
    let host = child(&pool(Timeouts { heartbeat_interval: NEVER, ..TIMEOUTS }), Some(200));
    expect_failure(start(&host, "block").await, "exited with").await;
}

#[tokio::test]
async fn prints_show_variables_in_place_of_provided_values() {
    let host = child(&pool(TIMEOUTS), None);
    let expected = "${env:KEY}\n${env:KEY} \"${env:KEY}\"\n(a line of 16398 bytes)";
    expect_failure(start(&host, "leak").await, expected).await;
}

#[tokio::test]
async fn a_child_follows_the_levels_of_the_workers_loggers() {
    let host = child(&pool(TIMEOUTS), None);
    let expected = Some(RunEvent::TopicUsed("true false".into()));
    while start(&host, "levels").await.recv().await != expected {}
}

#[tokio::test]
async fn a_child_ends_when_nothing_uses_it() {
    let host = child(&pool(Timeouts { idle: Duration::ZERO, ..TIMEOUTS }), None);
    host.task_configs(&ConfigMap::default()).await.unwrap();
    let link = Arc::clone(&host.link);
    drop(host);
    assert_eq!(link.kill_reason.wait().await, "it was idle");
}

#[tokio::test]
async fn a_child_is_outside_the_terminals_process_group_and_handles_sigterm() {
    let host = child(&pool(TIMEOUTS), None);
    let mut events = start(&host, "any").await;
    events.recv().await.unwrap();
    assert_eq!(getpgid(Some(pid(&host))), Ok(pid(&host)));
    kill_process(pid(&host), Signal::TERM).unwrap();
    expect_failure(events, "stopped by SIGTERM").await;
}
