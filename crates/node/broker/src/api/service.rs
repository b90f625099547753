//! Dispatches each request from a listener to its handler, and applies the request quota.

use super::directory_shares::DirectoryShares;
use super::handling::Timed;
use super::{Call, Served, Unanswerable, handler};
use context::quotas::Usage;
use net::BoxFuture;
use net::frame_budget::FrameBudget;
use net::server::{Handled, Request, Service};
use protocol::ApiKey;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The service that dispatches the requests of one kind of listener (broker or controller) to their
/// handlers.
pub(crate) struct NodeService<S> {
    server: Arc<S>,
    shares: DirectoryShares,
}

impl<S: Served> NodeService<S> {
    pub(crate) fn new(server: Arc<S>, shares: DirectoryShares) -> Arc<Self> {
        Arc::new(Self { server, shares })
    }
}

impl<S: Served> Service for NodeService<S> {
    fn share(&self, start: &[u8]) -> Option<FrameBudget> {
        self.server.share(&self.shares, start)
    }

    fn stalls(&self) -> Option<watch::Receiver<Duration>> {
        self.server.stalls()
    }

    /// Returns whether a request may start while earlier requests of the same API on its connection
    /// still wait for their responses. Only Produce is pipelined, and only until the broker begins
    /// to shut down. Pipelining is safe because the appends happen in request order, and a Produce
    /// response contains no state that a waiting earlier request could still change.
    fn is_pipelined(&self, api_key: ApiKey) -> bool {
        api_key == ApiKey::Produce && !self.server.is_stopping()
    }

    fn call(self: Arc<Self>, request: Request) -> BoxFuture<'static, Handled> {
        let (key, version) = (request.context.api_key, request.context.api_version);
        let served = self.server.served_versions;
        let Some(handler) = handler::<S>(served, key, version) else {
            let refused = Unanswerable::Refused(format!(
                "{} version {version} is not served on this listener",
                key.name()
            ));
            return Box::pin(async move { Handled::Done(refused.close()) });
        };
        // Exempt ApiVersions requests before the SASL login from the request quota. All clients
        // that have not logged in would share one quota, and would delay each other's logins.
        let has_quota = key != ApiKey::ApiVersions
            || !self.server.security.awaits_login(&request.context.connection);
        let quotas = has_quota.then_some(&self.server.quotas);
        let throttle = quotas.map(|quotas| quotas.throttle(&request.context, Usage::Request));
        let throttle = throttle.unwrap_or_default();
        let is_measured = quotas.is_some_and(|quotas| quotas.measures_requests());
        let context = is_measured.then(|| request.context.clone());
        let handled = handler(Arc::clone(&self.server), Call::new(request, S::LISTENER, throttle));
        let Some(context) = context else { return handled };
        Box::pin(async move {
            let (handled, time) = Timed::new(handled).await;
            self.server.quotas.throttle(&context, Usage::Handling(time));
            handled
        })
    }
}
