//! Automatic creation of topics, against a controller in the same process.

use super::*;
use crate::testing::{ControlPlane, formatted_disk};
use config::{Base, Sources};
use metadata::image::ConfigResource;
use std::path::Path;

fn creation(plane: &ControlPlane) -> AutoTopicCreation {
    let config = BrokerConfig::standalone(Path::new("/data")).unwrap();
    let settings = AutoTopicSettings { partition_count: 3, ..AutoTopicSettings::from(&config) };
    AutoTopicCreation::new(settings, plane.channel())
}

/// Lets what is under way end.
async fn wait_until_ended(creation: &AutoTopicCreation) {
    for _ in 0..1000 {
        if lock(&creation.under_way).is_empty() {
            return;
        }
        tokio::task::yield_now().await;
    }
    panic!("topics are under way for ever: {creation:?}");
}

#[tokio::test(start_paused = true)]
async fn what_a_broker_was_not_given_the_controller_chooses() {
    let config = BrokerConfig::standalone(Path::new("/data")).unwrap();
    let settings = AutoTopicSettings::from(&config);
    assert_eq!((settings.partition_count, settings.replication_factor), (-1, -1));
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let broker = plane.running_broker().await;
    let creation = AutoTopicCreation::new(settings, plane.channel());
    creation.begin(None, ["t"].map(|name| creation.topic(name)));
    wait_until_ended(&creation).await;
    let published = plane.published().await;
    let topic = published.image.topics().by_name("t").unwrap();
    assert_eq!((topic.partitions.len(), &topic.partitions[&0].replicas[..]), (1, &[1][..]));
    drop(broker);
}

#[tokio::test(start_paused = true)]
async fn the_topic_of_the_groups_is_created_as_kafka_does() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let broker = plane.running_broker().await;
    let creation = creation(&plane);
    creation.begin_internal(CONSUMER_OFFSETS);
    creation.begin_internal(CONSUMER_OFFSETS);
    assert_eq!(lock(&creation.under_way).len(), 1);
    wait_until_ended(&creation).await;
    // A broker that does not know of it yet does no harm.
    creation.begin_internal(CONSUMER_OFFSETS);
    wait_until_ended(&creation).await;
    let published = plane.published().await;
    let topic = published.image.topics().by_name(CONSUMER_OFFSETS).unwrap();
    assert_eq!(topic.partitions.len(), 50);
    let resource = ConfigResource::topic(CONSUMER_OFFSETS);
    let value = |key| published.image.configs().value(&resource, key);
    assert_eq!(value("cleanup.policy"), Some("compact"));
    assert_eq!(value("compression.type"), Some("producer"));
    assert_eq!(value("segment.bytes"), Some("104857600"));
    drop(broker);
}

#[tokio::test(start_paused = true)]
async fn the_topics_of_other_coordinators_are_created_as_kafka_does_for_any_client() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let broker = plane.running_broker().await;
    let creation = creation(&plane);
    creation.begin(None, [TRANSACTION_STATE, SHARE_GROUP_STATE].map(|name| creation.topic(name)));
    wait_until_ended(&creation).await;
    let published = plane.published().await;
    let image = &published.image;
    for (topic, key, expected) in [
        (TRANSACTION_STATE, "cleanup.policy", "compact"),
        (TRANSACTION_STATE, "compression.type", "uncompressed"),
        (TRANSACTION_STATE, "unclean.leader.election.enable", "false"),
        (TRANSACTION_STATE, "segment.bytes", "104857600"),
        (SHARE_GROUP_STATE, "cleanup.policy", "delete"),
        (SHARE_GROUP_STATE, "compression.type", "producer"),
        (SHARE_GROUP_STATE, "retention.ms", "-1"),
        (SHARE_GROUP_STATE, "segment.bytes", "104857600"),
    ] {
        let partitions = &image.topics().by_name(topic).unwrap().partitions;
        assert_eq!(partitions.len(), 50, "{topic}");
        let value = image.configs().value(&ConfigResource::topic(topic), key);
        assert_eq!(value, Some(expected), "{topic} {key}");
    }
    drop(broker);
}

#[test]
fn a_lack_of_brokers_names_the_keys_to_set() {
    let too_few = |name| advice(name, ErrorCode::INVALID_REPLICATION_FACTOR);
    assert!(too_few(CONSUMER_OFFSETS).contains("set offsets.topic.replication.factor=1 and"));
    let both = "transaction.state.log.replication.factor=1 and transaction.state.log.min.isr=1";
    assert!(too_few(TRANSACTION_STATE).contains(both));
    assert!(too_few("orders").contains("default.replication.factor"));
    assert_eq!(advice(CONSUMER_OFFSETS, ErrorCode::NOT_CONTROLLER), "");
}

/// Returns a request's replication factor, its minimum ISR, and whether the controller may choose.
fn replication(topic: &CreatableTopic<'_>) -> (i16, Option<i32>, bool) {
    let value = |key| topic.configs.iter().find(|it| it.name == key)?.value.as_deref();
    let minimum = value(MIN_INSYNC_REPLICAS).map(|it| it.parse().unwrap());
    (topic.replication_factor, minimum, value(AUTOMATIC_REPLICAS).is_some())
}

#[tokio::test(start_paused = true)]
async fn the_controller_chooses_the_replicas_of_an_internal_topic_unless_a_key_does() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let request = |name, overrides: &[&str]| {
        let overrides = &Vec::from_iter(overrides.iter().map(|it| (*it).to_owned()));
        let base = Base::Standalone(Path::new("/data"));
        let config = BrokerConfig::load(&Sources { base, environment: &[], overrides }).unwrap().0;
        AutoTopicCreation::new((&config).into(), plane.channel()).topic(name)
    };
    for (name, minimum_of_kafka) in [
        (CONSUMER_OFFSETS, None),
        (TRANSACTION_STATE, Some(2)),
        (SHARE_GROUP_STATE, Some(2)),
        (REMOTE_LOG_METADATA, Some(2)),
    ] {
        let topic = request(name, &["default.replication.factor=1"]);
        assert_eq!(replication(&topic), (3, None, true));
        let for_kafka = with_kafka_defaults(&topic).unwrap();
        assert_eq!(replication(&for_kafka), (3, minimum_of_kafka, false));
        assert_eq!(with_kafka_defaults(&for_kafka), None);
    }
    for (name, key, expected) in [
        (CONSUMER_OFFSETS, "offsets.topic.replication.factor=3", (3, None, false)),
        (REMOTE_LOG_METADATA, "offsets.topic.replication.factor=1", (1, Some(1), false)),
        (TRANSACTION_STATE, "transaction.state.log.replication.factor=3", (3, Some(2), false)),
        (TRANSACTION_STATE, "transaction.state.log.min.isr=1", (3, Some(1), true)),
    ] {
        assert_eq!(replication(&request(name, &[key])), expected, "{key}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_declared_topic_is_left_to_its_declaration() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let broker = plane.running_broker().await;
    let mut config = BrokerConfig::standalone(Path::new("/data")).unwrap();
    config.topics.declared.insert("prices".to_owned());
    let creation = AutoTopicCreation::new((&config).into(), plane.channel());
    creation.begin(None, ["prices", "other"].map(|name| creation.topic(name)));
    wait_until_ended(&creation).await;
    let published = plane.published().await;
    let exists = |name| published.image.topics().by_name(name).is_some();
    assert_eq!(["prices", "other"].map(exists), [false, true]);
    drop(broker);
}

#[test]
fn a_topic_that_cannot_be_created_is_news_once() {
    let refusals = Refusals::default();
    let refusal = |error_code| Refusal { error_code, message: None };
    let few = refusal(ErrorCode::INVALID_REPLICATION_FACTOR);
    let check = |name: &str, refusal: Option<&Refusal>, expected: bool| {
        assert_eq!(refusals.is_news(name, refusal), expected, "{name} {refusal:?}");
    };
    check(CONSUMER_OFFSETS, None, false);
    check(CONSUMER_OFFSETS, Some(&few), true);
    check(CONSUMER_OFFSETS, Some(&few), false);
    check("t", Some(&few), true);
    check(CONSUMER_OFFSETS, Some(&refusal(ErrorCode::NOT_CONTROLLER)), true);
    check(CONSUMER_OFFSETS, None, true);
    check(CONSUMER_OFFSETS, None, false);
    check("t", Some(&few), false);
    for index in 0..2 * REFUSALS_MAX {
        check(&format!("t{index}"), Some(&few), true);
    }
    assert!(refusals.0.lock().unwrap().len() <= REFUSALS_MAX);
}

#[tokio::test(start_paused = true)]
async fn topics_without_a_possible_name_or_enough_brokers_are_given_up() {
    let plane = ControlPlane::start(&formatted_disk().await).await;
    let creation = creation(&plane);
    creation.begin(None, ["a b", "."].map(|name| creation.topic(name)));
    assert!(lock(&creation.under_way).is_empty());
    // No broker has registered.
    creation.begin(None, ["orphan"].map(|name| creation.topic(name)));
    wait_until_ended(&creation).await;
    let published = plane.published().await;
    assert!(published.image.topics().by_name("orphan").is_none());
    let refused = || creation.refusals.0.lock().unwrap().keys().cloned().collect::<Vec<_>>();
    assert_eq!(refused(), ["orphan"]);
    let broker = plane.running_broker().await;
    creation.begin(None, ["orphan", "other"].map(|name| creation.topic(name)));
    wait_until_ended(&creation).await;
    let published = plane.published().await;
    let topic = published.image.topics().by_name("orphan").unwrap();
    assert_eq!(topic.partitions.len(), 3);
    assert!(refused().is_empty());
    drop(broker);
}
