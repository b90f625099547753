//! Finds the plugins of Java's workers, which do not advertise them.
//!
//! Invariant: no rebalance waits for a request. A member is assumed to have all plugins until then.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use connect_api::async_trait;
use connect_core::protocol::Subscription;
use protocol::Backoff;
use tokio::time::{sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::shared::Shared;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// A Java worker joins before its REST API is ready, so the first requests usually fail.
const BACKOFF: Backoff = Backoff::from_millis(250, 60_000);

/// Lists the plugins of other workers.
#[async_trait]
pub trait PluginDirectory: Send + Sync {
    /// The classes in the response to `GET /connector-plugins?connectorsOnly=false`.
    async fn plugin_classes(&self, worker_url: &str) -> connect_api::Result<BTreeSet<String>>;
}

/// The requests of a leader.
pub(super) struct Discovery {
    shared: Arc<Shared>,
    directory: Arc<dyn PluginDirectory>,
    /// Pending and completed requests, by member id.
    requests: BTreeMap<String, DropGuard>,
}

impl Discovery {
    pub(super) fn new(shared: Arc<Shared>, directory: Arc<dyn PluginDirectory>) -> Self {
        Self { shared, directory, requests: BTreeMap::new() }
    }

    /// Starts the requests to new members, and cancels the requests to departed members.
    pub(super) fn set_members(&mut self, members: &BTreeMap<String, Subscription>) {
        self.requests.retain(|id, _| members.contains_key(id));
        for (id, member) in members {
            if member.extension.is_some() || self.requests.contains_key(id) {
                continue;
            }
            let token = CancellationToken::new();
            self.requests.insert(id.clone(), token.clone().drop_guard());
            let (shared, id) = (self.shared.clone(), id.clone());
            let request = request_plugins(self.directory.clone(), member.url.clone());
            net::spawn(async move {
                if let Some(plugins) = token.run_until_cancelled(request).await {
                    shared.update(|membership, _| membership.record_plugins(&id, plugins));
                }
            });
        }
    }
}

async fn request_plugins(directory: Arc<dyn PluginDirectory>, url: String) -> BTreeSet<String> {
    let mut failure_count = 0;
    loop {
        let error = match timeout(REQUEST_TIMEOUT, directory.plugin_classes(&url)).await {
            Ok(Ok(plugins)) => return plugins,
            Ok(Err(error)) => error.to_string(),
            Err(elapsed) => elapsed.to_string(),
        };
        failure_count += 1;
        let backoff = BACKOFF.delay(failure_count);
        if backoff < BACKOFF.max && BACKOFF.delay(failure_count + 1) == BACKOFF.max {
            tracing::warn!("list the plugins of the worker {url}: {error}; assuming it has all");
        }
        sleep(backoff).await;
    }
}
