//! The users and logins for DIGEST-MD5 in a JAAS file, and the keytab for Kerberos.
//!
//! Invariant: a section that is used has only login modules that merely hold passwords, or
//! one `Krb5LoginModule`.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use java::text_file::decode_lossy;
use protocol::Collect;
use security::Secret;
use security::jaas::{JaasFile, KERBEROS_MODULE, LoginContext, PLAIN_MODULE, SCRAM_MODULE};
use security::java_options::{JAAS_FILE, JavaOptions};
use security::sasl::kerberos::{KerberosLogin, Keytab};
use znode::digest_md5::{Login, Users};

use super::bitnami;
use crate::config::error::ConfigError;
use crate::config::sources::Sources;

/// ZooKeeper reads only the options, and many guides use Kafka's modules.
const MODULES: [&str; 3] =
    ["org.apache.zookeeper.server.auth.DigestLoginModule", PLAIN_MODULE, SCRAM_MODULE];

#[derive(Default)]
pub(super) struct Jaas {
    file: JaasFile,
    has_file: bool,
    /// The sections that the file lacks, from variables.
    generated: bitnami::Sections,
}

/// The credentials of a client.
#[derive(Debug)]
pub enum ClientLogin {
    DigestMd5(Login),
    Kerberos(KerberosLogin),
}

/// The SASL login of a client with these system properties, if it has one.
///
/// # Errors
/// When the JAAS file cannot be read, or its section has no credentials.
pub fn client_login(options: &JavaOptions) -> Result<Option<ClientLogin>, ConfigError> {
    if options.get("zookeeper.sasl.client").is_some_and(|it| !it.eq_ignore_ascii_case("true")) {
        return Ok(None);
    }
    let jaas = Jaas::read(options, &|path| fs::read(path))?;
    let default = jaas.has_section("Client").then_some("Client");
    let Some(section) = options.get("zookeeper.sasl.clientconfig").or(default) else {
        return Ok(None);
    };
    let Some(context) = jaas.kerberos_section(section)? else {
        return Ok(Some(ClientLogin::DigestMd5(jaas.login(section)?)));
    };
    options.check_kerberos()?;
    let service = options.get("zookeeper.sasl.client.username").unwrap_or("zookeeper");
    let login = KerberosLogin::read(&|_| Some(service), context);
    let login =
        login.map_err(|error| invalid(section, &format!("is invalid: {}", error.reason)))?;
    Ok(Some(ClientLogin::Kerberos(login)))
}

impl Jaas {
    pub(super) fn of_server(sources: &Sources<'_>) -> Result<Self, ConfigError> {
        let jaas = Self::read(&sources.java_options(), sources.read)?;
        Ok(Self { generated: bitnami::sections(sources, &jaas.file)?, ..jaas })
    }

    fn read(
        options: &JavaOptions,
        read: &dyn Fn(&Path) -> io::Result<Vec<u8>>,
    ) -> Result<Self, ConfigError> {
        let Some(path) = options.jaas_file() else { return Ok(Self::default()) };
        let bytes = read(path).map_err(|error| ConfigError::file(path, error))?;
        let text = decode_lossy(&bytes).map_err(|error| ConfigError::file(path, error))?;
        let file = JaasFile::parse(&text, options);
        let file = file.map_err(|error| ConfigError::file(path, error))?;
        Ok(Self { file, has_file: true, ..Self::default() })
    }

    pub(super) fn has_section(&self, name: &str) -> bool {
        self.generated.contains_key(name) || self.file.section(name).is_some()
    }

    /// `None` unless the section has a `Krb5LoginModule`.
    pub(super) fn keytab(&self, section: &str) -> Result<Option<Keytab>, ConfigError> {
        let fault = |_| invalid(section, "needs useKeyTab=true, keyTab and principal");
        self.kerberos_section(section)?.map(|it| Keytab::of_server(it).map_err(fault)).transpose()
    }

    fn kerberos_section(&self, section: &str) -> Result<Option<&LoginContext>, ConfigError> {
        let is_kerberos = |it: &&LoginContext| it.modules().any(|it| it.0 == KERBEROS_MODULE);
        let Some(context) = self.file.section(section).filter(is_kerberos) else { return Ok(None) };
        if context.modules().count() > 1 {
            return Err(invalid(
                section,
                "has Krb5LoginModule, so its other modules have no effect",
            ));
        }
        Ok(Some(context))
    }

    /// The options `user_NAME`.
    pub(super) fn users(&self, section: &str) -> Result<Users, ConfigError> {
        let user = |(key, value): (String, _)| Some((key.strip_prefix("user_")?.to_owned(), value));
        Ok(self.options(section)?.into_iter().filter_map(user).collect_map())
    }

    pub(super) fn login(&self, section: &str) -> Result<Login, ConfigError> {
        let mut options = self.options(section)?;
        match (options.remove("username"), options.remove("password")) {
            (Some(user), Some(password)) => Ok(Login { user: user.reveal().clone(), password }),
            _ => Err(invalid(section, "needs a username and a password")),
        }
    }

    /// The options of all modules. The last module that has an option wins.
    fn options(&self, section: &str) -> Result<BTreeMap<String, Secret>, ConfigError> {
        if let Some(options) = self.generated.get(section) {
            return Ok(options.clone());
        }
        if !self.has_file {
            let fault = "is missing; set this property with -D in SERVER_JVMFLAGS or JVMFLAGS";
            return Err(invalid(section, fault));
        }
        let context = self.file.section(section).ok_or_else(|| invalid(section, "is missing"))?;
        if let Some((class, _)) = context.modules().find(|(class, _)| !MODULES.contains(class)) {
            let fault = format!("has {class}, which is not supported; use {}", MODULES[0]);
            return Err(invalid(section, &fault));
        }
        Ok(context.modules().flat_map(|(_, options)| options.clone()).collect_map())
    }
}

fn invalid(section: &str, fault: &str) -> ConfigError {
    ConfigError::key(JAAS_FILE, format!("the JAAS section {section} {fault}"))
}
