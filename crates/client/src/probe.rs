//! Single requests to chosen brokers, each with a short timeout: for tools that report a broker
//! that is down instead of waiting for it. Only a lost connection is retried, once. The connections
//! are krafka's, with the security that these have.
//!
//! Invariants:
//! - A request ends within the timeout, connection setup included.
//! - A request that waits for the controller never delays one that the broker serves itself, and a
//!   request that has timed out delays no later one.

use std::sync::Arc;
use std::time::Duration;

use krafka::__private::network::BrokerConnection;
use krafka::{__private as inner, Kafka, KrafkaError};
use protocol::api_key::{ApiKey, Request};
use protocol::generated::MetadataRequest;
use thiserror::Error;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

pub use crate::requests::Answer;
use crate::requests::ask;

const RECONNECT_BACKOFF: Duration = Duration::from_millis(10);

/// Sends requests to brokers by their addresses.
#[derive(Debug, Clone)]
pub struct Probe {
    kafka: Kafka,
    timeout: Duration,
}

/// The reason why a request has no response.
#[derive(Debug, Error)]
pub enum ProbeError {
    /// The connection could not be established.
    #[error("{0}")]
    Connect(KrafkaError),
    /// The broker did not complete the connection setup in time.
    #[error("no connection within {} ms", .0.as_millis())]
    ConnectTimeout(Duration),
    /// The request was sent, and no response arrived in time.
    #[error("no response within {} ms", .0.as_millis())]
    Timeout(Duration),
    /// The broker does not support the request, or the connection was lost.
    #[error("{0}")]
    Request(KrafkaError),
}

impl Probe {
    /// A probe whose requests may take `timeout` each.
    #[must_use]
    pub fn new(kafka: &Kafka, timeout: Duration) -> Self {
        Self { kafka: kafka.clone(), timeout }
    }

    /// The same probe with a timeout of at least `timeout`, for large responses.
    #[must_use]
    pub fn with_timeout_min(&self, timeout: Duration) -> Self {
        Self::new(&self.kafka, self.timeout.max(timeout))
    }

    /// The address of the bootstrap server that responds first. If none does, the other known
    /// brokers are tried.
    pub async fn responding_broker(&self) -> Option<String> {
        let metadata = inner::kafka_metadata(&self.kafka);
        let bootstrap = metadata.bootstrap_servers();
        let brokers = metadata.brokers();
        let others = brokers.iter().map(|broker| broker.address().to_owned());
        let others: Vec<_> = others.filter(|address| !bootstrap.contains(address)).collect();
        match self.first_to_respond(bootstrap).await {
            Some(address) => Some(address),
            None => self.first_to_respond(others).await,
        }
    }

    /// Sends a request to `host:port`, in the highest version that both sides support.
    ///
    /// # Errors
    /// When no response arrives.
    pub async fn send<'a, R: Request<'a>>(
        &self,
        address: &str,
        request: &R,
    ) -> Result<Answer<R>, ProbeError> {
        let deadline = Instant::now() + self.timeout;
        let mut may_reconnect = true;
        loop {
            let connected = timeout_at(deadline, self.connect(address, R::KEY)).await;
            let connected = connected.map_err(|_| ProbeError::ConnectTimeout(self.timeout))?;
            let connection = connected.map_err(ProbeError::Connect)?;
            let sent = ask(&connection, request, *R::VERSIONS.end(), self.timeout);
            match timeout_at(deadline, sent).await {
                Ok(Ok(response)) => return Ok(response),
                // The pool can hand out a connection that is being closed.
                Ok(Err(KrafkaError::Network(_))) if may_reconnect && Instant::now() < deadline => {
                    may_reconnect = false;
                    sleep(RECONNECT_BACKOFF).await;
                }
                Ok(Err(error)) if Instant::now() < deadline => {
                    return Err(ProbeError::Request(error));
                }
                _ => {
                    // Responses arrive in order, so later requests would wait behind this one.
                    connection.close().await;
                    return Err(ProbeError::Timeout(self.timeout));
                }
            }
        }
    }

    async fn first_to_respond(&self, addresses: Vec<String>) -> Option<String> {
        let mut attempts = JoinSet::new();
        for address in addresses {
            let probe = self.clone();
            attempts.spawn(async move {
                let no_topics = MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
                let responds = probe.send(&address, &no_topics).await.is_ok();
                responds.then_some(address)
            });
        }
        while let Some(attempt) = attempts.join_next().await {
            if let Ok(Some(address)) = attempt {
                return Some(address);
            }
        }
        None
    }

    async fn connect(
        &self,
        address: &str,
        key: ApiKey,
    ) -> Result<Arc<BrokerConnection>, KrafkaError> {
        let pool = inner::kafka_pool(&self.kafka);
        if matches!(key, ApiKey::DescribeQuorum | ApiKey::ListPartitionReassignments) {
            pool.get_coordinator_connection(address).await
        } else {
            pool.get_connection(address).await
        }
    }
}
