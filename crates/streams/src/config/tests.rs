//! Tests of the keys, from a configuration to the settings and the properties of the clients.

use std::time::Duration;

use client::consumer::OffsetReset;

use super::*;
use crate::processor::Timestamps;

fn config(pairs: &[(&str, &str)]) -> Config {
    pairs.iter().fold(Config::new("broker:9092"), |config, (name, value)| config.set(*name, value))
}

fn read(pairs: &[(&str, &str)]) -> Settings {
    Settings::read(&config(pairs), "app").unwrap()
}

#[test]
fn the_defaults_are_those_of_java() {
    let settings = read(&[("application.id", "app")]);
    assert_eq!(settings.warnings, [""; 0]);
    assert_eq!(settings.commit_interval, Duration::from_secs(30));
    assert_eq!((settings.thread_count, settings.cache_bytes), (1, 10_485_760));
    assert_eq!(settings.offset_reset, OffsetReset::Earliest);
    assert_eq!(settings.group.replication_factor, -1);
    assert_eq!(settings.cluster_properties().get("bootstrap.servers"), Some("broker:9092"));
    assert_eq!(settings.producer_properties(None).get("linger.ms"), Some("100"));
    let consumer = settings.consumer_properties();
    assert_eq!(consumer.get("group.id"), None);
    assert_eq!(settings.member_properties(1).get("group.id"), Some("app"));
    assert_eq!(consumer.get("enable.auto.commit"), Some("false"));
    assert_eq!(consumer.get("isolation.level"), None);
    assert_eq!(settings.restore_properties().get("group.id"), None);
}

#[test]
fn exactly_once_overrides_the_clients() {
    let settings = read(&[
        ("processing.guarantee", "exactly_once_v2"),
        ("main.consumer.isolation.level", "read_uncommitted"),
    ]);
    assert_eq!(settings.commit_interval, Duration::from_millis(100));
    assert_eq!(settings.consumer_properties().get("isolation.level"), Some("read_committed"));
    assert_eq!(settings.restore_properties().get("isolation.level"), Some("read_committed"));
    let producer = settings.producer_properties(Some("app-1"));
    assert_eq!(producer.get("transaction.timeout.ms"), Some("10000"));
    assert_eq!(producer.get("transactional.id"), Some("app-1"));
    let warning = "isolation.level has no effect: exactly_once_v2 requires read_committed";
    assert_eq!(settings.warnings, [warning]);
}

#[test]
fn the_most_specific_prefix_takes_precedence() {
    let settings = read(&[
        ("request.timeout.ms", "1"),
        ("consumer.request.timeout.ms", "2"),
        ("restore.consumer.request.timeout.ms", "3"),
        ("admin.request.timeout.ms", "4"),
        ("main.consumer.auto.offset.reset", "by_duration:PT1M"),
        ("topic.segment.bytes", "5"),
        ("client.tag.zone", "a"),
    ]);
    let timeout = |client: client::Properties| client.get("request.timeout.ms").map(str::to_owned);
    assert_eq!(timeout(settings.producer_properties(None)).unwrap(), "1");
    assert_eq!(timeout(settings.consumer_properties()).unwrap(), "2");
    assert_eq!(timeout(settings.restore_properties()).unwrap(), "3");
    assert_eq!(timeout(settings.admin_properties()).unwrap(), "4");
    assert_eq!(settings.offset_reset, OffsetReset::ByDuration(Duration::from_secs(60)));
    assert_eq!(settings.group.topic_configs["segment.bytes"], "5");
    assert_eq!(settings.group.client_tags["zone"], "a");
    assert_eq!(settings.warnings, [""; 0]);
}

#[test]
fn only_members_have_an_instance_id() {
    let settings = read(&[("group.instance.id", "host")]);
    assert_eq!(settings.member_properties(2).get("group.instance.id"), Some("host-2"));
    assert_eq!(settings.consumer_properties().get("group.instance.id"), None);
    assert_eq!(settings.restore_properties().get("group.instance.id"), None);
}

#[test]
fn built_in_classes_are_known_by_their_java_names() {
    let class = |name| format!("org.apache.kafka.streams.{name}");
    let settings = read(&[
        ("deserialization.exception.handler", &class("errors.LogAndContinueExceptionHandler")),
        ("processing.exception.handler", &class("errors.LogAndFailProcessingExceptionHandler")),
        ("default.timestamp.extractor", &class("processor.WallclockTimestampExtractor")),
        ("errors.dead.letter.queue.topic.name", "failed"),
    ]);
    let handlers = &settings.task.handlers;
    assert!(handlers.deserialization.is_some() && handlers.processing.is_none());
    assert_eq!(handlers.dead_letter_topic.as_deref(), Some("failed"));
    assert_eq!(settings.task.timestamps, Timestamps::WallClock);
}

#[test]
fn a_handler_in_code_replaces_a_custom_class() {
    let config = config(&[("production.exception.handler", "com.example.Handler")]);
    assert!(Settings::read(&config, "app").is_err());
    let settings = Settings::read(&config.on_production_error(|_| Response::Fail), "app").unwrap();
    assert_eq!(settings.warnings.len(), 1);
}

#[test]
fn the_group_protocol_is_not_taken_for_that_of_a_consumer() {
    let config = Config::new("broker:9092").set("group.protocol", "streams");
    let settings = Settings::read(&config, "app").unwrap();
    assert!(settings.group.is_streams_group && settings.warnings.is_empty());
}

#[test]
fn incompatible_and_invalid_values_are_refused_by_name() {
    for (name, value) in [
        ("application.id", "other"),
        ("bootstrap.servers", " "),
        ("group.protocol", "consumer"),
        ("upgrade.from", "2.3"),
        ("upgrade.from", "3.4"),
        ("processing.guarantee", "exactly_once"),
        ("default.timestamp.extractor", "com.example.WallclockTimestampExtractor"),
        ("task.assignor.class", "com.example.Assignor"),
        ("producer.partitioner.class", "com.example.Partitioner"),
        ("interceptor.classes", "com.example.Interceptor"),
        ("num.stream.threads", "0"),
        ("commit.interval.ms", "soon"),
        ("application.server", "host"),
        ("auto.offset.reset", "first"),
        ("client.tag.zone", ""),
        ("kafka-streams.processing.guarantee", "exactly_once_v2"),
        ("spring.kafka.security.protocol", "SSL"),
    ] {
        let error = Settings::read(&config(&[(name, value)]), "app").unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Config);
        assert!(error.to_string().starts_with(&format!("configure {name}")), "{error}");
    }
}

#[test]
fn a_transaction_must_outlast_the_commit_interval() {
    let pairs = [("processing.guarantee", "exactly_once_v2"), ("commit.interval.ms", "10001")];
    let error = Settings::read(&config(&pairs), "app").unwrap_err().to_string();
    assert!(error.contains("transaction.timeout.ms=10000"), "{error}");
}

#[test]
fn unknown_keys_and_keys_without_effect_are_warnings() {
    for (name, expect) in [
        ("default.key.serde", "has no effect"),
        ("rocksdb.config.setter", "has no effect"),
        ("metric.reporters", "has no effect"),
        ("consumer.enable.auto.commit", "has no effect"),
        ("producer.send.buffer.bytes", "has no effect"),
        ("basic.auth.user.info", "has no effect"),
        ("ssl.truststore.location", "has no effect: security.protocol does not use SSL"),
        ("sasl.username", "is not a known key; it is librdkafka's"),
        ("security.protocl", "is not a known key"),
        ("comit.interval.ms", "is not a known key"),
        ("producer.lingr.ms", "is not a known key"),
    ] {
        let warnings = read(&[(name, "x")]).warnings;
        assert!(matches!(&warnings[..], [only] if only.starts_with(&format!("{name} {expect}"))));
    }
}

#[test]
fn secrets_are_never_printed() {
    let config = config(&[("ssl.key.password", "hush"), ("my.password", "hush")]);
    // Lines of a PEM key and of a token.
    let config = config.set("MIIEvhush/9w0", "").set("eyJhbGci.hush.c2ln", "");
    let settings = Settings::read(&config, "app").unwrap();
    assert_eq!(settings.cluster_properties().get("ssl.key.password"), Some("hush"));
    let other = config.clone().set("producer.ssl.key.password", "hush too");
    let error = Settings::read(&other, "app").unwrap_err();
    let printed = format!("{config:?} {settings:?} {:?} {error}", settings.warnings);
    assert!(!printed.contains("hush"), "{printed}");
}

#[test]
fn a_missing_file_is_named() {
    let error = Config::from_file("missing/app.properties").unwrap_err().to_string();
    assert!(error.starts_with("read missing/app.properties: "), "{error}");
}

#[test]
fn fetches_are_small_enough_for_a_slow_link_unless_configured() {
    for (pairs, expected) in [(&[][..], "8388608"), (&[("fetch.max.bytes", "7")], "7")] {
        let settings = read(pairs);
        assert_eq!(settings.consumer_properties().get("fetch.max.bytes"), Some(expected));
        assert_eq!(settings.restore_properties().get("fetch.max.bytes"), Some(expected));
    }
}
