//! A secured configuration is never served open.

use ::security::HIDDEN;

use super::loading::load_over;
use super::*;

fn check_not_implemented(lines: &str, key: &str) {
    let error = load(lines).unwrap_err();
    let key = key.to_owned();
    assert_eq!(error, ConfigError::NotImplemented { key }, "{lines}");
}

#[test]
fn a_map_that_names_protocols_nobody_uses_is_fine() {
    let lines = "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,\
                 SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL";
    assert_eq!(warnings(lines), Vec::<String>::new());
}

#[test]
fn keys_that_ask_for_more_than_a_node_does_refuse_the_start_and_their_defaults_do_not() {
    for (key, value) in [
        ("principal.builder.class", "com.example.Builder"),
        ("create.topic.policy.class.name", "com.example.Policy"),
    ] {
        check_not_implemented(&format!("{key}={value}"), key);
    }
    let other = "authorizer.class.name=com.example.Authorizer";
    check_not_implemented(other, other);
    let error = load("authorizer.class.name=kafka.security.authorizer.AclAuthorizer").unwrap_err();
    assert!(error.to_string().ends_with(".StandardAuthorizer"), "{error}");
    assert_eq!(config("authorizer.class.name=").authorizer, None);
}

#[test]
fn the_standard_authorizer_takes_super_users_and_the_default_for_resources_without_acls() {
    let class = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    assert_eq!(config(class).authorizer, Some(::security::acl::Policy::default()));
    let lines = format!(
        "{class}\nsuper.users=User:CN=a,O=b; User:admin;\nallow.everyone.if.no.acl.found=TRUE"
    );
    let policy = config(&lines).authorizer.unwrap();
    let names: Vec<_> = policy.super_users.iter().map(ToString::to_string).collect();
    assert_eq!(names, ["User:CN=a,O=b", "User:admin"]);
    assert!(policy.allow_everyone_if_no_acl_found);
    assert_eq!(warnings(&lines), Vec::<String>::new());
    let error = load(&format!("{class}\nsuper.users=admin")).unwrap_err().to_string();
    assert!(error.starts_with("Invalid value admin for configuration super.users"), "{error}");
}

/// Images write them whether a listener needs them or not.
#[test]
fn keys_of_secured_listeners_are_warned_of_where_all_are_open() {
    for line in [
        "super.users=User:admin",
        "ssl.keystore.location=/store",
        "ssl.keystore.password=hunter2",
        "ssl.client.auth=required",
        "ssl.endpoint.identification.algorithm=HTTPS",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "sasl.jaas.config=Module required;",
        "connections.max.reauth.ms=1000",
        "listener.name.plaintext.ssl.truststore.location=/store",
        "listener.name.internal.plain.sasl.jaas.config=Module required;",
    ] {
        let (key, _) = line.split_once('=').unwrap();
        let [warning] = &warnings(line)[..] else {
            panic!("{line}");
        };
        assert!(warning.contains(key), "{warning}");
    }
}

#[test]
fn the_environment_is_held_to_the_same() {
    let pair = |key: &str, value: &str| vec![(key.to_owned(), value.to_owned())];
    for environment in [
        pair("KAFKA_CFG_AUTHORIZER_CLASS_NAME", "com.example.Authorizer"),
        pair("KAFKA_CFG_CREATE_TOPIC_POLICY_CLASS_NAME", "com.example.Policy"),
    ] {
        let loaded = BrokerConfig::load(&Sources {
            base: Base::File(BASE.as_bytes()),
            environment: &environment,
            overrides: &[],
        });
        assert!(matches!(loaded, Err(ConfigError::NotImplemented { .. })), "{environment:?}");
    }
}

#[test]
fn an_ignored_variable_that_asks_for_security_prevents_the_start() {
    let check = |environment: &[(&str, &str)], expected: Option<&str>| {
        let error = load_over(Base::File(BASE.as_bytes()), environment, &[]).err();
        let expected = expected.map(|it| ConfigError::SecurityIgnored { variable: it.to_owned() });
        assert_eq!(error, expected, "{environment:?}");
    };
    let map = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP";
    for variable in [
        ("KAFKA_AUTHORIZER_CLASS_NAME", "com.example.Authorizer"),
        ("KAFKA_LISTENERS", "PLAINTEXT://:1, sasl_ssl://:2"),
        ("KAFKA_ADVERTISED_LISTENERS", "SSL://kafka:2"),
        ("KAFKA_SECURITY_INTER_BROKER_PROTOCOL", "SASL_PLAINTEXT"),
        (map, "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"),
    ] {
        check(&[variable], Some(variable.0));
    }
    check(&[("KAFKA_LISTENERS", "OUTSIDE://:1"), (map, "OUTSIDE:SSL")], Some("KAFKA_LISTENERS"));
    for harmless in [
        ("KAFKA_AUTHORIZER_CLASS_NAME", ""),
        ("KAFKA_LISTENERS", "PLAINTEXT://:1"),
        (map, "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL"),
        ("KAFKA_SECURITY_PROTOCOL", "SASL_SSL"),
        ("KAFKA_SSL_TRUSTSTORE_LOCATION", "/store"),
    ] {
        check(&[harmless], None);
    }
}

#[test]
fn no_secret_is_part_of_an_error_or_a_debug_text() {
    let config = config("my.plugin.password=hunter2\nssl.keystore.password=hunter2");
    let shown = format!("{config:?}");
    assert!(!shown.contains("hunter2") && shown.contains(HIDDEN), "{shown}");
    let file = Base::File(b"ssl.key.password=hunter2");
    assert_eq!(format!("{file:?}"), "File(24 bytes)");
}

#[test]
fn what_a_provider_gives_is_taken_and_never_shown() {
    let environment =
        [("NODE".to_owned(), "7".to_owned()), ("SECRET".to_owned(), "hunter2".to_owned())];
    let load = |lines: &str| {
        let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let providers = format!("config.providers=env\nconfig.providers.env.class={class}\n");
        let text = format!("{BASE}{providers}{lines}");
        BrokerConfig::load(&Sources {
            base: Base::File(text.as_bytes()),
            environment: &environment,
            overrides: &[],
        })
    };
    let (config, warnings) = load("node.id=${env:NODE}").unwrap();
    assert_eq!(config.node.id.0, 7);
    assert_eq!(warnings, []);
    let refused = load("log.retention.hours=${env:SECRET}").unwrap_err().to_string();
    assert!(refused.contains("${env:SECRET}") && !refused.contains("hunter2"), "{refused}");
    let (config, _) = load("broker.rack=${env:SECRET}").unwrap();
    assert!(!format!("{config:?}").contains("rack\": \"hunter2"), "{config:?}");
    // What is secured stays refused, wherever its value stands.
    let authorizer = "authorizer.class.name=${env:SECRET}";
    let refused = load(authorizer).unwrap_err();
    assert_eq!(refused, ConfigError::NotImplemented { key: authorizer.to_owned() });
}
