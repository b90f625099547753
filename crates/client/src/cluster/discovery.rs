//! The requests that discover nodes, topics and coordinators.
//!
//! Invariant: only one metadata refresh runs at a time. Callers that arrive during a refresh share
//! the next request of their scope. There are three scopes, so at most three requests wait.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use net::BoxFuture;
use protocol::generated::metadata_request::MetadataRequestTopic;
use protocol::generated::{DescribeClusterRequest, FindCoordinatorRequest, MetadataRequest};
use protocol::sync::lock;
use protocol::{ApiKey, ErrorCode};
use tokio::sync::SetOnce;
use tokio::time::{Instant, sleep};

use super::failover::Exchange;
use super::{Cluster, Connection, Metadata, Node};
use crate::error::{Error, ErrorKind, Result, Severity};
use crate::join::join_all;
use crate::properties::PropertyError;

pub(crate) const METADATA_VERSION: i16 = 13;
const DESCRIBE_CLUSTER_VERSION: i16 = 2;
const FIND_COORDINATOR_VERSION: i16 = 6;
/// The first version of FindCoordinator with a list of keys.
const FIND_COORDINATOR_BATCHED: i16 = 4;
/// The number of keys in one FindCoordinator request.
const LOOKUP_KEY_COUNT_MAX: usize = 500;
/// The number of concurrent requests to a broker that takes one key in each.
const LOOKUP_IN_FLIGHT_COUNT_MAX: usize = 64;
/// The endpoint type of controllers in DescribeCluster.
const CONTROLLER_ENDPOINTS: i8 = 2;

/// The time that the bootstrap waits for a starting cluster to list a broker.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(10);
const STARTUP_BACKOFF: Duration = Duration::from_millis(100);

/// The type of a coordinator. The discriminant is the key type of FindCoordinator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CoordinatorKind {
    /// The key is a group id.
    Group = 0,
    /// The key is a transactional id.
    Transaction = 1,
}

/// The topics of a refresh.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    Named,
    /// Named topics, which the broker may create.
    Creating,
    All,
}

#[derive(Default)]
pub(super) struct RefreshQueue {
    /// At most one for each scope.
    waiting: VecDeque<Refresh>,
    is_running: bool,
}

struct Refresh {
    scope: Scope,
    topics: BTreeSet<String>,
    result: Arc<SetOnce<Result<Arc<Metadata>>>>,
}

impl Cluster {
    /// Finds the coordinator of a group or a transactional id, and adds it to the cached nodes.
    ///
    /// # Errors
    /// When no node responds, or the response has an error such as `COORDINATOR_NOT_AVAILABLE`.
    pub async fn find_coordinator(&self, kind: CoordinatorKind, key: &str) -> Result<Node> {
        let node = self.on_any_node(&|it| Box::pin(find_coordinator(it, kind, key))).await??;
        Arc::make_mut(&mut lock(&self.0.metadata)).insert_node(node.clone());
        Ok(node)
    }

    /// As [`Self::find_coordinator`] for each key, in batches (KIP-699).
    pub(crate) async fn find_coordinators(
        &self,
        kind: CoordinatorKind,
        keys: &[&str],
    ) -> Vec<Result<Node>> {
        let mut found = Vec::with_capacity(keys.len());
        for keys in keys.chunks(LOOKUP_KEY_COUNT_MAX) {
            match self.on_any_node(&|it| Box::pin(find_coordinators(it, kind, keys))).await {
                Ok(nodes) => found.extend(nodes),
                Err(error) => found.extend(vec![Err(error); keys.len()]),
            }
        }
        let mut cache = lock(&self.0.metadata);
        for node in found.iter().flatten() {
            if cache.node(node.id).is_none_or(|known| known.address != node.address) {
                Arc::make_mut(&mut cache).insert_node(node.clone());
            }
        }
        found
    }

    /// The first refresh.
    pub(super) async fn bootstrap(&self) -> Result<()> {
        let deadline = Instant::now() + STARTUP_TIMEOUT;
        loop {
            let Err(error) = self.refresh(&[]).await else {
                return Ok(());
            };
            if error.kind() == ErrorKind::Network && !self.is_bootstrap_resolvable().await {
                return Err(PropertyError::Unresolvable.into());
            }
            if error.code() != Some(ErrorCode::BROKER_NOT_AVAILABLE) {
                return Err(error);
            }
            if Instant::now() >= deadline {
                return Err(Error::new(ErrorKind::Timeout, format!("connect: {error}")));
            }
            sleep(STARTUP_BACKOFF).await;
        }
    }

    async fn is_bootstrap_resolvable(&self) -> bool {
        for address in &self.0.settings.bootstrap {
            if self.0.environment.transport.resolve(&address.host).await.is_ok() {
                return true;
            }
        }
        false
    }

    pub(super) async fn request_refresh(
        &self,
        scope: Scope,
        topics: &[&str],
    ) -> Result<Arc<Metadata>> {
        // It cannot be encoded, and would fail the request for all callers.
        if topics.iter().any(|name| i16::try_from(name.len()).is_err()) {
            return Err(Error::new(ErrorKind::InvalidArgument, "a topic name is too long"));
        }
        let result = {
            let mut queue = lock(&self.0.refreshes);
            if !std::mem::replace(&mut queue.is_running, true) {
                net::spawn(self.clone().run_refreshes());
            }
            let refresh = queue.waiting_for(scope);
            refresh.topics.extend(topics.iter().map(|name| (*name).to_owned()));
            Arc::clone(&refresh.result)
        };
        result.wait().await.clone()
    }

    async fn run_refreshes(self) {
        while let Some(refresh) = self.next_refresh() {
            let exchange: &Exchange<'_, _> = &|it| self.refresh_over(it, &refresh);
            let mut result = self.on_any_node(exchange).await;
            if let Ok(Err(_)) = result {
                result = self.on_bootstrap_node(exchange).await;
            }
            drop(refresh.result.set(result.flatten()));
        }
    }

    fn next_refresh(&self) -> Option<Refresh> {
        let mut queue = lock(&self.0.refreshes);
        let next = queue.waiting.pop_front();
        queue.is_running = next.is_some();
        next
    }

    /// The outer error is a failure of this node; the inner one demands a rebootstrap (KIP-1102).
    fn refresh_over<'a>(
        &'a self,
        connection: Connection,
        refresh: &'a Refresh,
    ) -> BoxFuture<'a, Result<Result<Arc<Metadata>>>> {
        Box::pin(async move {
            if self.is_controllers() {
                return self.describe_controllers(&connection).await.map(Ok);
            }
            let is_complete = refresh.scope == Scope::All;
            let request = metadata_request(refresh.scope, &refresh.topics);
            let response = connection.send(&request, METADATA_VERSION).await;
            let response = response.map_err(|error| self.with_listener_hint(&connection, error))?;
            let response = response.decode()?;
            if response.error_code == ErrorCode::REBOOTSTRAP_REQUIRED
                && self.0.settings.rebootstraps
            {
                let error = Error::broker(response.error_code, None);
                return Ok(Err(error.with_severity(Severity::Retriable)));
            }
            Error::check(response.error_code, None)?;
            self.update(|cached| cached.merged(&response, is_complete, Instant::now())).map(Ok)
        })
    }

    async fn describe_controllers(&self, connection: &Connection) -> Result<Arc<Metadata>> {
        if connection.version(ApiKey::DescribeCluster, DESCRIBE_CLUSTER_VERSION)? == 0 {
            let message = "The node is not a controller that supports bootstrap.controllers";
            return Err(Error::new(ErrorKind::UnsupportedVersion, message));
        }
        let request = DescribeClusterRequest {
            endpoint_type: CONTROLLER_ENDPOINTS,
            ..DescribeClusterRequest::default()
        };
        let response = connection.send(&request, DESCRIBE_CLUSTER_VERSION).await?;
        let response = response.decode()?;
        Error::check(response.error_code, response.error_message.as_deref())?;
        self.update(|cached| cached.with_controllers(&response))
    }

    pub(super) fn update(
        &self,
        change: impl FnOnce(&Metadata) -> Result<Metadata>,
    ) -> Result<Arc<Metadata>> {
        let mut cache = lock(&self.0.metadata);
        *cache = Arc::new(change(&cache)?);
        Ok(Arc::clone(&cache))
    }

    /// A listener closes the connection without a response if the client has not authenticated.
    fn with_listener_hint(&self, connection: &Connection, error: Error) -> Error {
        let is_first_request = self.metadata().nodes().is_empty();
        if error.kind() != ErrorKind::Network || !is_first_request || self.0.dialer.uses_sasl() {
            return error;
        }
        error.with_login_hint().with_message(format!(
            "{} closed the connection at the first Metadata request; the listener may require \
             SASL (check security.protocol), or belong to a controller",
            connection.address()
        ))
    }
}

impl RefreshQueue {
    fn waiting_for(&mut self, scope: Scope) -> &mut Refresh {
        let position = self.waiting.iter().position(|refresh| refresh.scope == scope);
        let position = position.unwrap_or_else(|| {
            let (topics, result) = (BTreeSet::new(), Arc::default());
            self.waiting.push_back(Refresh { scope, topics, result });
            self.waiting.len() - 1
        });
        &mut self.waiting[position]
    }
}

pub(crate) fn metadata_request(scope: Scope, names: &BTreeSet<String>) -> MetadataRequest<'_> {
    let topics = names.iter().map(|name| MetadataRequestTopic {
        name: Some(name.into()),
        ..MetadataRequestTopic::default()
    });
    MetadataRequest {
        topics: (scope != Scope::All).then(|| topics.collect()),
        allow_auto_topic_creation: scope == Scope::Creating,
        ..MetadataRequest::default()
    }
}

/// The outer error is a failure of this node; the inner ones are those of the keys.
async fn find_coordinators(
    connection: Connection,
    kind: CoordinatorKind,
    keys: &[&str],
) -> Result<Vec<Result<Node>>> {
    let version = connection.version(ApiKey::FindCoordinator, FIND_COORDINATOR_VERSION)?;
    // A key that cannot be encoded must not fail the others.
    let is_encodable = |key: &str| i16::try_from(key.len()).is_ok();
    let mut found = BTreeMap::new();
    if version >= FIND_COORDINATOR_BATCHED {
        let mut request = FindCoordinatorRequest { key_type: kind as i8, ..Default::default() };
        request.coordinator_keys =
            keys.iter().filter(|key| is_encodable(key)).map(|key| (*key).into()).collect();
        let response = connection.send(&request, version).await?;
        for it in response.decode()?.coordinators {
            let node = match Error::check(it.error_code, it.error_message.as_deref()) {
                Ok(()) => Ok(Node::from_response(it.node_id, &it.host, it.port, None)?),
                Err(error) => Err(error),
            };
            found.insert(it.key.into_owned(), node);
        }
    }
    let mut nodes = Vec::with_capacity(keys.len());
    for keys in keys.chunks(LOOKUP_IN_FLIGHT_COUNT_MAX) {
        let mut lookups = Vec::with_capacity(keys.len());
        for &key in keys {
            let (found, connection) = (found.remove(key), &connection);
            lookups.push(async move {
                match found {
                    Some(node) => Ok(node),
                    None if is_encodable(key) => {
                        find_coordinator(connection.clone(), kind, key).await
                    }
                    None => Ok(Err(Error::new(ErrorKind::InvalidArgument, "an id is too long"))),
                }
            });
        }
        for node in join_all(lookups).await {
            nodes.push(node?);
        }
    }
    Ok(nodes)
}

/// The outer error is a failure of this node; the inner one is the error of the response.
async fn find_coordinator(
    connection: Connection,
    kind: CoordinatorKind,
    key: &str,
) -> Result<Result<Node>> {
    let version = connection.version(ApiKey::FindCoordinator, FIND_COORDINATOR_VERSION)?;
    let mut request = FindCoordinatorRequest { key_type: kind as i8, ..Default::default() };
    if version >= FIND_COORDINATOR_BATCHED {
        request.coordinator_keys.push(key.into());
    } else {
        request.key = key.into();
    }
    let response = connection.send(&request, version).await?;
    let it = response.decode()?;
    let (code, message, id, host, port) = match it.coordinators.first() {
        Some(it) => (it.error_code, &it.error_message, it.node_id, &it.host, it.port),
        None => (it.error_code, &it.error_message, it.node_id, &it.host, it.port),
    };
    match Error::check(code, message.as_deref()) {
        Ok(()) => Node::from_response(id, host, port, None).map(Ok),
        Err(error) => Ok(Err(error)),
    }
}
