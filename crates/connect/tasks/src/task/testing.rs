//! A task's context for tests, with offsets in memory and without a broker.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use connect_api::{Bytes, Plugins, Result, async_trait};
use connect_core::{TargetState, TaskId};
use protocol::sync::lock;

use super::context::TaskContext;
use crate::catalog::Catalog;
use crate::connector::{ConfiguredConnector, Worker};
use crate::control::Control;
use crate::host::{OffsetEntry, OffsetStore, RunEvent, Supervisor};
use crate::metrics::TaskMetrics;
use crate::worker_config::tests::distributed;

#[derive(Default)]
struct MemoryStore(Mutex<BTreeMap<Bytes, Option<Bytes>>>);

struct Owner;

/// The first task of a connector with the name `n`.
pub(crate) fn task_context(entries: &[(&str, &str)]) -> Arc<TaskContext> {
    let config = distributed(&[]).unwrap();
    let control = Control::new(TargetState::Started, Arc::new(Owner), TaskMetrics::new(&config));
    let catalog = Catalog::new(Plugins::default().with(connect_plugins::plugins()));
    let worker = Worker { config, catalog, offsets: Arc::new(MemoryStore::default()) };
    let entries = entries.iter().copied().chain([("name", "n")]).collect();
    let connector = ConfiguredConnector::new(Arc::new(worker), &entries).unwrap();
    Arc::new(TaskContext {
        id: TaskId { connector: "n".into(), task: 0 },
        task_config: connector.resolved.clone(),
        connector,
        control: Arc::new(control),
    })
}

#[async_trait]
impl OffsetStore for MemoryStore {
    async fn read(&self, _connector: &str) -> Result<Vec<(Bytes, Bytes)>> {
        let entries = lock(&self.0).clone().into_iter();
        Ok(entries.filter_map(|(key, value)| Some((key, value?))).collect())
    }

    async fn write(&self, entries: Vec<OffsetEntry>) -> Result<()> {
        lock(&self.0).extend(entries);
        Ok(())
    }
}

#[async_trait]
impl Supervisor for Owner {
    fn report(&self, _event: RunEvent) {}

    async fn fence_zombies(&self) -> Result<()> {
        Ok(())
    }

    async fn verify_ownership(&self) -> Result<()> {
        Ok(())
    }
}
