//! Keeps web pages away from a listener whose only protection is its loopback address. A browser
//! on the same machine would send their requests to it.

use connect_tasks::WorkerConfig;
use hyper::header::{HOST, ORIGIN};
use hyper::{HeaderMap, StatusCode};
use rest::OwnHosts;

use super::headers::ResponseHeaders;
use super::listeners::Listener;
use super::response::{RestError, RestResult};

const ALLOWED_HOSTS: &str = "klamm.rest.allowed.hosts";
/// The names by which containers reach the loopback address of a desktop. No public DNS has them.
const DESKTOP_NAMES: [&str; 2] = ["host.docker.internal", "host.containers.internal"];

/// The check of `Host` and `Origin` on one listener.
pub(super) struct BrowserCheck(OwnHosts);

impl BrowserCheck {
    /// `None` if the listener needs no check. Other machines may know a worker by any name, so
    /// their listeners are checked only if the names are configured.
    pub(super) fn of(
        config: &WorkerConfig,
        listener: &Listener,
        requires_password: bool,
    ) -> Option<Self> {
        let allowed = config.list(ALLOWED_HOSTS);
        let is_local = listener.ip().is_loopback() && listener.tls.is_none() && !requires_password;
        let is_checked = (is_local || !allowed.is_empty()) && !allowed.iter().any(|it| it == "*");
        let names =
            allowed.iter().map(String::as_str).chain([listener.host()]).chain(DESKTOP_NAMES);
        let names = names.chain(config.optional_string("rest.advertised.host.name"));
        is_checked.then(|| Self(OwnHosts::new(listener.scheme(), names)))
    }

    /// Admits a request without these headers, because browsers send them.
    pub(super) fn check(&self, request: &HeaderMap, cors: &ResponseHeaders) -> RestResult<()> {
        let host = self.0.host(request);
        if host.is_none() && request.contains_key(HOST) {
            let message = format!("Unknown Host header; add the name to {ALLOWED_HOSTS}");
            return Err(RestError::new(StatusCode::FORBIDDEN, message));
        }
        let Some(origin) = request.get(ORIGIN) else { return Ok(()) };
        if cors.allows(origin) || host.is_some_and(|host| self.0.is_same_origin(origin, &host)) {
            return Ok(());
        }
        let message = "The request is from another origin; add it to access.control.allow.origin";
        Err(RestError::new(StatusCode::FORBIDDEN, message))
    }
}
