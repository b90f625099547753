//! The client and the TLS settings of the crate `rest`, with Connect's error type.

use std::panic::{RefUnwindSafe, UnwindSafe};

use connect_api::{ConfigMap, Error, Result, Secret};
use net::tls::TlsAcceptor;
use rest::{RestRequest, RestResponse};
use security::tls::ClientAuth;

/// Sends requests to workers.
#[derive(Debug, Clone)]
pub struct RestClient(rest::RestClient);

// Its only interior state is a TLS connector, which is either complete or absent.
impl UnwindSafe for RestClient {}
impl RefUnwindSafe for RestClient {}

impl RestClient {
    /// A client that uses the `ssl.*` keys for HTTPS.
    pub fn new(tls_settings: ConfigMap) -> Self {
        Self(rest::RestClient::new(tls_settings))
    }

    /// Adds `USER:PASSWORD` to every request, for basic authentication.
    #[must_use]
    pub fn with_credentials(self, credentials: &Secret) -> Self {
        Self(self.0.with_credentials(credentials))
    }

    /// Sends a request to the worker at `url`, which may end with the path prefix of a proxy.
    pub async fn send(&self, url: &str, request: RestRequest) -> Result<RestResponse> {
        self.0.send(url, request).await.map_err(convert)
    }
}

impl From<RestClient> for rest::RestClient {
    fn from(client: RestClient) -> Self {
        client.0
    }
}

/// Returns an acceptor that follows the files of its stores, and its `ssl.client.auth`.
pub fn https_acceptor(settings: &ConfigMap) -> Result<(TlsAcceptor, ClientAuth)> {
    rest::https_acceptor(settings).map_err(convert)
}

fn convert(error: rest::Error) -> Error {
    match error {
        rest::Error::Config(message) => Error::config(message),
        rest::Error::Request(message) => Error::retriable(message),
    }
}
