//! The worker's supervisors and its offset store, as a child sees them.

use std::sync::Arc;

use connect_api::{Bytes, Result, async_trait};
use connect_tasks::host::{OffsetEntry, OffsetStore, RunEvent, Supervisor};

use crate::wire::{Base64, Channel, RunId, ToWorker};

pub(super) struct RemoteSupervisor {
    pub(super) channel: Arc<Channel<ToWorker>>,
    pub(super) run: RunId,
}

pub(super) struct RemoteOffsets(pub(super) Arc<Channel<ToWorker>>);

#[async_trait]
impl Supervisor for RemoteSupervisor {
    fn report(&self, event: RunEvent) {
        self.channel.notify(ToWorker::Report { run: self.run, event });
    }

    async fn fence_zombies(&self) -> Result<()> {
        self.channel.call(ToWorker::FenceZombies { run: self.run }).await
    }

    async fn verify_ownership(&self) -> Result<()> {
        self.channel.call(ToWorker::VerifyOwnership { run: self.run }).await
    }
}

#[async_trait]
impl OffsetStore for RemoteOffsets {
    async fn read(&self, connector: &str) -> Result<Vec<(Bytes, Bytes)>> {
        let request = ToWorker::ReadOffsets { connector: connector.to_owned(), keys: None };
        let entries: Vec<(Base64, Base64)> = self.0.call(request).await?;
        Ok(entries.into_iter().map(|(key, value)| (key.0, value.0)).collect())
    }

    async fn write(&self, entries: Vec<OffsetEntry>) -> Result<()> {
        let entries = entries.into_iter().map(|(key, value)| (Base64(key), value.map(Base64)));
        self.0.call(ToWorker::WriteOffsets { entries: entries.collect() }).await
    }
}
