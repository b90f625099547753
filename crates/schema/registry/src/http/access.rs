//! Access to a listener: basic authentication, CORS, and the checks that keep web pages away from
//! a listener whose only protection is its loopback address.

use std::net::SocketAddr;
use std::sync::Arc;

use hyper::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, HOST,
    HeaderValue, ORIGIN, VARY, WWW_AUTHENTICATE,
};
use hyper::{HeaderMap, Response, StatusCode};
use rest::OwnHosts;

use super::Accounts;
use crate::RegistryConfig;
use crate::api::error::{ApiError, ApiResult};
use crate::audit::Caller;

const ALLOWED_HOSTS: &str = "klamm.rest.allowed.hosts";
const ALLOWED_ORIGINS: &str = "access.control.allow.origin";
/// The names by which containers reach the loopback address of a desktop.
const DESKTOP_NAMES: [&str; 2] = ["host.docker.internal", "host.containers.internal"];

pub(crate) struct Access {
    users: Option<Arc<Accounts>>,
    /// None if any `Host` and `Origin` is admitted.
    own_hosts: Option<OwnHosts>,
    origins: Vec<String>,
    /// For the allowed origins.
    cors_headers: HeaderMap,
}

impl Access {
    /// `local_host` is the host of an HTTP listener on a loopback address.
    pub(crate) fn new(
        config: &RegistryConfig,
        users: Option<Arc<Accounts>>,
        local_host: Option<&str>,
    ) -> Self {
        let allowed = config.list(ALLOWED_HOSTS);
        let names = allowed
            .iter()
            .copied()
            .chain(local_host)
            .chain(DESKTOP_NAMES)
            .chain(config.get(&["host.name"]));
        let is_checked = local_host.is_some() && users.is_none() && !allowed.contains(&"*");
        let cors_headers = [
            (ACCESS_CONTROL_ALLOW_METHODS, "access.control.allow.methods", "GET,POST,HEAD"),
            (
                ACCESS_CONTROL_ALLOW_HEADERS,
                "access.control.allow.headers",
                "X-Requested-With,Content-Type,Accept,Origin",
            ),
        ];
        let header = |(name, key, default)| {
            Some((name, config.get(&[key]).unwrap_or(default).parse().ok()?))
        };
        Self {
            own_hosts: is_checked.then(|| OwnHosts::new("http", names)),
            users,
            origins: config.list(ALLOWED_ORIGINS).into_iter().map(str::to_owned).collect(),
            cors_headers: cors_headers.into_iter().filter_map(header).collect(),
        }
    }

    pub(super) fn check_origin(&self, headers: &HeaderMap) -> ApiResult<()> {
        let Some(own_hosts) = &self.own_hosts else { return Ok(()) };
        let host = own_hosts.host(headers);
        if host.is_none() && headers.contains_key(HOST) {
            return Err(ApiError::new(
                403,
                format!("Unknown Host header; add the name to {ALLOWED_HOSTS}"),
            ));
        }
        let is_own =
            |origin| host.as_ref().is_some_and(|host| own_hosts.is_same_origin(origin, host));
        match headers.get(ORIGIN).filter(|origin| !self.allows(origin) && !is_own(origin)) {
            Some(_) => Err(ApiError::new(
                403,
                format!("The request is from another origin; add it to {ALLOWED_ORIGINS}"),
            )),
            None => Ok(()),
        }
    }

    pub(super) fn check_credentials(
        &self,
        headers: &HeaderMap,
        peer: SocketAddr,
    ) -> ApiResult<Caller> {
        let Some(users) = &self.users else { return Ok(Caller::new(None, false, peer)) };
        let user = users.authenticate(headers).ok_or_else(|| ApiError::new(401, "Unauthorized"))?;
        let is_read_only = users.is_read_only(&user);
        Ok(Caller::new(Some(user), is_read_only, peer))
    }

    pub(super) fn add_headers<B>(&self, request: &HeaderMap, response: &mut Response<B>) {
        if response.status() == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Basic realm=\"SchemaRegistry\"");
            response.headers_mut().insert(WWW_AUTHENTICATE, challenge);
        }
        if let Some(origin) = request.get(ORIGIN).filter(|origin| self.allows(origin)) {
            response.headers_mut().extend(self.cors_headers.clone());
            response.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
            response.headers_mut().insert(VARY, HeaderValue::from_static("Origin"));
        }
    }

    fn allows(&self, origin: &HeaderValue) -> bool {
        self.origins.iter().any(|allowed| allowed == "*" || origin == allowed)
    }
}
