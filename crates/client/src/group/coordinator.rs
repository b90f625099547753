//! The connection to the coordinator of a group. The caller builds and retries the requests.
//!
//! Invariants:
//! - Each [`Coordinator`] has a connection of its own. Responses arrive in order, so a request on a
//!   shared connection would wait behind a JoinGroup request.
//! - All handles for the same group and cluster share the coordinator's address. A separate lookup
//!   could find a former coordinator, which would return stale offsets for partitions that the
//!   current coordinator has assigned.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use net::transport::Address;
use protocol::ErrorCode;
use protocol::api_key::Request;
use protocol::sync::lock;
use tokio::time::timeout;

use crate::cluster::{Cluster, Connection, CoordinatorKind, Purpose, Response};
use crate::error::{Error, ErrorKind, Result};

/// The backoff after a retriable failure of a request to the coordinator.
pub(crate) const RETRY_BACKOFF: Duration = Duration::from_millis(100);

const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The coordinator of one group.
pub(crate) struct Coordinator {
    cluster: Cluster,
    purpose: Purpose,
    group_id: String,
    /// None until the coordinator is found, and after it has failed or moved.
    address: Arc<Mutex<Option<Address>>>,
}

impl Coordinator {
    pub(crate) fn new(cluster: &Cluster, group_id: &str) -> Self {
        Self {
            cluster: cluster.clone(),
            purpose: cluster.dedicated(),
            group_id: group_id.to_owned(),
            address: cluster.coordinator_address(group_id),
        }
    }

    pub(super) fn group_id(&self) -> &str {
        &self.group_id
    }

    /// Connects to the coordinator, which is looked up first if it is not known.
    pub(crate) async fn connection(&self) -> Result<Connection> {
        let known = lock(&self.address).clone();
        let address = match known {
            Some(address) => address,
            None => {
                let found = self.cluster.find_coordinator(CoordinatorKind::Group, &self.group_id);
                let address = found.await.map_err(|error| self.name_denial(error))?.address;
                tracing::info!("Discovered coordinator {address} of group {}", self.group_id);
                *lock(&self.address) = Some(address.clone());
                address
            }
        };
        let connected = self.cluster.connection_to(&address, self.purpose.clone()).await;
        connected.inspect_err(|error| self.forget(error))
    }

    /// Sends a request in the newest common version up to `version_max`.
    pub(crate) async fn send<'a, R: Request<'a>>(
        &self,
        request: &R,
        version_max: i16,
    ) -> Result<Response<R>> {
        self.send_with_timeout(request, version_max, Duration::ZERO).await
    }

    /// Sends a request whose response may take longer than `request.timeout.ms`.
    pub(super) async fn send_with_timeout<'a, R: Request<'a>>(
        &self,
        request: &R,
        version_max: i16,
        timeout: Duration,
    ) -> Result<Response<R>> {
        self.send_on(&self.connection().await?, request, version_max, timeout).await
    }

    /// Sends a request on a connection to the coordinator, which may have moved since.
    pub(super) async fn send_on<'a, R: Request<'a>>(
        &self,
        connection: &Connection,
        request: &R,
        version_max: i16,
        timeout: Duration,
    ) -> Result<Response<R>> {
        let response = connection.send_with_timeout(request, version_max, timeout).await;
        response.inspect_err(|error| self.forget(error))
    }

    /// Sends a member's last request. If it fails, the session expires instead.
    pub(crate) async fn leave<'a, R: Request<'a>>(&self, request: &R, version_max: i16) {
        if !matches!(timeout(LEAVE_TIMEOUT, self.send(request, version_max)).await, Ok(Ok(_))) {
            let group_id = &self.group_id;
            tracing::warn!("Failed to leave group {group_id}, which waits for the session timeout");
        }
    }

    /// Turns an error code into a result, and forgets a coordinator that has moved.
    pub(crate) fn check(&self, code: ErrorCode, message: Option<&str>) -> Result<()> {
        if matches!(code, ErrorCode::NOT_COORDINATOR | ErrorCode::COORDINATOR_NOT_AVAILABLE) {
            self.forget(&Error::broker(code, message));
        }
        Error::check(code, message).map_err(|error| self.name_denial(error))
    }

    /// Adds the group to a denial, as Java's consumer does.
    fn name_denial(&self, error: Error) -> Error {
        match error.kind() {
            ErrorKind::Broker(ErrorCode::GROUP_AUTHORIZATION_FAILED) => {
                error.with_message(format!("Not authorized to access group: {}", self.group_id))
            }
            _ => error,
        }
    }

    fn forget(&self, cause: &Error) {
        if let Some(address) = lock(&self.address).take() {
            let group_id = &self.group_id;
            tracing::info!("Coordinator {address} of group {group_id} is unavailable: {cause}");
        }
    }
}
