//! The checks of `Host`, against DNS rebinding, and of `Origin`, against requests from other pages.
//! A `SameSite` cookie alone would not stop a page on another port of the same host.

use axum::http::header::ORIGIN;
use axum::http::{HeaderMap, Method};
use client::Address;
use rest::OwnHosts;

use super::proxy::{PublicUrl, is_loopback};
use crate::error::{ApiError, Result, StartError};

/// The names by which browsers reach the console.
#[derive(Debug)]
pub(super) struct Origins {
    scheme: &'static str,
    listener: Address,
    public: Option<PublicUrl>,
    hosts: OwnHosts,
}

impl Origins {
    pub(super) fn new(
        listener: Address,
        uses_tls: bool,
        public_url: Option<&str>,
    ) -> Result<Self, StartError> {
        let scheme = if uses_tls { "https" } else { "http" };
        let public = public_url.map(str::parse::<PublicUrl>).transpose()?;
        let names = public.iter().map(|it| it.host.as_str()).chain([listener.host.as_str()]);
        let hosts = OwnHosts::new(scheme, names);
        Ok(Self { scheme, listener, public, hosts })
    }

    /// The URL to print, without a trailing slash.
    pub(super) fn url(&self) -> String {
        match &self.public {
            Some(public) => format!("{}{}", public.origin, public.path),
            None => format!("{}://{}", self.scheme, self.listener),
        }
    }

    /// The path of [`Self::url`].
    pub(super) fn path(&self) -> &str {
        self.public.as_ref().map_or("", |public| &public.path)
    }

    /// Whether browsers use HTTPS.
    pub(super) fn is_secure(&self) -> bool {
        self.public.as_ref().map_or(self.scheme == "https", |public| public.is_secure)
    }

    /// Other sites may link to a page, which holds no data, but not to the API.
    pub(super) fn check(&self, method: &Method, headers: &HeaderMap, is_api: bool) -> Result<()> {
        let Some(host) = self.hosts.host(headers) else {
            return Err(ApiError::forbidden(
                "unknown Host header; name the host with --public-url, and make a proxy pass the \
                 header on (nginx: proxy_set_header Host $host)",
            ));
        };
        let public = self.public.as_ref();
        let allows_host = public.is_none_or(|it| !it.is_secure && is_loopback(host.host()));
        let is_own_origin = match headers.get(ORIGIN) {
            Some(origin) if public.is_some_and(|public| *origin == public.origin) => true,
            Some(origin) => allows_host && self.hosts.is_same_origin(origin, &host),
            None => matches!(*method, Method::GET | Method::HEAD),
        };
        let site = headers.get("sec-fetch-site").filter(|_| is_api);
        if is_own_origin && site.is_none_or(|site| site == "same-origin" || site == "none") {
            return Ok(());
        }
        Err(ApiError::forbidden(format!(
            "the request is not from the console's own origin; open {}/, or name another address \
             with --public-url",
            self.url()
        )))
    }
}

#[cfg(test)]
mod tests {
    use axum::http::header::HOST;

    use super::*;

    fn origins(public_url: Option<&str>) -> Result<Origins, StartError> {
        Origins::new(Address::new("127.0.0.1", 9080), false, public_url)
    }

    fn admits(origins: &Origins, host: &str, origin: &str) -> bool {
        let headers = [(HOST, host.parse().unwrap()), (ORIGIN, origin.parse().unwrap())];
        origins.check(&Method::POST, &HeaderMap::from_iter(headers), true).is_ok()
    }

    #[test]
    fn the_origin_must_be_that_of_a_known_host() {
        let origins = origins(None).unwrap();
        for host in ["127.0.0.1:9080", "localhost:1234", "[::1]:9080"] {
            assert!(admits(&origins, host, &format!("http://{host}")), "{host}");
        }
        for host in ["other.example:9080", "localhost.example", "a@localhost", ""] {
            assert!(!admits(&origins, host, &format!("http://{host}")), "{host}");
        }
        for origin in ["null", "http://127.0.0.1:9081", "https://127.0.0.1:9080"] {
            assert!(!admits(&origins, "127.0.0.1:9080", origin), "{origin}");
        }
    }

    #[test]
    fn behind_a_proxy_the_origin_is_the_public_url() {
        let proxied = origins(Some("https://Console.example:443/")).unwrap();
        assert!(admits(&proxied, "console.example", "https://console.example"));
        assert!(admits(&proxied, "127.0.0.1:9080", "https://console.example"));
        assert!(!admits(&proxied, "console.example", "http://console.example"));
    }

    #[test]
    fn a_published_port_is_used_without_tls_only_through_loopback() {
        let published = origins(Some("http://localhost:8080")).unwrap();
        for host in ["localhost:8080", "127.0.0.1:8080"] {
            assert!(admits(&published, host, &format!("http://{host}")), "{host}");
        }
        assert!(!admits(&published, "localhost:8080", "http://localhost:8081"));
        assert!(!admits(&published, "192.0.2.1:8080", "http://192.0.2.1:8080"));
    }
}
