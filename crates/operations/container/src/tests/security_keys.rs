//! A security key has the same effect on every input path of a product, or is refused.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

use config::{
    Base, BrokerConfig, DynamicConfig, Kind, Scope, SecurityConfig, Sources, Support, broker_keys,
};
use connect_tasks::{WorkerConfig, WorkerMode};
use security::ConfigMap;
use security::acl::Policy;
use security::jaas::{KERBEROS_MODULE, PLAIN_MODULE};
use security::java_options::ALLOWED_URLS;
use security::sasl::oauth::VALIDATOR_HANDLERS;

use super::Files;
use crate::{Plan, Server};
use config::MOUNTED_FILE;

/// The prefixes of the security keys that a listener can override.
const OF_LISTENER: [&str; 4] = ["ssl.", "sasl.", "connections.max.reauth.", "principal."];
const OF_NODE: [&str; 3] = ["authorizer.", "delegation.", "security."];
/// Values that must have an effect, also behind a placeholder. Other keys get a value by type.
const NODE_VALUES: [(&str, &str); 12] = [
    ("allow.everyone.if.no.acl.found", "true"),
    ("delegation.token.secret.key", "secret"),
    ("sasl.enabled.mechanisms", "PLAIN"),
    (
        "sasl.jaas.config",
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_b=b;",
    ),
    ("ssl.client.auth", "required"),
    ("ssl.enabled.protocols", "TLSv1.3"),
    ("ssl.key.password", "secret"),
    ("ssl.keystore.password", "secret"),
    ("ssl.principal.mapping.rules", "RULE:^CN=(.*)$/$1/"),
    ("ssl.truststore.location", "/other"),
    ("ssl.truststore.password", "secret"),
    ("super.users", "User:b"),
];

const WORKER: &str = "bootstrap.servers=a:1 group.id=g config.storage.topic=c \
    offset.storage.topic=o status.storage.topic=s key.converter=A value.converter=A";
const WORKER_APPLIES: &str = "klamm.rest.password.file=/users rest.extension.classes=A \
    klamm.rest.peer.credentials=a:b listeners=https://:1 admin.listeners=https://:2 \
    ssl.client.auth=required listeners.https.ssl.client.auth=required \
    listeners.https.ssl.keystore.location=/keys listeners.https.ssl.truststore.location=/trust \
    security.protocol=SSL sasl.mechanism=PLAIN sasl.jaas.config=A connect.protocol=sessioned \
    connector.client.config.override.policy=None access.control.allow.origin=a";
const WORKER_REFUSES: &str = "rest.servlet.initializor.classes=A authentication.method=BASIC \
    ssl.client.authentication=REQUIRED listeners.https.ssl.client.authentication=REQUIRED";

const ZOOKEEPER: &str = "dataDir=/d tickTime=2000 clientPort=1 secureClientPort=2 \
    ssl.keyStore.location=/keys ssl.trustStore.location=/trust";
const ZOOKEEPER_VALUES: &str = "ssl.clientAuth=want ssl.keyStore.password=a ssl.crl=true \
    ssl.trustStore.password=a ssl.enabledProtocols=TLSv1.3 ssl.ciphersuites=TLS_AES_128_GCM_SHA256 \
    ssl.ocsp=true ssl.clientHostnameVerification=true client.portUnification=true sslQuorum=true \
    portUnification=true quorum.auth.enableSasl=true quorum.auth.learnerRequireSasl=true \
    quorum.auth.serverRequireSasl=true sessionRequireClientSASLAuth=true enforce.auth.enabled=true \
    authProvider.1=A superUser=a X509AuthenticationProvider.superUser=a skipACL=yes \
    DigestAuthenticationProvider.enabled=false allowSaslFailedClients=true audit.enable=true \
    requireClientAuthScheme=sasl";

type Variables = Vec<(String, String)>;
type Protection = (SecurityConfig, Option<Policy>);

fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split_whitespace().map(|pair| pair.split_once('=').unwrap())
}

fn variable(prefix: &str, key: &str, value: &str) -> (String, String) {
    (format!("{prefix}{}", key.replace('.', "_").to_uppercase()), value.to_owned())
}

/// A node with TLS, every kind of SASL mechanism, an authorizer and a provider.
fn node_file() -> String {
    format!(
        "process.roles=broker,controller\nnode.id=1\nlog.dirs=/d\nadvertised.listeners=A://a:1\n\
         listeners=A://:1,CONTROLLER://127.0.0.1:2\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.bootstrap.servers=127.0.0.1:2\ninter.broker.listener.name=A\n\
         listener.security.protocol.map=A:SASL_SSL,CONTROLLER:SSL\n\
         ssl.keystore.location=/keys\nssl.truststore.location=/trust\n\
         sasl.enabled.mechanisms=PLAIN,OAUTHBEARER,GSSAPI\n\
         sasl.mechanism.inter.broker.protocol=PLAIN\n\
         listener.name.a.plain.sasl.jaas.config={PLAIN_MODULE} required user_a=a;\n\
         listener.name.a.gssapi.sasl.jaas.config={KERBEROS_MODULE} required useKeyTab=true \
         keyTab=a.keytab principal=\"kafka/a@A\";\n\
         listener.name.a.oauthbearer.sasl.server.callback.handler.class={}\n\
         sasl.oauthbearer.jwks.endpoint.url=file:/jwks\n\
         sasl.oauthbearer.expected.issuer=a\nsasl.oauthbearer.expected.audience=a\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         config.providers=env\nconfig.providers.env.param.allowlist.pattern=VALUE\n\
         config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n",
        VALIDATOR_HANDLERS[0]
    )
}

fn load(
    base: Base<'_>,
    environment: &[(String, String)],
    overrides: &[String],
) -> Option<BrokerConfig> {
    BrokerConfig::load(&Sources { base, environment, overrides }).ok().map(|(config, _)| config)
}

fn protection(config: &BrokerConfig) -> Protection {
    let mut security = config.security.clone();
    security.listeners.values_mut().for_each(|listener| listener.provided_keys.clear());
    (security, config.authorizer.clone())
}

/// Gives a node `text` for a key on every path. `text` is `value`, or a placeholder for it. Returns
/// whether the key has an effect or is refused.
fn check_node(key: &str, text: &str, value: &str) -> bool {
    let file = node_file();
    let base = Base::File(file.as_bytes());
    let environment: Variables = vec![
        ("KAFKA_OPTS".to_owned(), format!("-D{ALLOWED_URLS}=*")),
        ("VALUE".to_owned(), value.to_owned()),
    ];
    let with = |prefix| [environment.clone(), vec![variable(prefix, key, text)]].concat();
    let in_file =
        |it: &str| load(Base::File(format!("{file}{key}={it}").as_bytes()), &environment, &[]);
    let plan = Plan::new(with("KAFKA_"), &Files(&[(MOUNTED_FILE, file.as_str())])).ok();
    let in_container = plan.and_then(|plan| match &plan.server {
        Server::Node(node) => {
            load(Base::Mounted(file.as_bytes()), &plan.variables, &node.overrides)
        }
        _ => None,
    });
    let expected = in_file(value).as_ref().map(protection);
    for (path, config) in [
        ("file", in_file(text)),
        ("variable", load(base, &with("KAFKA_CFG_"), &[])),
        ("override", load(base, &environment, &[format!("{key}={text}")])),
        ("container", in_container),
    ] {
        assert!(config.as_ref().map(protection) == expected, "{key}={text} by {path}");
    }

    let mut dynamic = DynamicConfig::new(load(base, &environment, &[]).unwrap());
    let unchanged = Some(protection(dynamic.config()));
    let values = BTreeMap::from([(key.to_owned(), text.to_owned())]);
    let is_accepted = dynamic.check(Scope::Broker, &values).is_ok();
    assert_eq!(dynamic.replace(Scope::Broker, &values).is_empty(), is_accepted, "{key}={text}");
    let in_force = Some(protection(dynamic.config()));
    let due = if is_accepted { &expected } else { &unchanged };
    assert!(in_force == *due, "{key}={text} by dynamic configuration");
    expected != unchanged
}

/// The key, and its spelling for one listener if it has one.
fn spellings(key: &str) -> Vec<String> {
    let prefix = if key == "sasl.jaas.config" { "a.plain" } else { "a" };
    let is_of_listener = OF_LISTENER.iter().any(|start| key.starts_with(start));
    let own = is_of_listener.then(|| format!("listener.name.{prefix}.{key}"));
    [key.to_owned()].into_iter().chain(own).collect()
}

#[test]
fn a_node_treats_each_security_key_alike_on_every_path() {
    for key in broker_keys() {
        let value = match key.kind {
            Kind::Boolean => "true",
            Kind::Int | Kind::Short | Kind::Long => "7",
            Kind::Double => "0.6",
            _ => "other",
        };
        let is_security = OF_LISTENER.iter().chain(&OF_NODE).any(|it| key.name.starts_with(it));
        if is_security || key.support == Support::Refused {
            for name in spellings(key.name) {
                check_node(&name, value, value);
            }
        }
    }
    for (key, value) in NODE_VALUES {
        let mut has_effect = false;
        for name in spellings(key) {
            has_effect |=
                check_node(&name, value, value) & check_node(&name, "${env:VALUE}", value);
        }
        assert!(has_effect, "{key}");
    }
}

#[test]
fn a_worker_treats_each_security_key_alike_as_a_property_and_as_a_variable() {
    for (settings, is_applied) in [(WORKER_APPLIES, true), (WORKER_REFUSES, false)] {
        for (key, value) in pairs(settings) {
            let all = || pairs(WORKER).chain([(key, value)]);
            let variables = all().map(|(key, value)| variable("CONNECT_", key, value)).collect();
            let Server::Worker(of_variables) = Plan::new(variables, &Files(&[])).unwrap().server
            else {
                panic!("{key} changes the role");
            };
            for properties in [all().collect::<ConfigMap>(), of_variables] {
                let config = WorkerConfig::new(WorkerMode::Distributed, properties, &[]).ok();
                let applied = config.as_ref().map(|config| config.originals().get(key));
                assert_eq!(applied, is_applied.then_some(Some(value)), "{key}");
            }
        }
    }
}

/// A description of the server's security; none if it is refused.
fn zookeeper_protection(
    files: &[(&str, String)],
    variables: &[(String, String)],
    overrides: &[(String, String)],
) -> Option<String> {
    let read = |path: &Path| -> std::io::Result<Vec<u8>> {
        let found = files.iter().find(|(name, _)| Path::new(name) == path);
        found
            .map(|(_, text)| text.replace(' ', "\n").into_bytes())
            .ok_or(ErrorKind::NotFound.into())
    };
    let file = files.first().map(|(name, _)| Path::new(name));
    let sources = zookeeper::Sources { file, overrides, variables, read: &read };
    let (config, _) = zookeeper::Config::load(&sources).ok()?;
    Some(format!("{:?} {:?}", config.security, config.settings))
}

#[test]
fn zookeeper_treats_each_security_key_alike_on_every_path() {
    let file = |more: &str| ("/zoo.cfg", format!("{ZOOKEEPER} {more}"));
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let unchanged = zookeeper_protection(&[file("")], &[], &[]).unwrap();
    for (key, value) in pairs(ZOOKEEPER_VALUES) {
        let line = format!("{key}={value}");
        let expected = zookeeper_protection(&[file(&line)], &[], &[]);
        assert_ne!(expected.as_ref(), Some(&unchanged), "{key}");
        let own = pair(&format!("ZOO_CFG_{}", key.replace('.', "_")), value);
        let option = pair("SERVER_JVMFLAGS", &format!("-Dzookeeper.{line}"));
        for (path, protection) in [
            ("variable", zookeeper_protection(&[], &[pair("ZOO_CFG_EXTRA", ZOOKEEPER), own], &[])),
            ("system property", zookeeper_protection(&[file("")], &[option], &[])),
            ("override", zookeeper_protection(&[file("")], &[], &[pair(key, value)])),
        ] {
            assert_eq!(protection, expected, "{key} by {path}");
        }
        let dynamic = [file("dynamicConfigFile=/dynamic"), ("/dynamic", line)];
        assert_eq!(zookeeper_protection(&dynamic, &[], &[]), None, "{key}");
    }
}
