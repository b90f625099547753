//! The properties of Kafka's consumer. `cluster` reads the connection's properties.
//!
//! Unlike in Kafka, the default of `isolation.level` is `read_committed`, as in librdkafka.

use std::time::Duration;

use protocol::time::parse_duration;

use crate::backoff::RetryBackoff;
use crate::cluster::Cluster;
use crate::group::{Assignor, MemberSettings, RebalanceProtocol};
use crate::properties::{Properties, PropertyError, invalid};
use crate::reader::{Lookup, ReaderSettings, Rules};

/// Properties that are the brokers' to decide with `group.protocol=consumer`.
const ONLY_CLASSIC: [&str; 3] =
    ["session.timeout.ms", "heartbeat.interval.ms", "partition.assignment.strategy"];

/// Properties of Kafka's consumer that have no effect here.
const WITHOUT_MEANING: [&str; 1] = ["check.crcs"];

/// The properties of a consumer.
#[derive(Debug)]
pub(super) struct Settings {
    pub(super) reader: ReaderSettings,
    /// None without `group.id`.
    pub(super) group: Option<GroupSettings>,
    pub(super) poll_records_max: usize,
    /// `default.api.timeout.ms`.
    pub(super) api_timeout: Duration,
    /// `allow.auto.create.topics`.
    pub(super) creates_topics: bool,
    /// The opposite of `exclude.internal.topics`.
    pub(super) includes_internal_topics: bool,
}

/// The properties of a consumer with a `group.id`.
#[derive(Debug, Clone)]
pub(super) struct GroupSettings {
    pub(super) member: MemberSettings,
    pub(super) protocol: RebalanceProtocol,
    /// None without `enable.auto.commit`.
    pub(super) commit_interval: Option<Duration>,
    /// The opposite of librdkafka's `enable.auto.offset.store`.
    pub(super) has_offset_store: bool,
    pub(super) api_timeout: Duration,
}

impl Settings {
    pub(super) fn read(properties: &Properties, cluster: &Cluster) -> Result<Self, PropertyError> {
        for name in WITHOUT_MEANING {
            properties.get(name);
        }
        let poll_records_max = properties.number("max.poll.records")?.unwrap_or(500);
        if poll_records_max == 0 {
            return Err(invalid("max.poll.records", "0", "Value must be at least 1"));
        }
        let api_timeout = properties.milliseconds_or("default.api.timeout.ms", 60_000)?;
        Ok(Self {
            reader: reader(properties, cluster)?,
            group: group(properties, api_timeout)?,
            poll_records_max,
            api_timeout,
            creates_topics: properties.boolean("allow.auto.create.topics")? == Some(true),
            includes_internal_topics: properties.boolean("exclude.internal.topics")? == Some(false),
        })
    }
}

fn reader(properties: &Properties, cluster: &Cluster) -> Result<ReaderSettings, PropertyError> {
    let bytes = |name, default: i32| match properties.number(name)? {
        None => Ok(default),
        Some(bytes @ 0..) => Ok(bytes),
        Some(bytes) => Err(invalid(name, &bytes.to_string(), "Value must be at least 0")),
    };
    let metadata_age_max = properties.milliseconds("metadata.max.age.ms")?;
    Ok(ReaderSettings {
        rules: Rules {
            reset: offset_reset(properties)?,
            is_reset_unset: properties.get("auto.offset.reset").is_none(),
            metadata_age_max: metadata_age_max.unwrap_or_else(|| cluster.metadata_max_age()),
            backoff: RetryBackoff::read(properties, cluster)?,
        },
        is_read_committed: is_read_committed(properties)?,
        rack_id: properties.get("client.rack").map(str::to_owned),
        fetch_wait_max: properties.milliseconds_or("fetch.max.wait.ms", 500)?,
        fetch_bytes_min: bytes("fetch.min.bytes", 1)?,
        fetch_bytes_max: bytes("fetch.max.bytes", 50 << 20)?,
        partition_fetch_bytes_max: bytes("max.partition.fetch.bytes", 1 << 20)?,
    })
}

fn group(
    properties: &Properties,
    api_timeout: Duration,
) -> Result<Option<GroupSettings>, PropertyError> {
    let protocol = group_protocol(properties)?;
    let commit_interval = properties.milliseconds_or("auto.commit.interval.ms", 5_000)?;
    let is_auto_commit = properties.boolean("enable.auto.commit")? != Some(false);
    let has_offset_store = properties.boolean("enable.auto.offset.store")? == Some(false);
    Ok(MemberSettings::read(properties)?.map(|member| GroupSettings {
        member,
        protocol,
        commit_interval: is_auto_commit.then_some(commit_interval),
        has_offset_store,
        api_timeout,
    }))
}

fn group_protocol(properties: &Properties) -> Result<RebalanceProtocol, PropertyError> {
    let assignors = assignors(properties)?;
    let remote_assignor = properties.get("group.remote.assignor");
    let name = "group.protocol";
    let protocol = properties.get(name).unwrap_or("classic");
    let needs = |protocol: &str| format!("it needs group.protocol={protocol}");
    match protocol.to_ascii_lowercase().as_str() {
        "classic" if remote_assignor.is_some() => {
            let name = "group.remote.assignor";
            Err(PropertyError::Unsupported { name, reason: needs("consumer") })
        }
        "classic" => Ok(RebalanceProtocol::Classic(assignors)),
        "consumer" => match ONLY_CLASSIC.into_iter().find(|name| properties.get(name).is_some()) {
            Some(name) => Err(PropertyError::Unsupported { name, reason: needs("classic") }),
            None => Ok(RebalanceProtocol::Consumer(remote_assignor.map(str::to_owned))),
        },
        _ => Err(invalid(name, protocol, "it is one of CLASSIC, CONSUMER")),
    }
}

fn offset_reset(properties: &Properties) -> Result<Option<Lookup>, PropertyError> {
    let name = "auto.offset.reset";
    match properties.get(name).unwrap_or("latest") {
        "earliest" => Ok(Some(Lookup::Beginning)),
        "latest" => Ok(Some(Lookup::End)),
        "none" => Ok(None),
        value => {
            let duration = value.strip_prefix("by_duration:").and_then(parse_duration);
            let reason = "it is one of latest, earliest, none, by_duration:PnDTnHnMn.nS";
            let duration = duration.ok_or_else(|| invalid(name, value, reason))?;
            Ok(Some(Lookup::Since(duration)))
        }
    }
}

fn is_read_committed(properties: &Properties) -> Result<bool, PropertyError> {
    let name = "isolation.level";
    match properties.get(name) {
        Some("read_uncommitted") => Ok(false),
        None | Some("read_committed") => Ok(true),
        Some(value) => {
            let reason = "String must be one of: read_committed, read_uncommitted";
            Err(invalid(name, value, reason))
        }
    }
}

fn assignors(properties: &Properties) -> Result<Vec<Assignor>, PropertyError> {
    let name = "partition.assignment.strategy";
    let Some(classes) = properties.get(name) else {
        // The two that Kafka's consumer offers, in its order.
        return Ok(vec![Assignor::Range, Assignor::CooperativeSticky]);
    };
    let known = [Assignor::Range, Assignor::RoundRobin, Assignor::CooperativeSticky];
    let assignors = classes.split(',').map(str::trim).map(|class| {
        let found = known.into_iter().find(|it| class.rsplit('.').next() == Some(it.class()));
        let reason =
            format!("there is no assignor {class}; use {}", known.map(Assignor::class).join(", "));
        found.ok_or(PropertyError::Unsupported { name, reason })
    });
    assignors.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assignors_are_known_by_their_java_classes() {
        let classes = "org.apache.kafka.clients.consumer.RoundRobinAssignor, \
                       org.apache.kafka.clients.consumer.CooperativeStickyAssignor";
        let of = |classes| {
            let mut properties = Properties::new();
            properties.extend([("partition.assignment.strategy", classes)]);
            assignors(&properties)
        };
        let expected = [Assignor::RoundRobin, Assignor::CooperativeSticky];
        assert_eq!(of(classes).unwrap(), expected);
        assert!(of("org.example.MyAssignor").is_err());
    }

    #[test]
    fn the_consumer_protocol_refuses_what_the_brokers_decide() {
        let of = |protocol, name| {
            let mut properties = Properties::new();
            properties.extend([("group.protocol", protocol), (name, "6000")]);
            group_protocol(&properties).map_err(|error| error.to_string())
        };
        let expected = "session.timeout.ms is not supported: it needs group.protocol=classic";
        assert_eq!(of("consumer", "session.timeout.ms").unwrap_err(), expected);
        assert!(of("consumer", "heartbeat.interval.ms").is_err());
        assert!(of("consumer", "max.poll.interval.ms").is_ok());
        assert!(of("classic", "session.timeout.ms").is_ok());
    }
}
