//! Connect's tasks against a whole node, with connectors whose calls the tests script.

mod sink;
mod source;

use std::net::SocketAddr;
use std::sync::Arc;

use connect_api::config::ConfigDef;
use connect_api::drops::Drops;
use connect_api::{ConfigMap, Error, Factory, Plugin, Plugins, Result, async_trait};
use connect_core::{Job, TargetState, TaskId};
use connect_tasks::host::{Host, MetricValue, OffsetStore, Run, RunEvent, Supervisor};
use connect_tasks::{LocalHost, WorkerConfig, WorkerMode, open_offset_store};
use tokio::sync::mpsc;

/// A host with the connector `scripted`.
struct Worker {
    host: LocalHost,
    store: Arc<dyn OffsetStore>,
    config: ConfigMap,
}

struct Failures(mpsc::UnboundedSender<Error>);

fn plugin(class: &'static str, factory: Factory) -> Plugin {
    Plugin { class, version: "1", config_def: ConfigDef::default, factory, is_isolated: false }
}

fn task(task: i32) -> Job {
    Job::Task(TaskId { connector: "scripted".into(), task })
}

impl Worker {
    /// `settings` apply to both the worker and the connector.
    async fn new(address: SocketAddr, plugins: Vec<Plugin>, settings: &[(&str, &str)]) -> Self {
        let worker = [
            ("bootstrap.servers", &*address.to_string()),
            ("group.id", "workers"),
            ("config.storage.topic", "configs"),
            ("status.storage.topic", "statuses"),
            ("offset.storage.topic", "offsets"),
            ("offset.storage.partitions", "2"),
            ("offset.storage.replication.factor", "1"),
            ("offset.flush.interval.ms", "50"),
            ("key.converter", "StringConverter"),
            ("value.converter", "StringConverter"),
            ("consumer.heartbeat.interval.ms", "100"),
        ];
        let worker = worker.iter().chain(settings).copied().collect();
        let worker = WorkerConfig::new(WorkerMode::Distributed, worker, &[]).unwrap();
        let store = open_offset_store(&worker, Drops::default()).await.unwrap();
        let plugins = Plugins::default().with(connect_plugins::plugins()).with(plugins);
        let host = LocalHost::new(worker, plugins, Arc::clone(&store)).unwrap();
        let config = [("name", "scripted"), ("connector.class", "Scripted"), ("tasks.max", "2")];
        Self { host, store, config: config.iter().chain(settings).copied().collect() }
    }

    /// Starts a task, and returns its failure to come.
    async fn start(&self, index: i32) -> mpsc::UnboundedReceiver<Error> {
        let (sender, failure) = mpsc::unbounded_channel();
        let run = Run {
            job: task(index),
            connector_config: self.config.clone(),
            task_config: ConfigMap::default(),
            target_state: TargetState::Started,
        };
        self.host.start(run, Arc::new(Failures(sender))).await;
        failure
    }

    async fn offsets(&self) -> Vec<String> {
        let offsets = self.host.offsets(&self.config).await.unwrap();
        offsets.into_iter().map(|it| it.offset.unwrap().to_string()).collect()
    }

    async fn expect_metric(&self, name: &str, expected: f64) {
        let metric = self.host.metrics().await.into_iter().find(|metric| metric.name == name);
        assert_eq!(metric.unwrap().value, MetricValue::Number(expected), "{name}");
    }
}

#[async_trait]
impl Supervisor for Failures {
    fn report(&self, event: RunEvent) {
        if let RunEvent::Failed(error) = event {
            let _ = self.0.send(error);
        }
    }

    async fn fence_zombies(&self) -> Result<()> {
        Ok(())
    }

    async fn verify_ownership(&self) -> Result<()> {
        Ok(())
    }
}
