//! The backoff between retries of a request, with the jitter of Kafka's clients (KIP-580).

use std::sync::Arc;
use std::time::Duration;

use net::random::Random;
use protocol::Backoff;

use crate::cluster::Cluster;
use crate::properties::{Properties, PropertyError};

/// The properties `retry.backoff.ms` and `retry.backoff.max.ms`.
#[derive(Debug, Clone)]
pub(crate) struct RetryBackoff {
    pub(crate) range: Backoff,
    /// The cluster's generator; none in tests of exact times.
    random: Option<Arc<Random>>,
}

impl RetryBackoff {
    #[cfg(test)]
    pub(crate) const EXACT: Self = Self { range: Backoff::from_millis(100, 1_000), random: None };

    pub(crate) fn read(properties: &Properties, cluster: &Cluster) -> Result<Self, PropertyError> {
        let range = Backoff::new(
            properties.milliseconds_or("retry.backoff.ms", 100)?,
            properties.milliseconds_or("retry.backoff.max.ms", 1_000)?,
        );
        Ok(Self { range, random: Some(cluster.generator()) })
    }

    /// The delay after a number of consecutive failures.
    pub(crate) fn delay(&self, failure_count: u32) -> Duration {
        match &self.random {
            Some(random) => self.range.jittered_delay(failure_count, random.number()),
            None => self.range.delay(failure_count),
        }
    }
}
