//! TLS and SASL settings: which one a listener gets, and which ones prevent the start.

use std::fs;
use std::path::Path;

use ::security::Secret;
use ::security::jaas::{KERBEROS_MODULE, OAUTH_MODULE, PLAIN_MODULE, SCRAM_MODULE};
use ::security::java_options::ALLOWED_URLS;
use ::security::sasl::Mechanism;
use ::security::sasl::oauth::VALIDATOR_HANDLERS;
use ::security::tls::{ClientAuth, StoreSource};
use tempfile::{NamedTempFile, TempPath};

use super::loading::load_over;
use super::*;
use crate::SecuredListener;

/// A node whose listener for clients and brokers, `CLIENT-1`, has this protocol.
fn secured(protocol: &str, lines: &str) -> String {
    format!(
        "listeners=CLIENT-1://:1,CONTROLLER://127.0.0.1:2\ninter.broker.listener.name=CLIENT-1\n\
         listener.security.protocol.map=CLIENT-1:{protocol},CONTROLLER:PLAINTEXT\n{lines}\n"
    )
}

pub(super) fn with_tls(lines: &str) -> String {
    secured("SSL", &format!("ssl.keystore.location=/store\n{lines}"))
}

pub(super) fn with_plain(lines: &str) -> String {
    let plain = format!(
        "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
         listener.name.client-1.plain.sasl.jaas.config={PLAIN_MODULE} required username=node \
         password=hunter2 user_node=hunter2;\n{lines}"
    );
    secured("SASL_PLAINTEXT", &plain)
}

fn listener(lines: &str) -> SecuredListener {
    config(lines).security.listeners["CLIENT-1"].clone()
}

fn check_warned(lines: &str, expected: &str) {
    let warnings = warnings(lines);
    assert!(matches!(&warnings[..], [only] if only.contains(expected)), "{lines}: {warnings:?}");
}

/// Writes a file for one test, and returns its path.
fn write_file(content: &str) -> TempPath {
    let path = NamedTempFile::new().unwrap().into_temp_path();
    fs::write(&path, content).unwrap();
    path
}

#[test]
fn the_most_specific_setting_wins_key_by_key() {
    let lines = with_tls(
        "ssl.keystore.password=hunter2\nlistener.name.client-1.ssl.keystore.location=/own\n\
         ssl.client.auth=required\nssl.truststore.location=/trust",
    );
    assert_eq!(warnings(&lines), [""; 0]);
    let tls = listener(&lines).tls.unwrap();
    let password = Some(Secret::new("hunter2"));
    assert_eq!(tls.config.key_store, Some(StoreSource::File { path: "/own".into(), password }));
    assert_eq!(tls.client_auth, ClientAuth::Required);

    let lines = with_plain(
        "listener.name.client-1.sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN\n\
         connections.max.reauth.ms=5\nlistener.name.client-1.plain.connections.max.reauth.ms=7",
    );
    assert_eq!(warnings(&lines), [""; 0]);
    assert!(!format!("{:?}", config(&lines)).contains("hunter2"));
    let SecuredListener { sasl, login, .. } = listener(&lines);
    let mechanisms = sasl.unwrap().mechanisms;
    let lifetimes = mechanisms.iter().map(|it| it.session_lifetime_ms.unwrap().get());
    assert_eq!(lifetimes.collect::<Vec<_>>(), [5, 7]);
    let login = login.unwrap();
    assert_eq!((login.mechanism(), login.user()), (Mechanism::Plain, Some("node")));
}

#[test]
fn gssapi_is_the_default_and_takes_the_listeners_rules() {
    let lines = format!(
        "listener.name.client-1.gssapi.sasl.jaas.config={KERBEROS_MODULE} required useKeyTab=true \
         keyTab=node.keytab principal=\"kafka/host@HOME\";\nsasl.kerberos.service.name=kafka\n\
         listener.name.client-1.sasl.kerberos.principal.to.local.rules=RULE:[1:$1]/U,DEFAULT"
    );
    let lines = secured("SASL_PLAINTEXT", &lines);
    assert_eq!(warnings(&lines), [""; 0]);
    let SecuredListener { kerberos, login, .. } = listener(&lines);
    let kerberos = kerberos.unwrap();
    assert_eq!(kerberos.keytab.path, Path::new("node.keytab"));
    assert_eq!(kerberos.rules.short_name("alice@AWAY", "HOME").as_deref(), Ok("ALICE"));
    assert_eq!(login.unwrap().mechanism(), Mechanism::Gssapi);
    let without_service = load(&lines.replace("name=kafka", "name=")).unwrap_err();
    assert!(without_service.to_string().contains("no serviceName"), "{without_service}");
}

#[test]
fn a_broker_gets_the_settings_of_the_controllers_listener_without_serving_it() {
    let lines = "process.roles=broker\nlisteners=PLAINTEXT://:1\n\
                 listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL";
    let listener = config(lines).security.listeners["CONTROLLER"].clone();
    assert!(listener.is_outgoing && !listener.is_served && listener.tls.is_some());
}

#[test]
fn sasl_ssl_asks_for_certificates_only_with_the_listeners_prefix() {
    let lines = |key: &str| {
        let tls = format!("ssl.keystore.location=/a\nssl.truststore.location=/b\n{key}=required");
        with_plain(&tls).replace("SASL_PLAINTEXT", "SASL_SSL")
    };
    assert_eq!(listener(&lines("ssl.client.auth")).tls.unwrap().client_auth, ClientAuth::None);
    check_warned(&lines("ssl.client.auth"), "only with the prefix listener.name.client-1.");
    let own = lines("listener.name.client-1.ssl.client.auth");
    assert_eq!(listener(&own).tls.unwrap().client_auth, ClientAuth::Required);
}

#[test]
fn settings_that_are_missing_or_not_implemented_prevent_the_start_by_name() {
    let own_jaas = "listener.name.client-1.plain.sasl.jaas.config";
    for (lines, expected) in [
        (secured("SSL", ""), "listener CLIENT-1: ssl.keystore.location: a listener with TLS"),
        (secured("SASL_PLAINTEXT", ""), "GSSAPI, the default mechanism, needs"),
        (with_plain("sasl.enabled.mechanisms=PLAIN,NTLM"), "NTLM is not supported"),
        (with_tls("ssl.engine.factory.class=a.Factory"), "a.Factory is not supported"),
        (with_tls("ssl.trustmanager.algorithm=Spiffe"), "Spiffe is not supported"),
        (with_tls("ssl.keystore.type=PKCS11"), "PKCS11 is not supported"),
        (with_tls("ssl.enabled.protocols=TLSv1,TLSv1.1"), "none of TLSv1,TLSv1.1 is supported"),
        (with_tls("ssl.principal.mapping.rules=RULE:a"), "expected DEFAULT or RULE"),
        (with_tls("ssl.keystore.key=hunter2"), "together with ssl.keystore.certificate.chain"),
        (with_plain("sasl.enabled.mechanisms=PLAIN,OAUTHBEARER"), "accept unsigned tokens"),
        (with_plain("sasl.enabled.mechanisms="), "no SASL mechanism is enabled"),
        (with_plain("sasl.enabled.mechanisms=SCRAM-SHA-256"), "PLAIN must be included in"),
        (with_plain(&format!("{own_jaas}=")), &format!("set {own_jaas}, or name a file")),
        (with_plain(&format!("{own_jaas}=a.LdapLoginModule required;")), "a.LdapLoginModule"),
        (with_plain(&format!("{own_jaas}=M required password=hunter2")), "a semicolon"),
        (
            with_plain("listener.name.client-1.plain.sasl.server.callback.handler.class=a.Ldap"),
            "the Java class a.Ldap is not supported",
        ),
    ] {
        let error = load(&lines).unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{lines}: {error}");
    }
}

#[test]
fn several_controllers_cannot_log_in_to_each_other_with_scram() {
    let lines = format!(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=SCRAM-SHA-256\nsasl.mechanism.controller.protocol=SCRAM-SHA-256\n\
         listener.name.controller.scram-sha-256.sasl.jaas.config={SCRAM_MODULE} required \
         username=a password=b;\n"
    );
    assert_eq!(warnings(&lines), [""; 0]);
    let several = format!("{lines}controller.quorum.bootstrap.servers=a:1,b:1");
    check_refused(&several, "controllers cannot use SCRAM with each other");
}

#[test]
fn settings_that_do_less_than_they_seem_to_get_a_warning() {
    let own_jaas = "listener.name.client-1.plain.sasl.jaas.config";
    let module =
        |options: &str| with_plain(&format!("{own_jaas}={PLAIN_MODULE} required {options};"));
    for (lines, expected) in [
        (with_tls("ssl.enabled.protocols=TLSv1.1,TLSv1.2"), "suites: TLSv1.1"),
        (with_tls("ssl.client.auth=required"), "every public CA"),
        (with_tls("listener.name.client.1.ssl.client.auth=required"), "no listener named client"),
        (with_tls("listeners=CLIENT-1://:1,CONTROLLER://:2"), "CONTROLLER is PLAINTEXT"),
        (with_plain("sasl.jaas.config=M required;"), "it needs the prefix"),
        (module("username=a password=b"), "PLAIN admits nobody"),
        (module("user_a=b"), "cannot log in to other nodes"),
    ] {
        check_warned(&lines, expected);
    }
}

#[test]
fn the_jaas_file_is_read_by_listener_then_by_its_common_section() {
    let section = |name: &str, user: &str| {
        format!("{name} {{ {PLAIN_MODULE} required username={user} password=b user_{user}=b; }};\n")
    };
    let lines = secured(
        "SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN",
    );
    let load = |lines: &str, path: &Path| {
        let options = format!("-Xmx1g -Djava.security.auth.login.config={}", path.display());
        load_over(Base::File(format!("{BASE}{lines}").as_bytes()), &[("KAFKA_OPTS", &options)], &[])
    };
    let user = |content: String| {
        let path = write_file(&content);
        let loaded = load(&lines, &path);
        loaded.unwrap().0.security.listeners["CLIENT-1"]
            .login
            .as_ref()
            .unwrap()
            .user()
            .unwrap()
            .to_owned()
    };
    let common = section("KafkaServer", "common");
    assert_eq!(user(common.clone() + &section("other.KafkaServer", "other")), "common");
    assert_eq!(user(common + &section("client-1.KafkaServer", "own")), "own");
    let missing = Path::new("/no/such/jaas.conf");
    assert!(load(&lines, missing).unwrap_err().to_string().contains("read /no/such/jaas.conf"));
    assert!(load("", missing).is_ok());
}

#[test]
fn the_variables_of_the_images_name_stores_and_password_files() {
    let password = write_file("hunter2\n");
    let load = |credentials: &str| {
        let environment = [
            ("KAFKA_ADVERTISED_LISTENERS", "SSL://kafka:9093"),
            ("KAFKA_SECURITY_INTER_BROKER_PROTOCOL", "SSL"),
            ("KAFKA_SSL_KEYSTORE_FILENAME", "kafka.jks"),
            ("KAFKA_SSL_KEYSTORE_CREDENTIALS", credentials),
        ];
        load_over(Base::Standalone(Path::new("/data")), &environment, &[])
    };
    let loaded = load(password.to_str().unwrap());
    let (config, warnings) = loaded.unwrap();
    assert!(warnings.iter().all(ConfigWarning::is_notice), "{warnings:?}");
    let (path, password) = ("/etc/kafka/secrets/kafka.jks".into(), Some(Secret::new("hunter2")));
    let tls = config.security.listeners["SSL"].tls.as_ref().unwrap();
    assert_eq!(tls.config.key_store, Some(StoreSource::File { path, password }));
    let error = load("no-such-file").unwrap_err().to_string();
    assert!(error.contains("CREDENTIALS: read /etc/kafka/secrets/no-such-file"), "{error}");
}

#[test]
fn an_ignored_variable_that_demands_client_certificates_prevents_the_start() {
    let file = format!("{BASE}{}", with_tls(""));
    let variable = "KAFKA_SSL_CLIENT_AUTH";
    let error = load_over(Base::File(file.as_bytes()), &[(variable, "required")], &[]).unwrap_err();
    assert_eq!(error, ConfigError::SecurityIgnored { variable: variable.to_owned() });
}

#[test]
fn system_properties_name_the_default_trust_store_and_cannot_ask_for_revocation_checks() {
    let trust_store = |lines: &str, options: &str| {
        let file = format!("{BASE}{}", with_tls(lines));
        let (config, _) = load_over(Base::File(file.as_bytes()), &[("KAFKA_OPTS", options)], &[])?;
        let tls = config.security.listeners["CLIENT-1"].tls.clone().unwrap();
        Ok::<_, ConfigError>(tls.config.trust_store.unwrap())
    };
    let options = "-Djavax.net.ssl.trustStore=/java -Djavax.net.ssl.trustStorePassword=a";
    let of_java = StoreSource::File { path: "/java".into(), password: Some(Secret::new("a")) };
    assert_eq!(trust_store("", options), Ok(of_java));
    let own = trust_store("ssl.truststore.location=/own", options).unwrap();
    assert_eq!(own.path(), Some(Path::new("/own")));
    let error = trust_store("", "-Dcom.sun.net.ssl.checkRevocation=true").unwrap_err();
    assert!(error.to_string().contains("revocation is not implemented"), "{error}");
}

#[test]
fn a_pem_value_without_line_continuations_is_rejected_without_showing_it() {
    for separator in ["", "\n"] {
        let pem = "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----";
        let error = load(&format!("ssl.keystore.key={separator}{pem}")).unwrap_err().to_string();
        assert!(error.contains("backslash") && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn a_variable_with_one_underscore_in_the_name_of_a_listener_gets_a_hint() {
    let lines = with_tls("listener.name.client.1.ssl.client.auth=required");
    check_warned(&lines.replace("CLIENT-1", "CLIENT_1"), "as __");
}

/// Loads a node that validates tokens and logs in with one, where two URLs are allowed.
fn load_with_oauth(lines: &str) -> Result<(SecuredListener, Vec<String>), String> {
    let oauth = format!(
        "sasl.enabled.mechanisms=OAUTHBEARER\nsasl.mechanism.inter.broker.protocol=OAUTHBEARER\n\
         {{own}}sasl.jaas.config={OAUTH_MODULE} required clientId=node clientSecret=hunter2;\n\
         {{own}}sasl.server.callback.handler.class={}\n\
         sasl.oauthbearer.jwks.endpoint.url=file:/keys\nsasl.oauthbearer.expected.issuer=idp\n\
         sasl.oauthbearer.token.endpoint.url=https://idp/token\n\
         sasl.oauthbearer.expected.audience=a, b\n{lines}",
        VALIDATOR_HANDLERS[0]
    );
    let oauth = oauth.replace("{own}", "listener.name.client-1.oauthbearer.");
    let options = format!("-D{ALLOWED_URLS}=file:/keys,https://idp/token");
    let file = format!("{BASE}{}", secured("SASL_PLAINTEXT", &oauth));
    let base = Base::File(file.as_bytes());
    let loaded = load_over(base, &[("KAFKA_OPTS", &options)], &[]);
    let (config, warnings) = loaded.map_err(|error| error.to_string())?;
    // Formatting its directories needs no allowed URLs.
    BrokerConfig::load_offline(&Sources { base, environment: &[], overrides: &[] }).unwrap();
    let warnings = warnings.iter().map(ToString::to_string).collect();
    Ok((config.security.listeners["CLIENT-1"].clone(), warnings))
}

#[test]
fn oauth_keys_apply_to_the_node_a_listener_or_its_mechanism() {
    let (listener, warnings) = load_with_oauth(
        "listener.name.client-1.sasl.oauthbearer.sub.claim.name=email\n\
         sasl.oauthbearer.clock.skew.seconds=1\n{own}sasl.oauthbearer.clock.skew.seconds=2",
    )
    .unwrap();
    assert_eq!(warnings, [""; 0]);
    assert!(!format!("{listener:?}").contains("hunter2"));
    let rules = listener.oauth.unwrap().rules;
    assert_eq!((rules.subject_claim.as_str(), rules.clock_skew_seconds), ("email", 2));
    assert_eq!(rules.audiences, ["a", "b"]);
    let waived = "sasl.oauthbearer.expected.issuer=\nsasl.oauthbearer.allow.unverified.issuer=true";
    assert!(load_with_oauth(waived).unwrap().1[0].contains("tokens of any issuer"));
}

#[test]
fn oauth_settings_that_verify_less_or_are_not_allowed_prevent_the_start() {
    let handler = "sasl.server.callback.handler.class";
    let strimzi = "io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler";
    let unverified = "org.apache.kafka.common.security.oauthbearer.ClientJwtValidator";
    for (lines, expected) in [
        (&*format!("{{own}}{handler}=\n{handler}={}", VALIDATOR_HANDLERS[0]), "accept unsigned"),
        (&format!("{{own}}{handler}={strimzi}"), "with sasl.oauthbearer.jwks.endpoint.url"),
        (&format!("sasl.oauthbearer.jwt.validator.class={unverified}"), "verify signatures"),
        ("sasl.oauthbearer.jwks.endpoint.url=", "needs it to verify"),
        ("sasl.oauthbearer.jwks.endpoint.url=file:/other", "file:/other is not allowed"),
        ("sasl.oauthbearer.token.endpoint.url=", "unsigned tokens are not supported"),
        ("sasl.oauthbearer.expected.issuer=", "allow.unverified.issuer is true"),
        ("sasl.oauthbearer.expected.audience=", "allow.unverified.audience is true"),
    ] {
        let error = load_with_oauth(lines).unwrap_err();
        assert!(error.contains(expected), "{lines}: {error}");
    }
}
