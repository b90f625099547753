//! The REST API of a worker, as a command line names it.

use std::env;

use rest::RestClient;
use security::{ConfigMap, Secret};

/// The URL with its scheme, and a client for it. `user` is `USER:PASSWORD`.
pub(crate) fn resolve(url: String, tls: ConfigMap, user: Option<&str>) -> (String, RestClient) {
    let url = if url.contains("://") { url } else { format!("http://{url}") };
    let client = RestClient::new(tls);
    match user.map(str::to_owned).or_else(|| env::var("KLAMM_CONNECT_USER").ok()) {
        Some(credentials) => (url, client.with_credentials(&Secret::new(credentials))),
        None => (url, client),
    }
}
