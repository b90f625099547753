//! The periodic checks of the slot and the schema, which also run while a task is paused or
//! blocked.

use std::sync::Arc;

use connect_api::source::OffsetMap;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::config::Settings;
use crate::server::drift::Drift;
use crate::server::known_columns::KnownColumns;
use crate::server::slot;
use crate::wire::{self, DatabaseResult, Purpose};

/// Dropping it ends the checks.
pub(super) struct Monitor {
    offset: watch::Receiver<OffsetMap>,
    pub(super) known: KnownColumns,
    _checks: JoinSet<()>,
}

impl Monitor {
    pub(super) fn start(settings: Arc<Settings>, mut drift: Drift) -> Self {
        let (sender, mut offset) = watch::channel(drift.offset());
        offset.mark_changed();
        let (mut checks, known) = (JoinSet::new(), drift.known.clone());
        checks.spawn(async move {
            loop {
                tokio::time::sleep(settings.replication.wal_check_interval).await;
                if let Err(error) = check(&settings, &mut drift).await {
                    tracing::warn!("check replication slot {}: {error}", settings.replication.slot);
                }
                let latest = drift.offset();
                if *sender.borrow() != latest {
                    sender.send_replace(latest);
                }
            }
        });
        Self { offset, known, _checks: checks }
    }

    /// The fingerprint of the tables, if it has changed since the last call.
    pub(super) fn take_offset(&mut self) -> Option<OffsetMap> {
        let offset = self.offset.borrow_and_update();
        offset.has_changed().then(|| offset.clone())
    }
}

async fn check(settings: &Settings, drift: &mut Drift) -> DatabaseResult<()> {
    let mut connection = wire::connect(settings, Purpose::Queries).await?;
    slot::check_retention(&mut connection, &settings.replication).await?;
    drift.check(&mut connection, settings).await;
    connection.close().await;
    Ok(())
}
