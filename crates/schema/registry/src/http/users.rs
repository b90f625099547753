//! The users of basic authentication: from a file of `USER=PASSWORD`, or from the JAAS file and
//! Jetty's password file, as in Confluent's registry.

use std::fs;
use std::path::Path;

use rest::Users;
use security::ConfigMap;
use security::jaas::JaasFile;
use security::java_options::{JAAS_FILE, JavaOptions};

use crate::{RegistryConfig, StartError};

const PASSWORD_FILE: &str = "klamm.rest.password.file";

/// None if authentication is off.
pub(crate) fn load_users(
    config: &RegistryConfig,
    options: &JavaOptions,
) -> Result<Option<Users>, StartError> {
    let method = config.get(&["authentication.method"]).unwrap_or("NONE").to_ascii_uppercase();
    let passwords = match (method.as_str(), config.get(&[PASSWORD_FILE])) {
        ("NONE", None) => return Ok(None),
        ("NONE" | "BASIC", Some(file)) => read_properties(file)?,
        ("BASIC", None) => {
            jetty_users(config, &read_properties(&jaas_password_file(config, options)?)?)?
        }
        _ => {
            return Err(StartError::new(format!(
                "authentication.method must be NONE or BASIC, not {method}"
            )));
        }
    };
    let empty = || StartError::new("the password file has no admitted user, or an empty password");
    Users::new(&passwords).map(Some).ok_or_else(empty)
}

fn jaas_password_file(
    config: &RegistryConfig,
    options: &JavaOptions,
) -> Result<String, StartError> {
    let missing = || {
        StartError::new(format!(
            "authentication.method=BASIC needs {PASSWORD_FILE}, or -D{JAAS_FILE}=FILE in \
             SCHEMA_REGISTRY_OPTS"
        ))
    };
    let text = read(options.jaas_file().ok_or_else(missing)?)?;
    let jaas =
        JaasFile::parse(&String::from_utf8_lossy(&text), options).map_err(StartError::new)?;
    let realm = config.get(&["authentication.realm"]).unwrap_or_default();
    if let [(class, options)] =
        jaas.section(realm).into_iter().flat_map(|it| it.modules()).collect::<Vec<_>>()[..]
        && class.ends_with(".PropertyFileLoginModule")
        && let Some(file) = options.get("file")
    {
        return Ok(file.reveal().clone());
    }
    Err(StartError::new(format!(
        "the JAAS section `{realm}` of authentication.realm must have one \
         PropertyFileLoginModule, with a file"
    )))
}

/// The users of lines `USER: PASSWORD,ROLE,...` that have one of `authentication.roles`.
fn jetty_users(config: &RegistryConfig, lines: &ConfigMap) -> Result<ConfigMap, StartError> {
    let admitted = config.list("authentication.roles");
    let mut passwords = ConfigMap::default();
    for (user, line) in lines.iter() {
        let mut fields = line.split(',').map(str::trim);
        let password = fields.next().unwrap_or_default();
        let has_role = fields
            .any(|role| admitted.is_empty() || admitted.contains(&"*") || admitted.contains(&role));
        if !has_role && !admitted.contains(&"**") {
            continue;
        }
        if ["MD5:", "CRYPT:", "OBF:"].iter().any(|prefix| password.starts_with(prefix)) {
            return Err(StartError::new(format!(
                "the password of {user} must be plain text, not MD5, CRYPT or OBF"
            )));
        }
        passwords.set(user, password);
    }
    Ok(passwords)
}

fn read_properties(path: &str) -> Result<ConfigMap, StartError> {
    let properties = java::properties::parse_config(&read(path.as_ref())?);
    Ok(properties
        .map_err(|error| StartError::new(format!("read {path}: {error}")))?
        .into_iter()
        .collect())
}

fn read(path: &Path) -> Result<Vec<u8>, StartError> {
    let invalid = |cause: &dyn std::fmt::Display| {
        StartError::new(format!("read {}: {cause}", path.display()))
    };
    let bytes = fs::read(path).map_err(|error| invalid(&error))?;
    Ok(java::text_file::to_utf8(&bytes).map_err(|error| invalid(&error))?.into_owned())
}
