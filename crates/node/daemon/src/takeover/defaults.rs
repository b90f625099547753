//! The defaults that change when Klamm replaces a Kafka node.
//!
//! A default changes only if the node does not set its key, because an explicit setting has Kafka's
//! meaning. `config/kafka-defaults.properties` has Kafka's value for each finding.

use config::BrokerConfig;

use super::report::Report;

/// The nodes on which a default has an effect.
#[derive(Clone, Copy)]
enum Role {
    Broker,
    Controller,
    Any,
}

/// Each row has Kafka's default, the other keys that override Klamm's default, the affected nodes,
/// and a description of Klamm's default.
const CHANGES: &[(&str, &[&str], Role, &str)] = &[
    (
        "log.flush.interval.messages=9223372036854775807",
        &["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
        Role::Broker,
        "a partition with one in-sync replica commits records only after an fsync",
    ),
    (
        "default.replication.factor=1",
        &[],
        Role::Any,
        "a new topic gets up to three replicas, and with three also min.insync.replicas=2",
    ),
    (
        "offsets.topic.replication.factor=3",
        &[],
        Role::Broker,
        "__consumer_offsets can be created with fewer than three brokers, and grows later",
    ),
    (
        "transaction.state.log.replication.factor=3",
        &[],
        Role::Broker,
        "__transaction_state can be created with fewer than three brokers, and grows later",
    ),
    (
        "share.coordinator.state.topic.replication.factor=3",
        &[],
        Role::Broker,
        "__share_group_state can be created with fewer than three brokers, and grows later",
    ),
    (
        "klamm.handover.timeout.ms=0",
        &[],
        Role::Any,
        "a planned change of leader waits until the followers have caught up",
    ),
    (
        "klamm.log.retention.keep.late.records=false",
        &[],
        Role::Broker,
        "records that arrive long past their retention age from their arrival",
    ),
    (
        "log.dir=/tmp/kafka-logs",
        &["log.dirs"],
        Role::Any,
        "a node without data does not store new data in /tmp",
    ),
    (
        "klamm.offsets.initialize.added.partitions=false",
        &[],
        Role::Broker,
        "a group reads an added partition from its first record",
    ),
    (
        "offsets.retention.minutes=10080",
        &[],
        Role::Broker,
        "an idle group keeps its offsets as long as the topic keeps records",
    ),
    (
        "klamm.share.auto.offset.reset=latest",
        &[],
        Role::Broker,
        "a share group that is new to a topic starts at the first record",
    ),
    (
        "klamm.share.isolation.level=read_uncommitted",
        &[],
        Role::Broker,
        "share groups read only committed records",
    ),
    (
        "klamm.share.release.backoff.ms=0",
        &[],
        Role::Broker,
        "share groups get a record again after a backoff if it has failed twice",
    ),
    (
        "group.share.delivery.count.limit=5",
        &[],
        Role::Broker,
        "a share group gives up on a record only if it has a dead-letter topic",
    ),
    (
        "klamm.listeners.bind.all=true",
        &["listeners"],
        Role::Any,
        "a node that advertises only localhost listens only on loopback",
    ),
    (
        "klamm.sasl.revocation.enable=false",
        &[],
        Role::Any,
        "deleting a user closes that user's connections",
    ),
    (
        "broker.heartbeat.interval.ms=2000",
        &[],
        Role::Broker,
        "the broker sends a heartbeat every 0.5 s",
    ),
    (
        "broker.session.timeout.ms=9000",
        &[],
        Role::Controller,
        "a broker is fenced after four missed heartbeats",
    ),
    (
        "replica.lag.time.max.ms=30000",
        &[],
        Role::Broker,
        "a stalled follower leaves the ISR after 10 s",
    ),
    (
        "add.partitions.to.txn.retry.backoff.max.ms=100",
        &[],
        Role::Broker,
        "a transactional write waits up to 2 s for the end of the previous transaction",
    ),
    ("socket.receive.buffer.bytes=102400", &[], Role::Any, "the kernel sizes the receive buffers"),
    ("socket.send.buffer.bytes=102400", &[], Role::Any, "the kernel sizes the send buffers"),
];

/// Reports each default that changes on a node with this configuration.
pub(super) fn check(config: &BrokerConfig, report: &mut Report) {
    let area = &mut report.of("defaults");
    for &(setting, other_keys, role, behavior) in CHANGES {
        let has_role = match role {
            Role::Broker => config.node.roles.broker,
            Role::Controller => config.node.roles.controller,
            Role::Any => true,
        };
        let mut keys = setting.split('=').take(1).chain(other_keys.iter().copied());
        if has_role && keys.all(|key| config.settings().given(key).is_none()) {
            area.differs(format_args!("{behavior}; Kafka's default is {setting}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use config::{Base, ConfigWarning, Sources, parse_properties};

    use super::*;

    const KAFKA_DEFAULTS: &[u8] = include_bytes!("../../../../../config/kafka-defaults.properties");
    const BROKER: &str = "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
        controller.quorum.voters=2@localhost:9093\n";

    /// Returns the keys that the findings name, and the warnings about the file.
    fn changed_keys(file: &[u8]) -> (Vec<String>, Vec<ConfigWarning>) {
        let sources = Sources { base: Base::File(file), environment: &[], overrides: &[] };
        let (config, warnings) = BrokerConfig::load(&sources).unwrap();
        let mut report = Report::default();
        check(&config, &mut report);
        let text = report.text();
        let settings = text.lines().filter_map(|line| line.split_once("Kafka's default is "));
        let keys = settings.map(|(_, setting)| setting.split_once('=').unwrap().0.to_owned());
        (keys.collect(), warnings)
    }

    #[test]
    fn no_default_changes_on_a_node_with_kafkas_defaults() {
        let (keys, warnings) = changed_keys(&[KAFKA_DEFAULTS, BROKER.as_bytes()].concat());
        assert_eq!(keys, [""; 0]);
        assert_eq!(warnings, changed_keys(BROKER.as_bytes()).1);
    }

    #[test]
    fn a_broker_gets_a_finding_for_each_key_of_brokers_that_it_does_not_set() {
        let file = format!("{BROKER}log.flush.interval.ms=1000\noffsets.retention.minutes=10080");
        let (keys, _) = changed_keys(file.as_bytes());
        let mut omitted = parse_properties(KAFKA_DEFAULTS).unwrap();
        omitted.retain(|key, _| !keys.contains(key));
        // The minimums change only together with the number of replicas.
        let expected = [
            "broker.session.timeout.ms",
            "log.flush.interval.messages",
            "min.insync.replicas",
            "offsets.retention.minutes",
            "share.coordinator.state.topic.min.isr",
            "transaction.state.log.min.isr",
        ];
        assert_eq!(Vec::from_iter(omitted.keys()), expected);
    }

    #[test]
    fn the_findings_name_the_values_of_the_file() {
        let file = parse_properties(KAFKA_DEFAULTS).unwrap();
        for (key, value) in CHANGES.iter().map(|change| change.0.split_once('=').unwrap()) {
            assert_eq!(file[key], value, "{key}");
        }
    }

    #[test]
    fn the_page_of_differences_has_each_of_kafkas_defaults() {
        let page = include_str!("../../../../../docs/migrate/differences.md");
        for (key, value) in parse_properties(KAFKA_DEFAULTS).unwrap() {
            assert!(page.contains(&format!("`{key}={value}`")), "{key}");
        }
    }
}
