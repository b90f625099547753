//! The users of basic authentication, from a properties file of users and passwords.
//!
//! Invariants:
//! - An extension or login module that is not implemented prevents the start.
//! - Unlike in Kafka, an empty password file prevents the start instead of admitting everyone.

use std::path::Path;

use connect_api::{Error, Result};
use connect_tasks::WorkerConfig;
use java::text_file::decode_lossy;
use rest::Users;
use security::jaas::JaasFile;
use security::java_options::{JAAS_FILE, JavaOptions};

use crate::properties_file::{read_file, read_properties};

pub(super) const PASSWORD_FILE: &str = "klamm.rest.password.file";
const PACKAGE: &str = "org.apache.kafka.connect.rest.basic.auth.extension.";
const EXTENSION: &str = "BasicAuthSecurityRestExtension";
const LOGIN_MODULE: &str = "PropertyFileLoginModule";

/// Whether basic authentication is on.
pub(crate) fn requires_password(config: &WorkerConfig) -> bool {
    config.optional_string(PASSWORD_FILE).is_some()
        || !config.list("rest.extension.classes").is_empty()
}

/// The configured users, or `None` if authentication is off.
pub(super) fn load_users(config: &WorkerConfig, options: &JavaOptions) -> Result<Option<Users>> {
    let extensions = config.list("rest.extension.classes");
    let is_unknown = |class: &&String| class.trim_start_matches(PACKAGE) != EXTENSION;
    if let Some(class) = extensions.iter().find(is_unknown) {
        return Err(Error::config(format!(
            "rest.extension.classes: the Java class {class} is not supported; only \
             {PACKAGE}{EXTENSION} is built in. Remove the class, and protect the API with \
             {PASSWORD_FILE} or a proxy"
        )));
    }
    let file = match config.optional_string(PASSWORD_FILE) {
        Some(file) => file.to_owned(),
        None if !requires_password(config) => return Ok(None),
        None => jaas_password_file(options)?,
    };
    let users = Users::new(&read_properties(Path::new(&file))?).map(Some);
    users.ok_or_else(|| Error::config(format!("read {file}: expected lines of USER=PASSWORD")))
}

fn jaas_password_file(options: &JavaOptions) -> Result<String> {
    let path = options.jaas_file().ok_or_else(|| {
        Error::config(format!(
            "{EXTENSION} needs {PASSWORD_FILE}, or -D{JAAS_FILE}=FILE in KAFKA_OPTS"
        ))
    })?;
    read_file(path, |bytes| {
        let text = decode_lossy(bytes).map_err(|error| Error::config(error.to_string()))?;
        let jaas = JaasFile::parse(&text, options);
        file_option(&jaas.map_err(|error| Error::config(error.to_string()))?)
    })
}

fn file_option(jaas: &JaasFile) -> Result<String> {
    let section = jaas.section("KafkaConnect").into_iter();
    if let [(class, options)] = section.flat_map(|it| it.modules()).collect::<Vec<_>>()[..]
        && class.strip_prefix(PACKAGE) == Some(LOGIN_MODULE)
        && let Some(file) = options.get("file")
    {
        return Ok(file.reveal().clone());
    }
    Err(Error::config(format!(
        "the section KafkaConnect must have exactly one login module, {PACKAGE}{LOGIN_MODULE}, \
         with the option file"
    )))
}
