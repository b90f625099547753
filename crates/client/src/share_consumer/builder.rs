//! The properties of a share consumer, and the builder that fills them in.

use std::time::Duration;

use super::ShareConsumer;
use crate::cluster::Cluster;
use crate::error::{Error, ErrorKind, Result};
use crate::group::MemberSettings;
use crate::properties::{Properties, PropertyError, invalid};

/// The configuration of a [`ShareConsumer`]. Each method sets the properties that it names.
#[derive(Debug, Clone)]
#[must_use]
pub struct ShareConsumerBuilder {
    cluster: Cluster,
    properties: Properties,
}

pub(super) struct Settings {
    pub(super) group_id: String,
    pub(super) topics: Vec<String>,
    pub(super) rack_id: Option<String>,
    pub(super) records_max: i32,
    /// `share.acquire.mode`.
    pub(super) is_record_limit: bool,
    pub(super) fetch_wait_max: Duration,
    pub(super) fetch_bytes_min: i32,
    pub(super) fetch_bytes_max: i32,
    /// `max.poll.interval.ms`.
    pub(super) renewal_time_max: Duration,
}

impl ShareConsumerBuilder {
    pub(super) fn new(cluster: &Cluster) -> Self {
        Self { cluster: cluster.clone(), properties: Properties::new() }
    }

    /// Sets any property of Kafka's share consumer.
    pub fn property(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.properties.set(name, value);
        self
    }

    /// `group.id`.
    pub fn group_id(self, id: impl Into<String>) -> Self {
        self.property("group.id", id)
    }

    /// `max.poll.records` with `share.acquire.mode=record_limit`: a poll locks at most this many
    /// records. By default it locks 500 at each leader, and the rest of the last batch.
    pub fn record_limit(self, count: usize) -> Self {
        self.property("max.poll.records", count.to_string())
            .property("share.acquire.mode", "record_limit")
    }

    /// `max.poll.interval.ms`, after which the lock of a record is no longer renewed, so that a job
    /// that hangs is delivered again. The default is 5 minutes.
    pub fn max_job_time(self, time: Duration) -> Self {
        self.property("max.poll.interval.ms", time.as_millis().to_string())
    }

    /// Creates the consumer.
    ///
    /// # Errors
    /// As [`ShareConsumer::new`], and if a property is not one of a share consumer.
    ///
    /// # Panics
    /// Outside a Tokio runtime.
    pub fn subscribe(
        self,
        topics: impl IntoIterator<Item = impl Into<String>>,
    ) -> Result<ShareConsumer> {
        let consumer = ShareConsumer::new(&self.cluster, &self.properties, topics)?;
        self.properties.check_read("share consumer", |_| true)?;
        Ok(consumer)
    }
}

impl Settings {
    pub(super) fn read(properties: &Properties, topics: Vec<String>) -> Result<Self> {
        if topics.is_empty() || topics.iter().any(|topic| topic.trim().is_empty()) {
            let message = "A share consumer needs at least one topic, and no name may be empty.";
            return Err(Error::new(ErrorKind::InvalidArgument, message));
        }
        let name = "share.acknowledgement.mode";
        if properties.get(name).is_some_and(|mode| !mode.eq_ignore_ascii_case("explicit")) {
            let reason = "each record is acknowledged explicitly".to_owned();
            return Err(PropertyError::Unsupported { name, reason }.into());
        }
        let at_least = |min: i32, name, default| match properties.number::<i32>(name)? {
            Some(value) if value < min => {
                Err(invalid(name, &value.to_string(), format!("Value must be at least {min}")))
            }
            value => Ok(value.unwrap_or(default)),
        };
        let group_id = properties.get("group.id").filter(|id| !id.is_empty());
        Ok(Self {
            group_id: group_id.ok_or_else(MemberSettings::missing_group_id)?.to_owned(),
            topics,
            rack_id: properties.get("client.rack").filter(|id| !id.is_empty()).map(str::to_owned),
            records_max: at_least(1, "max.poll.records", 500)?,
            is_record_limit: is_record_limit(properties)?,
            fetch_wait_max: properties.milliseconds_or("fetch.max.wait.ms", 500)?,
            fetch_bytes_min: at_least(0, "fetch.min.bytes", 1)?,
            // With a limit of zero, a broker sends nothing.
            fetch_bytes_max: at_least(0, "fetch.max.bytes", 50 << 20)?.max(1),
            renewal_time_max: properties.milliseconds_or("max.poll.interval.ms", 300_000)?,
        })
    }
}

fn is_record_limit(properties: &Properties) -> Result<bool, PropertyError> {
    let name = "share.acquire.mode";
    match properties.get(name).map(str::to_ascii_lowercase).as_deref() {
        None | Some("batch_optimized") => Ok(false),
        Some("record_limit") => Ok(true),
        Some(mode) => Err(invalid(name, mode, "it is one of batch_optimized, record_limit")),
    }
}
