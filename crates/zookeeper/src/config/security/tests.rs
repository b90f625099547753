//! Security keys from files and variables.

use std::io::ErrorKind;
use std::path::Path;

use security::Secret;
use znode::wire::Id;

use crate::config::{Config, Sources};

const JAAS: &str = "Server {
        org.apache.kafka.common.security.plain.PlainLoginModule required
        username=admin password=hunter1 user_kafka=hunter2 user_super=hunter3; };
    Kerberos { com.sun.security.auth.module.Krb5LoginModule required; };";
const JAAS_OPTION: &str = "KAFKA_OPTS=-Djava.security.auth.login.config=jaas";
const TLS: &str = "secureClientPort=1 ssl.keyStore.location=k ssl.trustStore.location=t";

/// Both arguments are `KEY=VALUE`, separated by spaces. Without `keys` there is no file.
fn load(keys: &str, variables: &str) -> Result<(Config, Vec<String>), String> {
    let read = |path: &Path| match path.to_str().unwrap() {
        "zoo.cfg" => Ok(format!("dataDir=data {keys}").replace(' ', "\n").into_bytes()),
        "jaas" => Ok(JAAS.into()),
        "passwords" => Ok("hunter1;hunter2\n".into()),
        _ => Err(ErrorKind::NotFound.into()),
    };
    let pairs = variables.split(' ').filter_map(|variable| variable.split_once('='));
    let variables = &Vec::from_iter(pairs.map(|(name, value)| (name.into(), value.into())));
    let file = (!keys.is_empty()).then_some(Path::new("zoo.cfg"));
    Config::load(&Sources { file, overrides: &[], variables, read: &read })
        .map_err(|error| error.to_string())
}

#[test]
fn a_secure_port_alone_opens_no_plaintext_port() {
    assert_eq!(load(TLS, "").unwrap().0.client_address, None);
    assert!(load(&format!("{TLS} clientPort=2"), "").unwrap().0.client_address.is_some());
}

#[test]
fn unsupported_misspelled_and_contradictory_keys_are_rejected_by_name() {
    let entries = "ssl.crl=true ssl.ocsp=true ssl.authProvider=own ssl.context.supplier.class=a.B \
        ssl.keyStore.type=BCFKS ssl.clientAuth=required ssl.protocol=TLSv1.1 \
        ssl.enabledProtocols=TLSv1 ssl.ciphersuites=NULL ssl.keyStore.location= \
        ssl.trustStore.location= ssl.keystore.password=a zookeeper.sslQuorum=true sslQuorum=on \
        authProvider.1=a.B ensembleAuthName=a security.auth_to_local=a audit.enable=true \
        admin.forceHttps=true metricsProvider.ssl.keyStore.location=a \
        IPAuthenticationProvider.usexforwardedfor=true DigestAuthenticationProvider.digestAlg=MD2 \
        sessionRequireClientSASLAuth=true quorum.auth.serverRequireSasl=true";
    for entry in entries.split(' ') {
        let error = load(&format!("{TLS} {entry}"), "").map(drop).expect_err(entry);
        assert!(error.contains(&format!(": {}: ", entry.split_once('=').unwrap().0)), "{error}");
    }
    for (keys, expected) in [
        ("enforce.auth.enabled=true", "enforce.auth.schemes"),
        ("enforce.auth.enabled=true enforce.auth.schemes=,", "has no provider"),
        ("sasl.serverconfig=Kerberos", "Krb5LoginModule, which is not supported"),
        ("quorum.auth.enableSasl=true", "QuorumServer is missing"),
    ] {
        let error = load(keys, JAAS_OPTION).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn the_keys_of_common_guides_load_with_one_warning() {
    let keys = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider \
        requireClientAuthScheme=sasl jaasLoginRenew=3600000 zookeeper.sasl.client=true \
        kerberos.removeHostFromPrincipal=true audit.enable=false superUser=a superUser.2=b \
        ssl.quorum.hostnameVerification=false SASLAuthenticationProvider.superPassword=other";
    let (config, warnings) = load(keys, JAAS_OPTION).unwrap();
    assert!(matches!(&warnings[..], [it] if it.contains("sessionRequireClient")), "{warnings:?}");
    let settings = config.settings.authentication;
    assert_eq!(Vec::from_iter(settings.sasl_super_users), ["a", "b"]);
    let users = [("kafka".into(), Secret::new("hunter2")), ("super".into(), Secret::new("other"))];
    assert_eq!(settings.sasl_users, Some(users.into()));
}

#[test]
fn bitnami_users_get_their_passwords_and_own_a_new_tree() {
    let variables = "ZOO_ENABLE_AUTH=yes ZOO_SERVER_USERS=a,b";
    assert!(load("", variables).unwrap_err().contains("ZOO_SERVER_PASSWORDS: "));
    assert!(load("clientPort=1", variables).unwrap().1[0].contains("instead of ZOO_ENABLE_AUTH"));
    let (config, _) =
        load("", &format!("{variables} ZOO_SERVER_PASSWORDS_FILE=passwords")).unwrap();
    let settings = config.settings.authentication;
    assert_eq!(settings.sasl_users.unwrap()["b"].reveal(), "hunter2");
    assert_eq!(settings.initial_acl[1].id, Id::new("sasl", "b"));
}

/// CVE-2026-24308.
#[test]
fn no_configuration_warning_or_error_shows_a_password() {
    let keys = "ssl.keyStore.password ssl.trustStore.password ssl.keystore.password \
        SASLAuthenticationProvider.superPassword DigestAuthenticationProvider.superDigest";
    for key in keys.split(' ') {
        let shown = format!("{:?}", load(&format!("{TLS} {key}=hunter4"), JAAS_OPTION));
        assert!(!shown.contains("hunter"), "{shown}");
    }
}
