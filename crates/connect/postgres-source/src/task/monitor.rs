//! The periodic checks of the slot and the schema, which also run while a task is paused or
//! blocked.

use std::sync::Arc;

use connect_api::data::{Text, Value};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::config::Settings;
use crate::server::drift::Drift;
use crate::server::slot;
use crate::wire::{self, DatabaseResult, Purpose};

/// Dropping it ends the checks.
pub(super) struct Monitor {
    offset_entry: watch::Receiver<(Text, Value)>,
    _checks: JoinSet<()>,
}

impl Monitor {
    pub(super) fn start(settings: Arc<Settings>, mut drift: Drift) -> Self {
        let (sender, offset_entry) = watch::channel(drift.offset_entry());
        let mut checks = JoinSet::new();
        checks.spawn(async move {
            loop {
                tokio::time::sleep(settings.replication.wal_check_interval).await;
                if let Err(error) = check(&settings, &mut drift).await {
                    tracing::warn!("check replication slot {}: {error}", settings.replication.slot);
                }
                sender.send_replace(drift.offset_entry());
            }
        });
        Self { offset_entry, _checks: checks }
    }

    /// The fingerprint of the tables at the last check.
    pub(super) fn offset_entry(&self) -> (Text, Value) {
        self.offset_entry.borrow().clone()
    }
}

async fn check(settings: &Settings, drift: &mut Drift) -> DatabaseResult<()> {
    let mut connection = wire::connect(settings, Purpose::Queries).await?;
    slot::check_retention(&mut connection, &settings.replication).await?;
    drift.check(&mut connection, settings).await;
    connection.close().await;
    Ok(())
}
