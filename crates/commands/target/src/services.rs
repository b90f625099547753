//! The address and the credentials with which a command reaches a schema registry or a Connect
//! worker.
//!
//! Invariant: the credentials of a profile go only to the URL in that profile.

use anyhow::{Result, ensure};
use rest::RestClient;
use security::{ConfigMap, Secret};

use crate::Target;
use crate::profiles::{Endpoint, Service, with_scheme};

/// The options with which a command names a service.
#[derive(Default)]
pub struct Given<'a> {
    pub url: Option<&'a str>,
    /// `USER:PASSWORD`.
    pub user: Option<&'a str>,
    pub tls: ConfigMap,
}

/// Returns the service of `--profile`, or else of the options, or `None` if neither has a URL.
///
/// # Errors
/// Fails if the profile and the options disagree.
pub fn named(target: &Target, service: Service, given: &Given<'_>) -> Result<Option<Endpoint>> {
    let own = target.profile().and_then(|profile| Some((profile, profile.endpoint(service)?)));
    let Some((profile, endpoint)) = own else {
        return Ok(given.url.map(|url| at(service, url, given)));
    };
    given.url.map(|url| profile.check_url(service, url, "the command line")).transpose()?;
    ensure!(
        given.user.is_none() && given.tls.is_empty(),
        "the profile {} has the settings for its {}; pass no others",
        profile.name,
        service.name()
    );
    Ok(Some(endpoint))
}

/// The service at a URL, with the credentials of the options or of the variable.
pub fn at(service: Service, url: &str, given: &Given<'_>) -> Endpoint {
    let user = given.user.map(str::to_owned).or_else(|| service.variable("USER"));
    Endpoint { url: with_scheme(url), user: user.map(Secret::new), tls: given.tls.clone() }
}

pub fn client(endpoint: &Endpoint) -> RestClient {
    let client = RestClient::new(endpoint.tls.clone());
    match &endpoint.user {
        Some(credentials) => client.with_credentials(credentials),
        None => client,
    }
}
