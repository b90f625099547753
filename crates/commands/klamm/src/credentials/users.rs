//! SCRAM users with random passwords, and their files.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use context::random::Random;
use daemon::formatting::scram;
use process::private_files;
use security::sasl::scram::ScramMechanism;
use security::{ConfigMap, Secret};
use target::profiles::{self, Profile};
use terminal::words::quote;

/// The name of the super user.
pub(super) const ADMIN: &str = "admin";
pub(super) const MECHANISM: ScramMechanism = ScramMechanism::Sha512;
const NAME_BYTES_MAX: usize = 128;

/// A user's name, which is safe in file names, JAAS configurations and commands.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct User(String);

impl User {
    /// Returns the user with this name. Fails for the admin, and for a name with unsafe characters.
    pub(crate) fn named(name: &str) -> Result<Self> {
        ensure!(
            name.len() <= NAME_BYTES_MAX
                && name.starts_with(|first: char| first.is_ascii_alphanumeric())
                && name.chars().all(|each| each.is_ascii_alphanumeric() || "._-@".contains(each)),
            "the user name {name:?} must begin with a letter or a digit, and have at most \
             {NAME_BYTES_MAX} of those and of . _ - @"
        );
        ensure!(name != ADMIN, "the user {ADMIN} is created with the cluster");
        Ok(Self(name.to_owned()))
    }

    pub(crate) fn admin() -> Self {
        Self(ADMIN.to_owned())
    }

    pub(crate) fn name(&self) -> &str {
        &self.0
    }

    pub(crate) fn client_file(&self, directory: &Path) -> PathBuf {
        directory.join(format!("{}.properties", self.0))
    }

    /// Writes the admin's client file. Returns the credential to format the first controllers with,
    /// in the form of `--add-scram`.
    pub(crate) fn create_admin(directory: &Path, trusted: &str) -> Result<Secret> {
        let password = Self::admin().create_client_file(directory, trusted)?;
        scram::salted_argument(MECHANISM, ADMIN, &password, &Random::from_system()?)
    }

    /// Writes the client file, and the file for [`Self::add_command`].
    pub(crate) fn create(&self, directory: &Path, trusted: &str) -> Result<()> {
        let password = self.create_client_file(directory, trusted)?;
        let text = format!("{MECHANISM}=password={}\n", password.reveal());
        private_files::create(&self.credential_file(directory), &text)
    }

    /// The options with which a tool connects as this user.
    pub(crate) fn connection(&self, directory: &Path, servers: &str) -> String {
        let file = quote(&self.client_file(directory).display().to_string());
        format!("--bootstrap-server {} --command-config {file}", quote(servers))
    }

    /// Saves the user's client file as a profile, which is named after `directory`. Returns the
    /// name. The cluster works without a profile, so a failure is only a warning.
    pub(crate) fn save_profile(
        &self,
        directory: &Path,
        servers: &str,
        cluster_id: Option<String>,
        services: Vec<(&str, String)>,
    ) -> Option<String> {
        let save = || {
            let directory = directory.canonicalize()?;
            let file = target::cluster::file(&self.client_file(&directory).to_string_lossy())?;
            let mut settings = ConfigMap::from_iter(file);
            settings.set(profiles::SERVERS, servers);
            settings.extend(services.into_iter().map(|(key, value)| (key.to_owned(), value)));
            let name = directory.file_name().unwrap_or_default().to_string_lossy();
            let name = name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
            let name =
                Some(name.trim_matches('-')).filter(|it| !it.is_empty()).unwrap_or("cluster");
            let origin = Some(directory.display().to_string());
            profiles::register(Profile { name: name.to_owned(), cluster_id, origin, settings })
        };
        save().inspect_err(|error| terminal::warn(format_args!("save a profile: {error:#}"))).ok()
    }

    /// The command that makes the user known to the cluster.
    pub(crate) fn add_command(&self, directory: &Path, servers: &str) -> String {
        format!(
            "klamm configs {} --alter --entity-type users --entity-name {} --add-config-file {}",
            Self::admin().connection(directory, servers),
            self.0,
            quote(&self.credential_file(directory).display().to_string())
        )
    }

    /// Returns whether the user has a password. Either of its two files may have been moved away.
    pub(crate) fn exists(&self, directory: &Path) -> bool {
        self.client_file(directory).exists() || self.credential_file(directory).exists()
    }

    fn credential_file(&self, directory: &Path) -> PathBuf {
        directory.join(format!("{}.credential", self.0))
    }

    /// Writes the client file, and returns the new password. The file embeds the `trusted`
    /// certificate, so that the file can be moved.
    fn create_client_file(&self, directory: &Path, trusted: &str) -> Result<Secret> {
        let password: Secret = Secret::new(Random::from_system()?.uuid().to_string());
        let (name, trusted) = (&self.0, trusted.trim_end().replace('\n', "\\n\\\n    "));
        let text = format!(
            "# Connects as the user {name}: for --command-config, and for Java clients.\n\
             security.protocol=SASL_SSL\n\
             sasl.mechanism={MECHANISM}\n\
             sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
             \\\n    username=\"{name}\" password=\"{}\";\n\
             ssl.truststore.type=PEM\n\
             ssl.truststore.certificates={trusted}\n",
            password.reveal()
        );
        private_files::create(&self.client_file(directory), &text)?;
        Ok(password)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_neither_a_path_nor_an_option() {
        assert_eq!(User::named("orders-app@eu.1").unwrap().name(), "orders-app@eu.1");
        for name in ["", "../a", "a/b", "-a", "a\" password=\"b", "a\nb", "CN=klamm-node", ADMIN] {
            assert!(User::named(name).is_err(), "{name}");
        }
    }
}
