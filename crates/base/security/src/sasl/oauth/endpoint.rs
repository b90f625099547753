//! The URL of a key set or a token, and the settings for reaching it.
//!
//! Invariant: a URL is used only if the operator has listed it outside the configuration, so that
//! the right to change a configuration does not give access to files or other servers
//! (CVE-2025-27817).

use std::net::Ipv6Addr;
use std::path::PathBuf;
use std::time::Duration;

use protocol::Backoff;
use protocol::address::{Brackets, split_host_port};

use crate::SettingError;
use crate::jaas::LoginContext;
use crate::java_options::{ALLOWED_URLS, JavaOptions, VARIABLE};
use crate::setting::{Lookup, non_blank, number};
use crate::tls::TlsConfig;

/// The default of each of the two timeouts, which Kafka leaves unlimited.
const TIMEOUT_MS: u32 = 5_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    pub url: String,
    pub location: Location,
    /// For a whole request.
    pub timeout: Duration,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Location {
    File(PathBuf),
    Http(Box<HttpLocation>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpLocation {
    /// A name or an IP address, without brackets.
    pub host: String,
    pub port: u16,
    /// Host and port as the URL has them.
    pub authority: String,
    /// Path and query.
    pub target: String,
    /// Set for `https`. As in Kafka, it is from the `ssl.*` options of the login module.
    pub tls: Option<TlsConfig>,
    /// The host and port of an HTTP proxy.
    pub proxy: Option<(String, u16)>,
}

/// The backoff between failed requests, which doubles up to its maximum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetryBackoff {
    pub initial_ms: u64,
    pub max_ms: u64,
}

impl Endpoint {
    /// Reads the URL in the setting `key`; none if that is not set.
    ///
    /// # Errors
    /// When it is malformed or not allowed.
    pub fn read(
        key: &'static str,
        lookup: &Lookup<'_>,
        context: &LoginContext,
        options: &JavaOptions,
    ) -> Result<Option<Self>, SettingError> {
        let Some(url) = non_blank(lookup, key) else {
            return Ok(None);
        };
        let reason = "it must be an http, https or file URL without a user and a password";
        let (mut location, uses_tls) = parse(url).ok_or(SettingError::new(key, reason))?;
        if !options.allows_url(url) {
            let reason = format!("{url} is not allowed; add it to -D{ALLOWED_URLS} in {VARIABLE}");
            return Err(SettingError::new(key, reason));
        }
        if let Location::Http(http) = &mut location {
            http.proxy = options.proxy(&http.host, uses_tls);
            if uses_tls {
                let tls = TlsConfig::read(|name| context.oauth_option(name))?;
                http.tls = Some(tls.with_java_options(options)?);
            }
        }
        Ok(Some(Self { url: url.to_owned(), location, timeout: timeout(lookup)? }))
    }
}

impl RetryBackoff {
    /// The backoff after a number of consecutive failures; at least 1 ms, so that no retry spins.
    pub fn after(self, failure_count: u32) -> Duration {
        let backoff = Backoff::from_millis(self.initial_ms, self.max_ms);
        Duration::from_millis(backoff.delay_ms(failure_count).max(1))
    }
}

fn timeout(lookup: &Lookup<'_>) -> Result<Duration, SettingError> {
    let part = |key| number(lookup, key, TIMEOUT_MS).map(|ms| Duration::from_millis(ms.into()));
    Ok(part("sasl.login.connect.timeout.ms")? + part("sasl.login.read.timeout.ms")?)
}

/// The location, and whether it needs TLS.
fn parse(url: &str) -> Option<(Location, bool)> {
    let (scheme, rest) = url.split_once(':')?;
    let (default_port, uses_tls) = match scheme.to_ascii_lowercase().as_str() {
        "file" => {
            return Some((Location::File(rest.strip_prefix("//").unwrap_or(rest).into()), false));
        }
        "http" => (80, false),
        "https" => (443, true),
        _ => return None,
    };
    let rest = rest.strip_prefix("//").filter(|rest| rest.chars().all(|it| it.is_ascii_graphic()));
    let rest = rest?.split('#').next()?;
    let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let (host, port, brackets) = split_host_port(authority);
    let port = port.map_or(Ok(default_port), str::parse).ok()?;
    let host = Some(host).filter(|host| match brackets {
        Brackets::Absent => !host.is_empty() && !host.contains([':', '@']),
        Brackets::Paired => host.parse::<Ipv6Addr>().is_ok(),
        Brackets::Unpaired => false,
    })?;
    let target = format!("/{}", target.strip_prefix('/').unwrap_or(target));
    let (host, authority) = (host.to_owned(), authority.to_owned());
    let http = HttpLocation { host, port, authority, target, tls: None, proxy: None };
    Some((Location::Http(Box::new(http)), uses_tls))
}
