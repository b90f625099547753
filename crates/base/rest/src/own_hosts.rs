//! The checks of `Host`, against DNS rebinding, and of `Origin`, against requests from other pages,
//! for the REST API and the web console.

use std::net::IpAddr;

use hyper::HeaderMap;
use hyper::header::{HOST, HeaderValue};
use hyper::http::uri::Authority;

/// The names by which clients reach a listener.
#[derive(Debug)]
pub struct OwnHosts {
    scheme: &'static str,
    names: Vec<String>,
}

impl OwnHosts {
    /// These names and `localhost`.
    pub fn new<'a>(scheme: &'static str, names: impl IntoIterator<Item = &'a str>) -> Self {
        Self { scheme, names: names.into_iter().chain(["localhost"]).map(str::to_owned).collect() }
    }

    /// The `Host` of a request, if it names the listener. Any port is accepted, for tunnels, and
    /// any IP address, which DNS cannot rebind.
    pub fn host(&self, headers: &HeaderMap) -> Option<Authority> {
        let text = headers.get(HOST)?.to_str().ok().filter(|text| !text.contains('@'))?;
        let authority: Authority = text.parse().ok()?;
        let host = authority.host();
        let is_own = self.names.iter().any(|name| name.eq_ignore_ascii_case(host))
            || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        is_own.then_some(authority)
    }

    /// Whether a page with this `Origin` came from the listener at `host`.
    pub fn is_same_origin(&self, origin: &HeaderValue, host: &Authority) -> bool {
        *origin == format!("{}://{host}", self.scheme)
    }
}
