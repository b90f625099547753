//! Files with secrets that environment variables name: the JAAS file in `KAFKA_OPTS`, and the
//! stores and passwords of the apache/kafka and cp-kafka images.
//!
//! Invariant: a file that cannot be read is an error only for a listener that needs it.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use java::text_file::decode_lossy;
use security::SettingError;
use security::jaas::{JaasFile, LoginContext, PLAIN_MODULE};
use security::java_options::{JAAS_FILE, JavaOptions};

/// The directory in which the images look for relative names.
const SECRETS_DIRECTORY: &str = "/etc/kafka/secrets";
/// Variables that name a store, with the key that gets its path.
const STORE_VARIABLES: [(&str, &str); 2] = [
    ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"),
];
/// Variables that name a file with a password, with the key that gets its content.
const PASSWORD_VARIABLES: [(&str, &str); 3] = [
    ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"),
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"),
    ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"),
];

/// The outcome of reading the files.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SecurityFiles {
    options: JavaOptions,
    jaas: Option<Result<JaasFile, SettingError>>,
    /// The reason why no listener can use TLS.
    tls_error: Option<SettingError>,
    /// Set by [`Self::make_optional`].
    is_optional: bool,
}

/// Whether a variable is one of the images' for a store or a password.
pub(super) fn is_image_variable(variable: &str) -> bool {
    STORE_VARIABLES.iter().chain(&PASSWORD_VARIABLES).any(|(name, _)| *name == variable)
}

impl SecurityFiles {
    /// Reads what `KAFKA_OPTS` names.
    pub(super) fn of_java_options(environment: &[(String, String)]) -> Self {
        let options =
            JavaOptions::of_environment(|name| variable(environment, name).map(str::to_owned));
        let jaas = options.jaas_file().map(|path| {
            let parse =
                |text: String| JaasFile::parse(&text, &options).map_err(|it| it.to_string());
            let error = |cause| format!("read {}: {cause}", path.display());
            read_text(path).and_then(parse).map_err(|it| SettingError::new(JAAS_FILE, error(it)))
        });
        Self { options, jaas, tls_error: None, is_optional: false }
    }

    /// Sets the keys that the images' variables stand for.
    pub(super) fn apply_image_variables(
        &mut self,
        environment: &[(String, String)],
        given: &mut BTreeMap<String, String>,
    ) {
        let path =
            |name| variable(environment, name).map(|it| Path::new(SECRETS_DIRECTORY).join(it));
        for (name, key) in STORE_VARIABLES {
            given.extend(path(name).map(|path| (key.to_owned(), path.display().to_string())));
        }
        for (name, key) in PASSWORD_VARIABLES {
            let Some(path) = path(name) else {
                continue;
            };
            match read_text(&path) {
                Ok(text) => drop(given.insert(key.to_owned(), text.trim_end().to_owned())),
                Err(cause) => {
                    let reason = format!("read {}: {cause}", path.display());
                    self.tls_error = Some(SettingError::new(name, reason));
                }
            }
        }
    }

    /// Replaces files that are missing or unreadable by a JAAS configuration that admits nobody.
    pub(super) fn make_optional(&mut self) {
        (self.tls_error, self.is_optional) = (None, true);
        if !matches!(self.jaas, Some(Ok(_))) {
            let text = format!("KafkaServer {{ {PLAIN_MODULE} required; }};");
            self.jaas = JaasFile::parse(&text, &self.options).ok().map(Ok);
        }
    }

    /// The system properties for SASL; none for a tool that may not have the node's.
    pub(super) fn sasl_options(&self) -> Option<&JavaOptions> {
        (!self.is_optional).then_some(&self.options)
    }

    /// The system properties for a listener with TLS.
    pub(super) fn tls_options(&self) -> Result<&JavaOptions, SettingError> {
        self.tls_error.clone().map_or(Ok(&self.options), Err)
    }

    /// The section of the JAAS file for a listener: `name.KafkaServer`, or else `KafkaServer`.
    pub(super) fn server_section(
        &self,
        listener: &str,
    ) -> Result<Option<&LoginContext>, SettingError> {
        let file = self.jaas.as_ref().map(Result::as_ref).transpose().map_err(Clone::clone)?;
        let own = format!("{}.KafkaServer", listener.to_ascii_lowercase());
        Ok(file.and_then(|file| file.section(&own).or_else(|| file.section("KafkaServer"))))
    }
}

fn variable<'a>(environment: &'a [(String, String)], name: &str) -> Option<&'a str> {
    let value = environment.iter().find(|(variable, _)| variable == name)?.1.trim();
    (!value.is_empty()).then_some(value)
}

fn read_text(path: &Path) -> Result<String, String> {
    let bytes = fs::read(path).map_err(|error| error.to_string())?;
    decode_lossy(&bytes).map_err(|error| error.to_string())
}
