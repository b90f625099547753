//! The periodic checks of the slot and the schema, which also run while a task is paused or
//! blocked.

use std::sync::Arc;

use connect_api::source::OffsetMap;
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::JoinSet;

use crate::config::Settings;
use crate::server::drift::{Drift, Outdated};
use crate::server::known_columns::KnownColumns;
use crate::server::known_members::KnownMembers;
use crate::server::slot;
use crate::wire::{self, DatabaseResult, Purpose};

/// Dropping it ends the checks.
pub(super) struct Monitor {
    offset: watch::Receiver<OffsetMap>,
    outdated: mpsc::UnboundedReceiver<Outdated>,
    pub(super) known: KnownColumns,
    pub(super) members: KnownMembers,
    /// Starts the next check at once.
    pub(super) wakeup: Arc<Notify>,
    _checks: JoinSet<()>,
}

impl Monitor {
    pub(super) fn start(settings: Arc<Settings>, mut drift: Drift) -> Self {
        let (sender, mut offset) = watch::channel(drift.offset());
        offset.mark_changed();
        let (mut checks, known, members) =
            (JoinSet::new(), drift.known.clone(), drift.members.clone());
        let (requests, outdated) = mpsc::unbounded_channel();
        let request_snapshots =
            move |drift: &mut Drift| drift.outdated.drain(..).for_each(|it| _ = requests.send(it));
        request_snapshots(&mut drift);
        let wakeup = Arc::new(Notify::new());
        let woken = Arc::clone(&wakeup);
        checks.spawn(async move {
            loop {
                let interval = settings.replication.wal_check_interval;
                _ = tokio::time::timeout(interval, woken.notified()).await;
                if let Err(error) = check(&settings, &mut drift).await {
                    tracing::warn!("check replication slot {}: {error}", settings.replication.slot);
                }
                request_snapshots(&mut drift);
                let latest = drift.offset();
                if *sender.borrow() != latest {
                    sender.send_replace(latest);
                }
            }
        });
        Self { offset, outdated, known, members, wakeup, _checks: checks }
    }

    /// The next table that needs a snapshot. The tables of a check are available before its offset.
    pub(super) fn take_outdated(&mut self) -> Option<Outdated> {
        self.outdated.try_recv().ok()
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
