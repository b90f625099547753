//! The choice of credentials, in the order of Amazon's SDK for Java.
//!
//! Invariant: a source that is configured but unusable is an error. Falling through to the next
//! source would write with another identity.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsCredentialProvider};
use object_store::{RetryConfig, StaticCredentialProvider};
use security::{ConfigMap, Secret};
use tokio::sync::Mutex;

use super::role::{AssumedRole, Role, credential};
use super::sts_endpoint;
use crate::http::{BoxError, Http};
use crate::renewal::renewing;

const TOKEN_FILE: &str = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
/// The variables with the paths of the files of profiles, and their default names in `~/.aws`.
const PROFILE_FILES: [(&str, &str); 2] =
    [("AWS_CONFIG_FILE", "config"), ("AWS_SHARED_CREDENTIALS_FILE", "credentials")];

type Found = Result<Option<AwsCredentialProvider>, BoxError>;

#[derive(Clone)]
pub struct CredentialsConfig {
    /// An id and its secret, which take precedence over `sources`.
    pub access_key: Option<(String, Secret)>,
    pub sources: &'static [Source],
    pub role: Option<Role>,
    pub region: String,
}

#[derive(Debug, Clone, Copy)]
pub enum Source {
    Environment,
    WebIdentity,
    Profile,
    Container,
    Instance,
}

struct Lookup<'a> {
    environment: &'a ConfigMap,
    http: &'a Http,
    region: &'a str,
}

impl Source {
    pub const ALL: &[Self] =
        &[Self::Environment, Self::WebIdentity, Self::Profile, Self::Container, Self::Instance];

    /// The sources of a provider class of Amazon's SDK for Java.
    pub fn of_provider(class: &str) -> Option<&'static [Self]> {
        Some(match class.rsplit('.').next()?.trim_end_matches("CredentialsProvider") {
            "Default" | "DefaultAWSCredentialsProviderChain" => Self::ALL,
            "EnvironmentVariable" => &[Self::Environment],
            "WebIdentityToken" | "WebIdentityTokenFile" => &[Self::WebIdentity],
            "Profile" => &[Self::Profile],
            "Container" => &[Self::Container],
            "InstanceProfile" => &[Self::Instance],
            "EC2ContainerCredentialsProviderWrapper" => &[Self::Container, Self::Instance],
            _ => return None,
        })
    }
}

impl CredentialsConfig {
    /// Sends no request: the provider fetches temporary credentials on first use.
    ///
    /// # Errors
    /// When no source has credentials, or one is unusable.
    pub fn provider(
        &self,
        environment: &ConfigMap,
        http: &Http,
    ) -> Result<AwsCredentialProvider, String> {
        let files = PROFILE_FILES.iter().filter_map(|file| path_of(*file, environment)).collect();
        let (config, environment, http) = (self.clone(), environment.clone(), http.clone());
        renewing(files, move || config.find(&environment, &http))
            .map_err(|error| format!("find AWS credentials: {error}"))
    }

    fn find(
        &self,
        environment: &ConfigMap,
        http: &Http,
    ) -> Result<AwsCredentialProvider, BoxError> {
        let lookup = Lookup { environment, http, region: &self.region };
        let found = match &self.access_key {
            Some((id, secret)) => fixed(Some(id), Some(secret.reveal()), None),
            None => self.sources.iter().find_map(|it| lookup.find(*it).transpose()).transpose(),
        };
        let none = || format!("none in {:?}; set aws.access.key.id", self.sources);
        lookup.assume(found?.ok_or_else(none)?, self.role.clone())
    }
}

impl Lookup<'_> {
    fn find(&self, source: Source) -> Found {
        let variable = |name| self.environment.get(name);
        match source {
            Source::Environment => fixed(
                variable("AWS_ACCESS_KEY_ID"),
                variable("AWS_SECRET_ACCESS_KEY"),
                variable("AWS_SESSION_TOKEN"),
            ),
            Source::WebIdentity => {
                self.temporary(self.http.clone(), &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"])
            }
            Source::Profile => self.of_profile(),
            Source::Container => {
                let token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
                let http = self.http.local(token.filter(|_| variable(TOKEN_FILE).is_none()))?;
                match self.temporary(http.clone(), &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"])? {
                    None => self.temporary(http, &["AWS_CONTAINER_CREDENTIALS_FULL_URI"]),
                    found => Ok(found),
                }
            }
            Source::Instance => match variable("AWS_EC2_METADATA_DISABLED") {
                Some(flag) if flag.eq_ignore_ascii_case("true") => Ok(None),
                _ => self.temporary(self.http.local(None)?, &[]),
            },
        }
    }

    /// The provider that `object_store` selects for these variables, unless the first is unset.
    fn temporary(&self, http: Http, variables: &[&str]) -> Found {
        // The providers are private, and only a client exposes one.
        let mut builder = AmazonS3Builder::new()
            .with_bucket_name("unused")
            .with_http_connector(http)
            // Without a file, a container's token comes from `http`.
            .with_config(AmazonS3ConfigKey::ContainerAuthorizationTokenFile, "/dev/null")
            .with_retry(RetryConfig { max_retries: 1, ..RetryConfig::default() })
            .with_config(AmazonS3ConfigKey::StsEndpoint, self.sts_endpoint()?);
        for (index, name) in variables.iter().enumerate() {
            builder = match self.environment.get(name) {
                Some(value) => builder.with_config(name.to_ascii_lowercase().parse()?, value),
                None if index == 0 => return Ok(None),
                None => return Err(format!("{} needs {name}", variables[0]).into()),
            };
        }
        for name in ["AWS_ROLE_SESSION_NAME", TOKEN_FILE] {
            if let Some(value) = self.environment.get(name) {
                builder = builder.with_config(name.to_ascii_lowercase().parse()?, value);
            }
        }
        Ok(Some(Arc::clone(builder.build()?.credentials())))
    }

    fn of_profile(&self) -> Found {
        let [config, credentials] = PROFILE_FILES.map(|file| self.read(file));
        let text = config? + "\n" + &credentials?;
        let name = self.environment.get("AWS_PROFILE").unwrap_or("default");
        let profile = parse_profile(&text, name);
        let keys = parse_profile(&text, profile.get("source_profile").unwrap_or(name));
        let role = profile.get("role_arn").map(|arn| Role {
            arn: arn.to_owned(),
            session_name: profile.get("role_session_name").unwrap_or("klamm-connect").to_owned(),
            external_id: profile.get("external_id").map(Secret::new),
        });
        let identities = ["role_arn", "credential_process", "sso_role_name"];
        let is_chosen = name != "default" || identities.iter().any(|it| profile.contains_key(*it));
        match fixed(
            keys.get("aws_access_key_id"),
            keys.get("aws_secret_access_key"),
            keys.get("aws_session_token"),
        )? {
            Some(source) => self.assume(source, role).map(Some),
            None if is_chosen => Err(format!("profile {name} has no access key").into()),
            None => Ok(None),
        }
    }

    /// A missing file is empty.
    fn read(&self, file: (&str, &str)) -> Result<String, BoxError> {
        let Some(path) = path_of(file, self.environment) else { return Ok(String::new()) };
        let decode =
            |bytes: Vec<u8>| java::text_file::decode(&bytes).map_err(std::io::Error::other);
        match std::fs::read(&path).and_then(decode) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(format!("read {}: {error}", path.display()).into())
            }
            text => Ok(text.unwrap_or_default()),
        }
    }

    fn assume(
        &self,
        source: AwsCredentialProvider,
        role: Option<Role>,
    ) -> Result<AwsCredentialProvider, BoxError> {
        let Some(role) = role else { return Ok(source) };
        let (endpoint, region) = (self.sts_endpoint()?, self.region.to_owned());
        let (http, issued) = (self.http.clone(), Mutex::default());
        Ok(Arc::new(AssumedRole { role, source, endpoint, region, http, issued }))
    }

    fn sts_endpoint(&self) -> Result<String, BoxError> {
        let invalid = "AWS_ENDPOINT_URL_STS, AWS_ENDPOINT_URL or s3.region is invalid";
        Ok(sts_endpoint(self.region, self.environment).ok_or(invalid)?)
    }
}

fn path_of((variable, name): (&str, &str), environment: &ConfigMap) -> Option<PathBuf> {
    let default = || Some(format!("{}/.aws/{name}", environment.get("HOME")?).into());
    environment.get(variable).map(PathBuf::from).or_else(default)
}

fn fixed(id: Option<&str>, secret: Option<&str>, token: Option<&str>) -> Found {
    match (id, secret) {
        (Some(id), Some(secret)) => {
            Ok(Some(Arc::new(StaticCredentialProvider::new(credential(id, secret, token)?))))
        }
        (None, None) => Ok(None),
        _ => Err("an access key needs both an id and a secret".into()),
    }
}

/// The entries of the sections `[NAME]` and `[profile NAME]`.
fn parse_profile(text: &str, name: &str) -> ConfigMap {
    let (mut profile, mut is_inside) = (ConfigMap::default(), false);
    for line in text.lines().map(str::trim) {
        if let Some((section, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            is_inside = section.trim_start_matches("profile ").trim() == name;
        } else if let Some((key, value)) = line.split_once('=').filter(|_| is_inside) {
            // No value that is used contains a space, so the rest is a comment.
            profile.set(key.trim(), value.split_whitespace().next().unwrap_or_default());
        }
    }
    profile
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_merges_its_sections_of_both_files() {
        let text = "[profile a]\r\nx = 1\r\ny=2 # two\r\n[b]\ny=3\n[a] ; keys\nx=4=\n#x=5";
        let profile = parse_profile(text, "a");
        assert_eq!((profile.get("x"), profile.get("y")), (Some("4="), Some("2")));
    }
}
