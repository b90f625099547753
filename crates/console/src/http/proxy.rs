//! A reverse proxy or a published port in front of the console.
//!
//! Invariants:
//! - The public address comes from the command line. No forwarded header affects access.
//! - Browsers use plain HTTP only for a loopback address.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use axum::http::{HeaderMap, Uri};

use crate::error::StartError;

/// The value of `--public-url`.
#[derive(Debug)]
pub(super) struct PublicUrl {
    pub(super) is_secure: bool,
    pub(super) host: String,
    /// The scheme, host and port, as browsers write them.
    pub(super) origin: String,
    /// Empty, or without a trailing slash. It needs no escaping in markup or in a cookie.
    pub(super) path: String,
}

/// The sender of a request, for the log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Peer {
    address: SocketAddr,
    /// The client that `address` claims to forward for.
    client: Option<IpAddr>,
}

impl FromStr for PublicUrl {
    type Err = StartError;

    fn from_str(text: &str) -> Result<Self, StartError> {
        let malformed = || StartError::PublicUrl("write it as https://HOST[:PORT][/PATH]");
        let uri = text.parse::<Uri>().ok().filter(|_| !text.contains(['@', '?', '#']));
        let uri = uri.ok_or_else(malformed)?;
        let (scheme, authority) = uri.scheme_str().zip(uri.authority()).ok_or_else(malformed)?;
        let default_port = match scheme {
            "https" => ":443",
            "http" if is_loopback(authority.host()) => ":80",
            _ => return Err(StartError::PublicUrl("any host but localhost needs https://")),
        };
        let path = uri.path().trim_end_matches('/');
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "/-_.".contains(it);
        if !path.chars().all(is_plain) || path.contains("//") || path.contains("/.") {
            return Err(StartError::PublicUrl("its path may have letters, digits, - and _"));
        }
        if matches!(path.split('/').nth(1), Some("api" | "assets")) {
            return Err(StartError::PublicUrl("its path must not begin with /api or /assets"));
        }
        let origin = format!("{scheme}://{authority}").to_ascii_lowercase();
        Ok(Self {
            is_secure: scheme == "https",
            host: authority.host().to_owned(),
            origin: origin.trim_end_matches(default_port).to_owned(),
            path: path.to_owned(),
        })
    }
}

impl Peer {
    /// A proxy appends its client to `X-Forwarded-For`; earlier entries are that client's claims.
    pub(super) fn new(address: SocketAddr, headers: &HeaderMap, has_proxy: bool) -> Self {
        let line = headers.get_all("x-forwarded-for").iter().next_back().filter(|_| has_proxy);
        let client = line.and_then(|it| it.to_str().ok()?.rsplit(',').next()?.trim().parse().ok());
        Self { address, client }
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.address)?;
        self.client.map_or(Ok(()), |client| write!(formatter, " (for {client})"))
    }
}

/// The target of a request without the public path, which a proxy keeps, removes, or replaces with
/// a second slash.
pub(super) fn local_target(target: &Uri, public_path: &str) -> Option<Uri> {
    let target = target.path_and_query()?.as_str();
    let rest = target.strip_prefix(public_path).filter(|rest| rest.starts_with('/'));
    format!("/{}", rest.unwrap_or(target).trim_start_matches('/')).parse().ok()
}

pub(super) fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_public_url_is_encrypted_or_local_and_has_a_plain_path() {
        let url: PublicUrl = "HTTPS://Ops.example:443/Tools/kafka-ui/".parse().unwrap();
        assert_eq!((&*url.origin, &*url.path), ("https://ops.example", "/Tools/kafka-ui"));
        for url in ["http://a.example", "http://0.0.0.0:1", "https://", "a.example", "https://a@b"]
        {
            assert!(url.parse::<PublicUrl>().is_err(), "{url}");
        }
        for path in ["/a\"b", "/a;b", "//a", "/a/..", "/a?b", "/#token=a", "/api", "/assets/a"] {
            assert!(format!("https://a.example{path}").parse::<PublicUrl>().is_err(), "{path}");
        }
    }

    #[test]
    fn a_proxy_may_keep_or_remove_the_path() {
        for target in ["/a/api/topic?t=/a", "/api/topic?t=/a", "//api/topic?t=/a"] {
            assert_eq!(local_target(&target.parse().unwrap(), "/a").unwrap(), "/api/topic?t=/a");
        }
    }

    #[test]
    fn only_the_address_that_the_proxy_appended_is_logged() {
        let logged = |line: &str, has_proxy| {
            let mut headers = HeaderMap::new();
            headers.insert("x-forwarded-for", line.parse().unwrap());
            Peer::new(([127, 0, 0, 1], 1).into(), &headers, has_proxy).to_string()
        };
        assert_eq!(logged("192.0.2.1, 192.0.2.2", true), "127.0.0.1:1 (for 192.0.2.2)");
        assert_eq!([logged("192.0.2.1", false), logged("admin", true)], ["127.0.0.1:1"; 2]);
    }
}
