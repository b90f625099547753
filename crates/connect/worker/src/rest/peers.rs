//! Requests to other workers: forwarded requests, and the herder's own.
//!
//! Invariant: a request is forwarded at most twice, to the leader and from there to the owner.

use std::collections::BTreeSet;

use axum::http::request::Parts;
use axum::response::IntoResponse;
use connect_api::{Bytes, Error, async_trait};
use connect_tasks::WorkerConfig;
use connect_tasks::host::PluginInfo;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderName, HeaderValue, LOCATION};
use hyper::{HeaderMap, Method, StatusCode, Uri};
use protocol::Collect;
use rest::{RestClient, RestRequest, path_segment};

use super::definition::parse_json;
use super::request::Parameters;
use super::response::{RestError, RestResult};
use crate::group::PluginDirectory;
use crate::herder::{LeaderClient, LeaderOperation, LeaderRequest, Signature};

const SIGNATURE: HeaderName = HeaderName::from_static("x-connect-authorization");
const ALGORITHM: HeaderName = HeaderName::from_static("x-connect-request-signature-algorithm");

/// The signature of an internal request (KIP-507).
pub(super) fn signature(headers: &HeaderMap) -> Option<Signature> {
    let text = |name| Some(headers.get(name)?.to_str().ok()?.to_owned());
    Some(Signature { algorithm: text(ALGORITHM)?, value: text(SIGNATURE)? })
}

/// The request for the next worker, or `None` if it must not be forwarded again.
pub(super) fn forwarded_request(head: &Parts, body: Bytes) -> Option<RestRequest> {
    let may_forward_again = match Parameters::of(&head.uri).flag("forward") {
        None => true,
        Some(true) => false,
        Some(false) => return None,
    };
    // Only the first value of a parameter counts.
    let query = head.uri.query().map(|query| format!("&{query}")).unwrap_or_default();
    let path = format!("{}?forward={may_forward_again}{query}", head.uri.path());
    let headers = select(&head.headers, [AUTHORIZATION, SIGNATURE, ALGORITHM]);
    Some(RestRequest { method: head.method.clone(), path, headers, body })
}

/// Returns the response of the worker at `url`, with a relative `Location`.
pub(super) async fn forward(client: &RestClient, url: &str, request: RestRequest) -> RestResult {
    let response = client.send(url, request).await.map_err(|error| {
        let message = format!("IO Error trying to forward REST request: {error}");
        RestError::new(StatusCode::INTERNAL_SERVER_ERROR, message)
    })?;
    let location = response.headers.get(LOCATION).and_then(|location| {
        HeaderValue::from_str(Uri::try_from(location.as_bytes()).ok()?.path()).ok()
    });
    let mut headers = select(&response.headers, [CONTENT_TYPE]);
    headers.extend(location.map(|path| (LOCATION, path)));
    Ok((response.status, headers, axum::body::Body::from(response.body)).into_response())
}

fn select(headers: &HeaderMap, names: impl IntoIterator<Item = HeaderName>) -> HeaderMap {
    names.into_iter().filter_map(|name| headers.get(&name).map(|it| (name, it.clone()))).collect()
}

/// The client that lists plugins. It is separate, so that no forwarded request gains its login.
pub(crate) fn plugin_directory(client: &RestClient, config: &WorkerConfig) -> RestClient {
    match config.password("klamm.rest.peer.credentials") {
        Some(credentials) => client.clone().with_credentials(credentials),
        None => client.clone(),
    }
}

#[async_trait]
impl LeaderClient for RestClient {
    async fn send(&self, request: LeaderRequest) -> Result<(), String> {
        let LeaderRequest { leader_url, connector, operation, body, signature } = request;
        let (method, resource) = match operation {
            LeaderOperation::PutTasks => (Method::POST, "tasks"),
            LeaderOperation::Fence => (Method::PUT, "fence"),
        };
        let path = format!("/connectors/{}/{resource}", path_segment(&connector));
        let mut request = RestRequest::new(method, path, body);
        if let Some(Signature { algorithm, value }) = signature {
            for (name, text) in [(ALGORITHM, algorithm), (SIGNATURE, value)] {
                let value = HeaderValue::try_from(text).map_err(|error| error.to_string())?;
                request.headers.insert(name, value);
            }
        }
        let response = self.send(&leader_url, request).await.map_err(|error| error.to_string())?;
        if response.status.is_success() { Ok(()) } else { Err(response.error_message()) }
    }
}

#[async_trait]
impl PluginDirectory for RestClient {
    async fn plugin_classes(&self, worker_url: &str) -> connect_api::Result<BTreeSet<String>> {
        let request = RestRequest::new(Method::GET, "/connector-plugins?connectorsOnly=false", "");
        let response = self.send(worker_url, request).await;
        let response = response.map_err(|error| Error::retriable(error.to_string()))?;
        if !response.status.is_success() {
            return Err(Error::failed(response.error_message()));
        }
        let plugins: Vec<PluginInfo> = parse_json(&response.body)?;
        Ok(plugins.into_iter().map(|plugin| plugin.class).collect_set())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_forwarded_twice_with_its_query_and_credentials() {
        let next = |path: &str| {
            let request = hyper::Request::post(path).header(AUTHORIZATION, "a").header("x", "y");
            forwarded_request(&request.body(()).unwrap().into_parts().0, Bytes::new())
        };
        let first = next("/connectors/a%2Fb/restart?onlyFailed=true").unwrap();
        assert_eq!(first.path, "/connectors/a%2Fb/restart?forward=true&onlyFailed=true");
        assert!(first.headers.keys().eq([&AUTHORIZATION]));
        assert!(next(&next(&first.path).unwrap().path).is_none());
    }
}
