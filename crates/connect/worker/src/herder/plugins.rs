//! The installed plugins, listed in the background because a host may need a JVM to find them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use connect_tasks::catalog::{self, Interface};
use connect_tasks::host::{Host, PluginInfo, PluginType};
use protocol::Collect;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use super::entities::ConnectorType;
use crate::group::Group;

/// The time after the start for which the first join waits for the list.
const JOIN_TIMEOUT: Duration = Duration::from_millis(500);

/// The time after the start for which requests wait for the list.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

const RETRY_BACKOFF: Duration = Duration::from_secs(10);

pub(super) struct InstalledPlugins {
    list: watch::Receiver<Option<Arc<[PluginInfo]>>>,
    /// Notified when a class is missing, because the host's scan may have failed.
    misses: Arc<Notify>,
    started_at: Instant,
    _listing: JoinSet<()>,
}

impl InstalledPlugins {
    pub(super) fn list(host: Arc<dyn Host>) -> Self {
        let (sender, list) = watch::channel(None);
        let misses = Arc::new(Notify::new());
        let missed = misses.clone();
        let listing = async move {
            loop {
                match host.plugins().await {
                    Ok(plugins) => sender.send_modify(|list| *list = Some(plugins.into())),
                    Err(error) => tracing::warn!("list plugins: {error}"),
                }
                sleep(RETRY_BACKOFF).await;
                missed.notified().await;
            }
        };
        Self { list, misses, started_at: Instant::now(), _listing: JoinSet::from_iter([listing]) }
    }

    pub(super) async fn classes(&self) -> Option<BTreeSet<String>> {
        Some(self.wait(JOIN_TIMEOUT).await?.iter().map(|plugin| plugin.class.clone()).collect_set())
    }

    /// Passes the result of each scan to the group, which the worker may have joined without it.
    pub(super) async fn advertise(&self, group: Group) {
        let mut list = self.list.clone();
        while list.changed().await.is_ok() {
            group.set_plugins(self.classes().await.unwrap_or_default());
        }
    }

    pub(super) async fn connector_type(&self, class: Option<&str>) -> ConnectorType {
        let plugins = self.wait(REQUEST_TIMEOUT).await.unwrap_or_default();
        let plugin = class.and_then(|it| catalog::find(&plugins, it, Some(Interface::Connector)));
        match plugin.map(|plugin| plugin.kind) {
            Some(PluginType::Source) => ConnectorType::Source,
            Some(PluginType::Sink) => ConnectorType::Sink,
            _ => {
                self.misses.notify_one();
                ConnectorType::Unknown
            }
        }
    }

    async fn wait(&self, timeout: Duration) -> Option<Arc<[PluginInfo]>> {
        let _ = timeout_at(self.started_at + timeout, self.list.clone().wait_for(Option::is_some))
            .await;
        self.list.borrow().clone()
    }
}
