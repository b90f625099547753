//! Placeholders are resolved or refused, and their values are never shown.

use ::security::Secret;
use ::security::jaas::PLAIN_MODULE;

use super::loading::load_over;
use super::secured_listeners::{with_plain, with_tls};
use super::*;
use crate::{DynamicConfig, Scope};

const CLASS: &str = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
const JAAS: &str = "listener.name.client-1.plain.sasl.jaas.config";

/// A node whose provider `env` allows the variable `ALLOWED`, but not `PRIVATE`.
fn node(lines: &str) -> DynamicConfig {
    let text = format!(
        "{BASE}config.providers=env\nconfig.providers.env.class={CLASS}\n\
         config.providers.env.param.allowlist.pattern=ALLOWED\n{lines}"
    );
    let environment = [("ALLOWED", "hunter3"), ("PRIVATE", "hunter4")];
    DynamicConfig::new(load_over(Base::File(text.as_bytes()), &environment, &[]).unwrap().0)
}

fn admin_with(password: &str) -> String {
    format!("{PLAIN_MODULE} required user_admin=\"{password}\";")
}

fn admins_password(dynamic: &DynamicConfig) -> Option<&str> {
    let sasl = dynamic.config().security.listeners["CLIENT-1"].sasl.as_ref()?;
    sasl.plain_users.get("admin").map(|password| password.reveal().as_str())
}

/// A client's own provider `own`, without limits, and one value.
fn with_own_provider(key: &str, value: &str) -> BTreeMap<String, String> {
    map(&[("config.providers", "own"), ("config.providers.own.class", CLASS), (key, value)])
}

#[test]
fn a_dynamic_placeholder_is_resolved_and_one_without_a_value_changes_nothing() {
    let mut dynamic = node(&with_plain(""));
    let values = with_own_provider(JAAS, &admin_with("${env:ALLOWED}"));
    assert_eq!(dynamic.check(Scope::Broker, &values), Ok(()));
    assert_eq!(dynamic.replace(Scope::Broker, &values), []);
    assert_eq!(dynamic.set_for(Scope::Broker), values);
    for placeholder in ["${env:PRIVATE}", "${own:PRIVATE}", "${file:/a:b}"] {
        let values = with_own_provider(JAAS, &admin_with(placeholder));
        assert!(dynamic.check(Scope::Broker, &values).is_err(), "{placeholder}");
        assert_eq!(dynamic.replace(Scope::Broker, &values).len(), 1, "{placeholder}");
        assert_eq!(admins_password(&dynamic), Some("hunter3"), "{placeholder}");
        assert_eq!(dynamic.start_errors().len(), 1, "{placeholder}");
    }
}

#[test]
fn a_dynamic_provider_can_supply_the_password_of_a_store() {
    let mut dynamic = node(&with_tls(""));
    let values = with_own_provider("listener.name.client-1.ssl.key.password", "${own:PRIVATE}");
    assert_eq!(dynamic.replace(Scope::Broker, &values), []);
    let tls = dynamic.config().security.listeners["CLIENT-1"].tls.as_ref().unwrap();
    assert_eq!(tls.config.key_password, Some(Secret::new("hunter4")));
}

#[test]
fn no_description_and_no_error_has_a_provided_value() {
    let lines = with_plain("ssl.keystore.location=/store").replace("SASL_PLAINTEXT", "SASL_SSL");
    for (key, value, is_accepted) in [
        ("listener.name.client-1.ssl.truststore.location", "${env:ALLOWED}", true),
        ("plugin.password", "${env:ALLOWED}", true),
        ("listener.name.client-1.ssl.truststore.type", "${env:ALLOWED}", false),
        (JAAS, "${env:ALLOWED} required;", false),
        ("listener.name.client-1.ssl.principal.mapping.rules", "RULE:.*/${env:ALLOWED}/", false),
        ("max.connections.per.ip.overrides", "${env:ALLOWED}.example:1", false),
        ("log.retention.ms", "${env:ALLOWED}", false),
    ] {
        let (mut dynamic, values) = (node(&lines), map(&[(key, value)]));
        let checked = dynamic.check(Scope::Broker, &values);
        assert_eq!(checked.is_ok(), is_accepted, "{key}");
        let warnings = dynamic.replace(Scope::Broker, &values);
        let entries = dynamic.describe_broker();
        let shown = format!("{checked:?} {warnings:?} {entries:?}");
        assert!(!shown.contains("hunter"), "{key}: {shown}");
        if let Some(entry) = entries.iter().find(|it| it.name == key && is_accepted) {
            assert_eq!(entry.value.as_deref(), (!entry.is_sensitive).then_some(value));
        }
    }
}

#[test]
fn a_static_placeholder_without_a_value_is_no_password() {
    let provider = format!("config.providers=env\nconfig.providers.env.class={CLASS}");
    for placeholder in ["${env:UNSET}", "${file:/a:b}"] {
        for line in [
            format!("{JAAS}={}", admin_with(placeholder)),
            format!("delegation.token.secret.key={placeholder}"),
        ] {
            let lines = with_plain(&format!("{provider}\n{line}"));
            check_refused(&lines, "it has a placeholder that no provider");
            let text = format!("{BASE}{lines}");
            let base = Base::File(text.as_bytes());
            let sources = Sources { base, environment: &[], overrides: &[] };
            assert!(BrokerConfig::load_offline(&sources).is_ok());
        }
    }
}

#[test]
fn a_static_placeholder_without_a_value_is_no_client_secret() {
    let secret = "sasl.oauthbearer.client.credentials.client.secret=${file:/a:b}";
    let broker = "process.roles=broker\nnode.id=1\nlisteners=PLAINTEXT://:1\n\
                  controller.quorum.voters=2@localhost:2\ncontroller.listener.names=CONTROLLER\n\
                  listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
                  sasl.mechanism.controller.protocol=OAUTHBEARER\n\
                  listener.name.controller.oauthbearer.sasl.jaas.config=\
                  org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;";
    let text = format!("{broker}\n{secret}");
    let error = load_over(Base::File(text.as_bytes()), &[], &[]).unwrap_err().to_string();
    assert!(error.contains("it has a placeholder that no provider"), "{error}");
    config(&with_plain(secret));
}
