//! Reads the TLS and SASL settings from the properties, and from the files that they name.
//!
//! Invariant: a connection is never less secure than configured. If an unsupported property would
//! change what is trusted or who is authenticated, an error therefore names that property.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;

use java::text_file::decode_lossy;
use net::BoxFuture;
use net::connector::{ClientSecurity, Identity};
use net::oauth::Files;
use net::tls::TlsConnector;
use security::jaas::{JaasFile, LoginContext};
use security::java_options::{JAAS_FILE, JavaOptions};
use security::sasl::kerberos::SERVICE_NAME;
use security::sasl::{LoginConfig, Mechanism, reject_java_classes};
use security::tls::TlsConfig;
use security::{SecurityProtocol, SettingError};

use crate::error::{Error, ErrorKind, Result};
use crate::properties::{Properties, PropertyError, invalid};

/// Properties that select among Java's implementations or tune its logins. They are accepted with
/// any value.
const WITHOUT_EFFECT: [&str; 12] = [
    "sasl.kerberos.kinit.cmd",
    "sasl.kerberos.min.time.before.relogin",
    "sasl.kerberos.ticket.renew.jitter",
    "sasl.kerberos.ticket.renew.window.factor",
    "sasl.login.refresh.window.jitter",
    "sasl.oauthbearer.scope.claim.name",
    "sasl.oauthbearer.sub.claim.name",
    "security.providers",
    "ssl.keymanager.algorithm",
    "ssl.provider",
    "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
];
/// Properties that are only read for a store in a file or for one mechanism, and are no mistake
/// otherwise.
const CONDITIONAL: [&str; 4] = [
    SERVICE_NAME,
    "sasl.login.refresh.window.factor",
    "ssl.keystore.password",
    "ssl.truststore.password",
];

const JAAS_CONFIG: &str = "sasl.jaas.config";
/// The section of a JAAS file for clients.
const JAAS_SECTION: &str = "KafkaClient";
const FILE_BYTES_MAX: u64 = 16 << 20;

/// The file system.
#[derive(Debug)]
struct SystemFiles;

impl Files for SystemFiles {
    fn read<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        let path = path.to_owned();
        Box::pin(async { tokio::task::spawn_blocking(move || read_file(&path)).await? })
    }
}

pub(super) fn read(properties: &Properties, java_options: &JavaOptions) -> Result<ClientSecurity> {
    for name in WITHOUT_EFFECT.into_iter().chain(CONDITIONAL) {
        properties.get(name);
    }
    reject_java_classes(|name| properties.get(name)).map_err(PropertyError::from)?;
    let name = "security.protocol";
    let value = properties.get(name).unwrap_or("PLAINTEXT");
    let protocol = SecurityProtocol::from_name(value.trim());
    let choices = "it is one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL";
    let protocol = protocol.ok_or_else(|| invalid(name, value, choices))?;
    let credentials = protocol.uses_sasl().then(|| credentials(properties, java_options));
    Ok(ClientSecurity {
        credentials: credentials.transpose().map_err(PropertyError::from)?,
        tls: protocol.uses_tls().then(|| tls(properties, java_options)).transpose()?,
    })
}

fn tls(properties: &Properties, java_options: &JavaOptions) -> Result<TlsConnector> {
    let lookup = |name| properties.get(name).filter(|_| !WITHOUT_EFFECT.contains(&name));
    let config = TlsConfig::read(lookup).and_then(|it| it.with_java_options(java_options));
    let config = config.map_err(PropertyError::from)?;
    let connector = TlsConnector::reloading(&config, read_file);
    connector.map_err(|error| Error::new(ErrorKind::Config, error.to_string()))
}

fn credentials(
    properties: &Properties,
    java_options: &JavaOptions,
) -> Result<Identity, SettingError> {
    let key = "sasl.mechanism";
    let mechanism = Mechanism::of_setting(key, properties.get(key).unwrap_or("GSSAPI").trim())?;
    let inline = properties.get(JAAS_CONFIG).filter(|text| !text.trim().is_empty());
    let context = match (inline, java_options.jaas_file()) {
        (Some(text), _) => LoginContext::parse(text)
            .map_err(|cause| SettingError::new(JAAS_CONFIG, cause.to_string()))?,
        (None, Some(path)) => client_section(path, java_options).map_err(|cause| {
            SettingError::new(JAAS_FILE, format!("read {}: {cause}", path.display()))
        })?,
        (None, None) => {
            let name = mechanism.name();
            let reason = format!("{name} needs it, and KAFKA_OPTS names no JAAS file");
            return Err(SettingError::new(JAAS_CONFIG, reason));
        }
    };
    let login = LoginConfig::read(mechanism, |name| properties.get(name), &context, java_options)?;
    Ok(Identity::new(login, Arc::new(SystemFiles)))
}

fn client_section(path: &Path, java_options: &JavaOptions) -> io::Result<LoginContext> {
    let bytes = read_file(path)?;
    let text = decode_lossy(&bytes).map_err(io::Error::other)?;
    let file = JaasFile::parse(&text, java_options);
    let section = file.map_err(io::Error::other)?.section(JAAS_SECTION).cloned();
    section.ok_or_else(|| io::Error::other(format!("it has no section {JAAS_SECTION}")))
}

fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if File::open(path)?.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > FILE_BYTES_MAX {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use security::jaas::{OAUTH_MODULE, PLAIN_MODULE};

    use super::*;

    const SASL: (&str, &str) = ("security.protocol", "sasl_plaintext");
    const PLAIN: (&str, &str) = ("sasl.mechanism", "PLAIN");
    const TLS: (&str, &str) = ("security.protocol", "SSL");

    fn security(pairs: &[(&str, &str)], java_options: &str) -> Result<ClientSecurity> {
        read(&pairs.iter().copied().collect(), &JavaOptions::parse(java_options))
    }

    #[test]
    fn what_is_not_implemented_is_rejected_by_name() {
        let custom = (JAAS_CONFIG, "org.example.Login required username=a password=hush;");
        let unsigned = format!("{OAUTH_MODULE} required unsecuredLoginStringClaim_sub=a;");
        let cases: [(&[_], _); 9] = [
            (&[SASL, ("sasl.mechanism", "NTLM")], "NTLM"),
            (&[SASL, ("sasl.mechanism", "OAUTHBEARER"), (JAAS_CONFIG, &unsigned)], "unsigned"),
            (&[SASL, PLAIN], JAAS_CONFIG),
            (&[SASL, PLAIN, custom], "org.example.Login"),
            (&[SASL, PLAIN, (JAAS_CONFIG, "x required password=hush")], JAAS_CONFIG),
            (&[("sasl.login.class", "org.example.Login")], "org.example.Login"),
            (&[("security.protocol", "OPEN")], "OPEN"),
            (&[TLS, ("ssl.engine.factory.class", "org.example.Ssl")], "org.example.Ssl"),
            (&[TLS, ("ssl.truststore.location", "missing.jks")], "trust store missing.jks"),
        ];
        for (pairs, named) in cases {
            let error = security(pairs, "").unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Config);
            assert!(error.message().contains(named), "{error}");
            assert!(!format!("{error:?}").contains("hush"));
        }
    }

    #[test]
    fn the_jaas_file_is_used_unless_the_login_is_inline() {
        let path = tempfile::NamedTempFile::new().unwrap().into_temp_path();
        let login = |user| format!("{PLAIN_MODULE} required username={user} password=hush;");
        let options = format!("-D{JAAS_FILE}={}", path.display());
        let user = |pairs: &[_]| match security(pairs, &options)?.credentials {
            Some(Identity::Password(credentials)) => Ok::<_, Error>(credentials.user),
            other => panic!("{other:?}"),
        };

        std::fs::write(&path, format!("KafkaServer {{ {} }};", login("node"))).unwrap();
        let without_section = user(&[SASL, PLAIN]);
        // In UTF-16, as PowerShell writes it.
        let text = format!("\u{feff}KafkaClient {{ {} }};", login("alice"));
        let bytes: Vec<_> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        std::fs::write(&path, bytes).unwrap();
        let of_file = user(&[SASL, PLAIN]);
        let bob = login("bob");
        let inline = user(&[SASL, PLAIN, (JAAS_CONFIG, &bob)]);

        assert!(without_section.unwrap_err().message().ends_with("no section KafkaClient"));
        assert_eq!((of_file.unwrap().as_str(), inline.unwrap().as_str()), ("alice", "bob"));
    }
}
