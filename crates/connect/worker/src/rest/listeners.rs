//! The listeners of the REST API, and the address that other workers use.

use std::net::IpAddr;

use connect_api::config::KeyError;
use connect_api::{Error, Result};
use connect_tasks::WorkerConfig;
use net::tls::TlsAcceptor;
use net::transport::{Acceptor, Address, Transport};
use protocol::address::split_host_port;
use security::tls::ClientAuth;

use super::authentication::PASSWORD_FILE;

pub(super) struct Listener {
    pub acceptor: Box<dyn Acceptor>,
    pub tls: Option<TlsAcceptor>,
    requires_certificate: bool,
    /// The configured host, and the bound port.
    address: Address,
}

/// Opens the listeners of `listeners` or `admin.listeners`.
pub(super) async fn listen(
    transport: &dyn Transport,
    config: &WorkerConfig,
    key: &str,
) -> Result<Vec<Listener>> {
    let mut listeners = Vec::new();
    for url in config.list(key) {
        let expected = "Expected http://HOST:PORT or https://HOST:PORT";
        let invalid = || KeyError::invalid(key, url, expected);
        let (scheme, address) = url.split_once("://").ok_or_else(invalid)?;
        let mut address = parse_address(address.trim_end_matches('/')).ok_or_else(invalid)?;
        let (tls, client_auth) = match scheme.to_ascii_lowercase().as_str() {
            "http" => None,
            "https" => {
                let settings = connect_tasks::listener_settings(config.originals(), key);
                Some(
                    rest::https_acceptor(&settings)
                        .map_err(|error| Error::config(error.to_string()))?,
                )
            }
            _ => return Err(invalid().into()),
        }
        .unzip();
        let acceptor = transport.listen(&address).await.map_err(|error| {
            Error::config(format!("listen on {url}: {error}; check the configuration {key}"))
        })?;
        address.port = acceptor.local_address().port();
        let requires_certificate = client_auth == Some(ClientAuth::Required);
        listeners.push(Listener { acceptor, tls, requires_certificate, address });
    }
    Ok(listeners)
}

/// Parses `HOST:PORT`. An empty host means all interfaces.
pub(crate) fn parse_address(text: &str) -> Option<Address> {
    let (host, port, _) = split_host_port(text);
    Some(Address::new(host, port?.parse().ok()?))
}

/// The scheme and the address that the worker advertises to its group.
pub(super) async fn advertised(
    transport: &dyn Transport,
    config: &WorkerConfig,
    listeners: &[Listener],
) -> Result<(&'static str, Address)> {
    let text = |key| config.optional_string(key).filter(|text| !text.is_empty());
    let with_scheme = |scheme| listeners.iter().find(|listener| listener.scheme() == scheme);
    let default = with_scheme("http").or(listeners.first());
    let default = default.ok_or_else(|| Error::config("listeners must have at least one URL"))?;
    let scheme = match text("rest.advertised.listener").map(str::to_ascii_lowercase).as_deref() {
        None => default.scheme(),
        Some("http") => "http",
        Some("https") => "https",
        Some(_) => return Err(Error::config("rest.advertised.listener must be http or https")),
    };
    let listener = with_scheme(scheme).unwrap_or(default);
    let host = match text("rest.advertised.host.name") {
        Some(host) => host.trim_matches(['[', ']']).to_owned(),
        None if listener.address.host.is_empty() || listener.ip().is_unspecified() => {
            own_host(transport).await
        }
        None => listener.address.host.clone(),
    };
    let port = match config.is_set("rest.advertised.port") {
        true => u16::try_from(config.integer("rest.advertised.port"))
            .map_err(|_| Error::config("rest.advertised.port must be from 0 to 65535"))?,
        false => listener.address.port,
    };
    Ok((scheme, Address::new(host, port)))
}

/// The IP address of this machine's name, as in Kafka: other containers often cannot resolve the
/// name itself.
async fn own_host(transport: &dyn Transport) -> String {
    let name = transport.host_name();
    let addresses = transport.resolve(&name).await.unwrap_or_default();
    let best = addresses.iter().min_by_key(|ip| (ip.is_ipv6(), ip.is_loopback()));
    best.map_or(name, IpAddr::to_string)
}

impl Listener {
    pub(super) const fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }

    /// Whether a client needs a password or a certificate.
    pub(super) const fn has_login(&self, requires_password: bool) -> bool {
        requires_password || self.requires_certificate
    }

    /// A warning if other machines can connect without encryption or authentication.
    pub(super) fn exposure(&self, requires_password: bool) -> Option<String> {
        let missing = match (self.tls.is_some(), self.has_login(requires_password)) {
            (true, true) => return None,
            (true, false) => "authentication",
            (false, true) => "HTTPS",
            (false, false) => "HTTPS and authentication",
        };
        (!self.ip().is_loopback()).then(|| {
            format!(
                "the REST API at {}://{} is open to the network without {missing}, and its clients \
                 can use this worker's credentials; listen on 127.0.0.1, or use an https \
                 listener with {PASSWORD_FILE}",
                self.scheme(),
                self.address
            )
        })
    }

    pub(super) fn host(&self) -> &str {
        &self.address.host
    }

    pub(super) fn ip(&self) -> IpAddr {
        self.acceptor.local_address().ip().to_canonical()
    }
}
