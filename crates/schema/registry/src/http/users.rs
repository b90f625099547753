//! The users of basic authentication: from a file of `USER=PASSWORD`, or from the JAAS file and
//! Jetty's password file, as in Confluent's registry.
//!
//! Invariant: a file that has become empty or invalid keeps the previous users, because a registry
//! without users would be open to everyone.

use std::fs;
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

use hyper::HeaderMap;
use protocol::sync::lock;
use rest::Users;
use security::ConfigMap;
use security::jaas::JaasFile;
use security::java_options::{JAAS_FILE, JavaOptions};
use tokio::time::Instant;
use tracing::{info, warn};

use crate::{RegistryConfig, StartError};

const PASSWORD_FILE: &str = "klamm.rest.password.file";
const READ_ONLY_USERS: &str = "klamm.rest.readonly.users";
/// A request reads the file again if the last reading is this old.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// The users of a password file, and their rights.
pub(crate) struct Accounts {
    file: PasswordFile,
    read_only: Vec<String>,
    loaded: Mutex<Loaded>,
}

struct PasswordFile {
    path: String,
    /// The admitted roles, if the file is Jetty's.
    roles: Option<Vec<String>>,
}

struct Loaded {
    users: Users,
    read_at: Instant,
    /// The error of the last reading, which is logged only once.
    failure: Option<String>,
}

impl Accounts {
    /// None if authentication is off.
    pub(crate) fn load(
        config: &RegistryConfig,
        options: &JavaOptions,
    ) -> Result<Option<Self>, StartError> {
        let list = |key| Vec::from_iter(config.list(key).into_iter().map(str::to_owned));
        let method = config.get(&["authentication.method"]).unwrap_or("NONE").to_ascii_uppercase();
        let read_only = list(READ_ONLY_USERS);
        let file = match (method.as_str(), config.get(&[PASSWORD_FILE])) {
            ("NONE", None) if read_only.is_empty() => return Ok(None),
            ("NONE", None) => {
                return Err(StartError::new(format!("{READ_ONLY_USERS} needs {PASSWORD_FILE}")));
            }
            ("NONE" | "BASIC", Some(path)) => PasswordFile { path: path.to_owned(), roles: None },
            ("BASIC", None) => PasswordFile {
                path: jaas_password_file(config, options)?,
                roles: Some(list("authentication.roles")),
            },
            _ => {
                return Err(StartError::new(format!(
                    "authentication.method must be NONE or BASIC, not {method}"
                )));
            }
        };
        let (users, passwords) = file.read()?;
        for user in read_only.iter().filter(|user| passwords.get(user).is_none()) {
            warn!("{READ_ONLY_USERS} names {user:?}, who is not in the password file");
        }
        let loaded = Mutex::new(Loaded { users, read_at: Instant::now(), failure: None });
        Ok(Some(Self { file, read_only, loaded }))
    }

    /// The name of the request's user, if the password is right.
    pub(super) fn authenticate(&self, headers: &HeaderMap) -> Option<String> {
        let mut loaded = lock(&self.loaded);
        if loaded.read_at.elapsed() >= RELOAD_INTERVAL {
            loaded.reload(&self.file);
        }
        loaded.users.authenticate(headers)
    }

    pub(super) fn is_read_only(&self, user: &str) -> bool {
        self.read_only.iter().any(|it| it == user)
    }
}

impl Loaded {
    fn reload(&mut self, file: &PasswordFile) {
        self.read_at = Instant::now();
        let failure = file.read().map(|(users, _)| self.users = users).err().map(|it| it.0);
        match &failure {
            _ if failure == self.failure => {}
            Some(cause) => warn!("the previous users remain: {cause}"),
            None => info!("the password file is valid again"),
        }
        self.failure = failure;
    }
}

impl PasswordFile {
    /// Also returns the password of each user.
    fn read(&self) -> Result<(Users, ConfigMap), StartError> {
        let lines = read_properties(&self.path)?;
        let passwords = match &self.roles {
            Some(roles) => jetty_users(roles, &lines)?,
            None => lines,
        };
        let empty =
            || StartError::new("the password file has no admitted user, or an empty password");
        Ok((Users::new(&passwords).ok_or_else(empty)?, passwords))
    }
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
    let bytes = read(options.jaas_file().ok_or_else(missing)?)?;
    let text = java::text_file::decode_lossy(&bytes).map_err(StartError::new)?;
    let jaas = JaasFile::parse(&text, options).map_err(StartError::new)?;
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
fn jetty_users(roles: &[String], lines: &ConfigMap) -> Result<ConfigMap, StartError> {
    let admitted = Vec::from_iter(roles.iter().map(String::as_str));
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
    fs::read(path).map_err(|error| StartError::new(format!("read {}: {error}", path.display())))
}
