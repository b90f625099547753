//! Values that change while the node runs.

use ::security::jaas::PLAIN_MODULE;

use super::secured_listeners::{with_plain, with_tls};
use super::*;
use crate::{DynamicConfig, Scope};

fn check_not_taken(scope: Scope, pairs: &[(&str, &str)], expected: &str) {
    let config = DynamicConfig::new(config(""));
    let error = config.check(scope, &map(pairs)).unwrap_err().to_string();
    assert_eq!(error, expected, "{pairs:?}");
}

/// The keys that are not in force after a broker's values are replaced.
fn not_in_force(dynamic: &mut DynamicConfig, pairs: &[(&str, &str)]) -> Vec<String> {
    let keys = dynamic.replace(Scope::Broker, &map(pairs)).into_iter().map(|it| match it {
        ConfigWarning::Ignored { key, .. } => key,
        other => panic!("{other}"),
    });
    keys.collect()
}

#[test]
fn a_brokers_value_wins_over_the_clusters_and_that_over_the_static_one() {
    let mut dynamic = DynamicConfig::new(config("message.max.bytes=1\nmax.connections=1"));
    let cluster = map(&[("message.max.bytes", "2"), ("max.connections", "2")]);
    assert_eq!(dynamic.replace(Scope::Cluster, &cluster), []);
    assert_eq!(dynamic.replace(Scope::Broker, &map(&[("max.connections", "3")])), []);
    let effective = dynamic.config();
    assert_eq!(effective.topic_config(&map(&[])).log.max_message_bytes, 2);
    assert_eq!(effective.network.connections_max, 3);
    // What is no longer set falls back.
    assert_eq!(dynamic.replace(Scope::Broker, &map(&[])), []);
    assert_eq!(dynamic.replace(Scope::Cluster, &map(&[])), []);
    assert_eq!(dynamic.config(), &config("message.max.bytes=1\nmax.connections=1"));
}

#[test]
fn a_dynamic_value_takes_the_place_of_other_units() {
    let mut dynamic = DynamicConfig::new(config("log.retention.minutes=1\nlog.roll.hours=1"));
    assert_eq!(dynamic.replace(Scope::Cluster, &map(&[("log.retention.ms", "9")])), []);
    let log = dynamic.config().topic_config(&map(&[])).log;
    assert_eq!((log.retention_ms, log.segment_ms), (Some(9), 3_600_000));
    assert_eq!(dynamic.config().settings().given("log.retention.minutes"), None);
}

#[test]
fn dynamic_values_that_cannot_be_are_passed_over() {
    let mut dynamic = DynamicConfig::new(config(""));
    let values = map(&[
        ("max.connections", "many"),
        ("node.id", "2"),
        ("message.max.bytes", "7"),
        ("listeners", "PLAINTEXT://:1"),
    ]);
    let warnings = dynamic.replace(Scope::Cluster, &values);
    let texts: Vec<String> = warnings.iter().map(ToString::to_string).collect();
    assert_eq!(texts.len(), 3, "{texts:?}");
    let expected = "dynamic configuration max.connections is not in force: Invalid value many";
    assert!(texts[1].starts_with(expected), "{texts:?}");
    assert_eq!(dynamic.config().topic_config(&map(&[])).log.max_message_bytes, 7);
}

#[test]
fn values_that_cannot_be_together_leave_what_was() {
    let mut dynamic = DynamicConfig::new(config(""));
    dynamic.replace(Scope::Cluster, &map(&[("max.connections", "5")]));
    let warnings = dynamic.replace(Scope::Broker, &map(&[("max.connections.per.ip", "0")]));
    assert!(warnings[0].to_string().contains("can be set to zero only if"), "{warnings:?}");
    assert_eq!(dynamic.config().network.connections_max, 5);
    assert_eq!(dynamic.config().network.connections_per_ip_max, i32::MAX as u32);
}

#[test]
fn a_stale_key_holds_back_neither_stored_values_nor_requests() {
    let mut dynamic = DynamicConfig::new(config(&with_plain("")));
    let jaas = format!("{PLAIN_MODULE} required user_kept=a;");
    let stored = [
        ("cordoned.log.dirs", "/removed"),
        ("log.retention.ms", "-1"),
        ("listener.name.client-1.plain.sasl.jaas.config", jaas.as_str()),
        // The first of these two is valid only with the second.
        ("max.connections.per.ip", "0"),
        ("max.connections.per.ip.overrides", "127.0.0.1:5"),
    ];
    assert_eq!(not_in_force(&mut dynamic, &stored), ["cordoned.log.dirs"]);
    assert_eq!(dynamic.start_errors(), []);
    let effective = dynamic.config();
    assert_eq!(effective.topic_defaults().log.retention_ms, None);
    assert_eq!(effective.network.connections_per_ip_max, 0);
    let sasl = effective.security.listeners["CLIENT-1"].sasl.as_ref().unwrap();
    assert_eq!(Vec::from_iter(sasl.plain_users.keys()), ["kept"]);

    let mut values = dynamic.set_for(Scope::Broker);
    values.insert("max.connections".to_owned(), "9".to_owned());
    assert!(dynamic.checked(Scope::Broker, &values, |key| key == "max.connections").is_ok());
    assert!(dynamic.checked(Scope::Broker, &values, |key| key == "cordoned.log.dirs").is_err());
}

#[test]
fn a_rejected_change_leaves_the_earlier_dynamic_value_and_the_rest_of_its_store() {
    let mut dynamic = DynamicConfig::new(config(&with_tls("")));
    let [keys, inline, trust] = ["keystore.location", "keystore.key", "truststore.location"]
        .map(|key| format!("listener.name.client-1.ssl.{key}"));
    assert_eq!(not_in_force(&mut dynamic, &[(keys.as_str(), "/first")]), [""; 0]);
    let second = [(keys.as_str(), "/second"), (inline.as_str(), "a"), (trust.as_str(), "/trust")];
    assert_eq!(not_in_force(&mut dynamic, &second), [inline.as_str(), keys.as_str()]);
    let settings = dynamic.config().settings();
    assert_eq!((settings.given(&keys), settings.given(&trust)), (Some("/first"), Some("/trust")));
}

#[test]
fn client_authentication_waits_for_a_rejected_trust_store() {
    let mut dynamic = DynamicConfig::new(config(&with_tls("")));
    let [auth, store, password] = ["client.auth", "truststore.location", "truststore.password"]
        .map(|key| format!("listener.name.client-1.ssl.{key}"));
    for (text, rejected_count) in [("${file:/removed:a}", 3), ("known", 0)] {
        let values = [(&*auth, "required"), (&*store, "/trust"), (&*password, text)];
        assert_eq!(not_in_force(&mut dynamic, &values).len(), rejected_count, "{text}");
        assert!(!dynamic.config().security.listeners["CLIENT-1"].admits_default_roots());
    }
}

#[test]
fn a_rejected_retention_setting_deletes_nothing() {
    let mut dynamic = DynamicConfig::new(config("log.retention.bytes=1"));
    let stored =
        [("log.cleanup.policy", "x"), ("log.retention.bytes", "x"), ("log.retention.ms", "0")];
    assert_eq!(not_in_force(&mut dynamic, &stored), stored.map(|(key, _)| key));
    let log = &dynamic.config().topic_defaults().log;
    assert_eq!((log.retention_ms, log.retention_bytes, log.delete), (None, None, false));
    assert_eq!(not_in_force(&mut dynamic, &[]), [""; 0]);
    assert_eq!(dynamic.config().topic_defaults().log.retention_bytes, Some(1));
}

#[test]
fn only_the_security_of_a_listener_in_use_prevents_a_start() {
    let protocols = "listener.security.protocol.map";
    for (key, value, is_needed) in [
        ("listener.name.client-1.plain.sasl.jaas.config", "malformed", true),
        ("sasl.enabled.mechanisms", "NTLM", true),
        ("principal.builder.class", "a.Builder", true),
        (protocols, "CLIENT-1:SASL_SSL,CONTROLLER:PLAINTEXT", true),
        (protocols, "CLIENT-1:PLAINTEXT,CONTROLLER:PLAINTEXT", false),
        ("listener.name.removed.ssl.keystore.password", "${file:/removed:a}", false),
        ("listener.name.client-1.ssl.keystore.password", "${file:/removed:a}", false),
        ("listener.name.client-1.gssapi.sasl.jaas.config", "${file:/removed:a}", false),
        ("sasl.kerberos.service.name", "${file:/removed:a}", false),
        ("ssl.keystore.location", "/never-in-force", false),
        ("listeners", "CLIENT-1://:3,CONTROLLER://127.0.0.1:2", false),
    ] {
        let mut dynamic = DynamicConfig::new(config(&with_plain("")));
        assert_eq!(not_in_force(&mut dynamic, &[(key, value)]), [key]);
        assert_eq!(dynamic.start_errors().len(), usize::from(is_needed), "{key}={value}");
    }
}

#[test]
fn a_listener_without_sasl_needs_only_its_tls_keys_for_a_start() {
    for (key, error_count) in [("ssl.key.password", 1), ("sasl.jaas.config", 0)] {
        let mut dynamic = DynamicConfig::new(config(&with_tls("")));
        let key = format!("listener.name.client-1.{key}");
        assert_eq!(not_in_force(&mut dynamic, &[(&*key, "${file:/removed:a}")]), [key.as_str()]);
        assert_eq!(dynamic.start_errors().len(), error_count, "{key}");
    }
}

#[test]
fn only_what_can_change_is_taken() {
    check_not_taken(
        Scope::Broker,
        &[("node.id", "2"), ("num.partitions", "2"), ("super.users", "User:a")],
        "Cannot update these configs dynamically: [node.id, num.partitions, super.users]",
    );
    check_not_taken(
        Scope::Broker,
        &[("ssl.keystore.location", "/x")],
        "These security configs can be dynamically updated only per-listener using the listener \
         prefix: [ssl.keystore.location]",
    );
    let per_broker =
        "Cannot update these configs at default cluster level, broker id must be specified";
    check_not_taken(
        Scope::Cluster,
        &[("listeners", "PLAINTEXT://:1"), ("listener.name.a.ssl.protocol", "TLSv1.3")],
        &format!("{per_broker}: [listener.name.a.ssl.protocol, listeners]"),
    );
    check_not_taken(
        Scope::Cluster,
        &[("log.retention.ms", "abc")],
        "Invalid value abc for configuration log.retention.ms: Not a number of type LONG",
    );
    check_not_taken(
        Scope::Broker,
        &[("leader.replication.throttled.rate", "-1")],
        "Invalid value -1 for configuration leader.replication.throttled.rate: Value must be at \
         least 0",
    );
}

#[test]
fn security_is_refused_while_running_as_well() {
    let dynamic = DynamicConfig::new(config(""));
    let checked = dynamic.check(Scope::Broker, &map(&[("principal.builder.class", "a.Builder")]));
    assert!(matches!(checked, Err(ConfigError::NotImplemented { .. })), "{checked:?}");
}

#[test]
fn the_protocol_of_a_listener_does_not_change_while_the_node_runs() {
    let mut dynamic = DynamicConfig::new(config("ssl.keystore.location=/store"));
    let secured = map(&[("listener.security.protocol.map", "PLAINTEXT:SSL,CONTROLLER:PLAINTEXT")]);
    assert!(dynamic.check(Scope::Broker, &secured).is_err());
    assert_eq!(dynamic.replace(Scope::Broker, &secured).len(), 1);
    assert!(dynamic.config().security.listeners.is_empty());
}

#[test]
fn what_can_change_is_taken() {
    let dynamic = DynamicConfig::new(config(""));
    let cluster = map(&[
        ("log.retention.ms", "1000"),
        ("listener.name.plaintext.max.connections", "5"),
        ("follower.replication.throttled.rate", "5"),
        ("key.of.a.plugin", "x"),
    ]);
    assert_eq!(dynamic.check(Scope::Cluster, &cluster), Ok(()));
}

#[test]
fn a_running_node_is_not_changed_to_what_its_parts_refuse() {
    let refused = |text: &str| {
        format!(
            "Invalid value org.apache.kafka.common.config.ConfigException: {text} for \
             configuration Invalid dynamic configuration"
        )
    };
    for (name, value, text) in [
        (
            "num.io.threads",
            "17",
            "Dynamic thread count update validation failed for num.io.threads=17, value should \
             not be greater than double the current value 8",
        ),
        (
            "num.io.threads",
            "3",
            "Dynamic thread count update validation failed for num.io.threads=3, value should be \
             at least half the current value 8",
        ),
        ("log.cleaner.threads", "0", "Log cleaner threads should be at least 1"),
        (
            "log.cleaner.threads",
            "3",
            "Log cleaner threads cannot be increased to more than double the current value 1",
        ),
        ("max.connections", "0", "Invalid max.connections 0"),
    ] {
        check_not_taken(Scope::Broker, &[(name, value)], &refused(text));
    }
    check_not_taken(
        Scope::Broker,
        &[("cordoned.log.dirs", "/elsewhere")],
        "requirement failed: All entries in cordoned.log.dirs must be present in log.dirs or \
         log.dir. Missing entries : /elsewhere",
    );
    check_not_taken(
        Scope::Broker,
        &[("listeners", "PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:9093")],
        "change listeners: not implemented while the node runs, set them in its file",
    );
    let dynamic = DynamicConfig::new(config(""));
    let taken = map(&[
        ("num.io.threads", "16"),
        ("log.cleaner.threads", "2"),
        ("cordoned.log.dirs", "/data"),
        ("listeners", "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"),
    ]);
    assert_eq!(dynamic.check(Scope::Broker, &taken), Ok(()));
}

#[test]
fn intervals_between_assignments_are_cut_to_their_bounds() {
    let mut dynamic = DynamicConfig::new(config("group.consumer.max.assignment.interval.ms=5000"));
    let name = "group.consumer.assignment.interval.ms";
    let warnings = dynamic.replace(Scope::Cluster, &map(&[(name, "6000")]));
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert_eq!(dynamic.config().settings().given(name), Some("5000"));
    assert_eq!(dynamic.set_for(Scope::Cluster), map(&[(name, "6000")]));
}
