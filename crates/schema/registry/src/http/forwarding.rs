//! Forwards a change to the instance that last claimed the topic, with the client's credentials.
//!
//! Invariants:
//! - A request is forwarded once; its recipient executes or refuses it.
//! - It is refused if another instance has been the writer since, which may have executed a retry.
//! - A deletion that may have arrived is not repeated, since `latest` may be another version.

use std::sync::Arc;
use std::time::Duration;

use client::state_topic::Claim;
use hyper::body::Bytes;
use hyper::header::AUTHORIZATION;
use hyper::http::request::Parts;
use hyper::{Method, Uri};
use net::http::{self, Client, ClientOptions};
use net::tls::TlsConnector;
use net::transport::Transport;
use tokio::time::{Instant, sleep, sleep_until};

use super::Reply;
use crate::api::error::{ApiError, ApiResult, FORWARDING_FAILED, UNKNOWN_LEADER};
use crate::registry::Registry;
use crate::topic::RETRY_BACKOFF;

/// Its value is the generation of the claim that the sender has seen.
const FORWARDED: &str = "klamm-forwarded";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const RESPONSE_BYTES_MAX: usize = 64 << 20;

pub(crate) struct Forwarder(Client);

struct Failure {
    cause: String,
    may_have_arrived: bool,
}

impl Forwarder {
    pub(crate) fn new(transport: Arc<dyn Transport>, tls: Option<TlsConnector>) -> Self {
        let mut options = ClientOptions::new(CONNECT_TIMEOUT, RESPONSE_BYTES_MAX);
        options.tls = tls;
        Self(Client::new(transport, options))
    }

    /// Makes one attempt. Returns none if the request is to be executed again.
    pub(super) async fn forward(
        &self,
        registry: &Registry,
        head: &Parts,
        body: &Bytes,
        deadline: Instant,
    ) -> ApiResult<Option<Reply>> {
        if head.headers.contains_key(FORWARDED) {
            return Err(no_writer());
        }
        let mut claims = registry.topic.state.claims.subscribe();
        let claim = claims.borrow_and_update().clone();
        let mut error = no_writer();
        if let Some(claim @ Claim { url, .. }) = claim.as_deref() {
            let abandoned =
                |cause: &str| Err(Failure { cause: cause.to_owned(), may_have_arrived: true });
            let is_other = |it: &Option<Arc<Claim>>| it.as_ref().is_some_and(|it| it.url != *url);
            let sent = tokio::select! {
                biased;
                sent = self.send(claim, head, body) => sent,
                _ = claims.wait_for(is_other) => abandoned("it was replaced"),
                () = sleep_until(deadline) => abandoned("timed out"),
            };
            match sent {
                Ok((_, body)) if body == error.body() => {}
                Ok(reply) => return Ok(Some(reply)),
                Err(Failure { cause, may_have_arrived }) => {
                    let message = format!(
                        "Error while forwarding the request to the writer at {url}: {cause}"
                    );
                    error = ApiError::new(FORWARDING_FAILED, message);
                    if may_have_arrived && head.method == Method::DELETE {
                        return Err(error);
                    }
                }
            }
        }
        sleep(RETRY_BACKOFF).await;
        if Instant::now() < deadline { Ok(None) } else { Err(error) }
    }

    async fn send(&self, claim: &Claim, head: &Parts, body: &Bytes) -> Result<Reply, Failure> {
        let unsent = |cause: &dyn std::fmt::Display| Failure {
            cause: cause.to_string(),
            may_have_arrived: false,
        };
        let path = head.uri.path_and_query().map_or("/", |it| it.as_str());
        let uri: Uri = format!("{}{path}", claim.url).parse().map_err(|error| unsent(&error))?;
        let mut request = hyper::Request::builder()
            .method(&head.method)
            .uri(&uri)
            .header(FORWARDED, claim.generation);
        if let Some(credentials) = head.headers.get(AUTHORIZATION) {
            request = request.header(AUTHORIZATION, credentials);
        }
        let request = http::with_body(request, body.clone()).map_err(|error| unsent(&error))?;
        let mut session = self.0.connect(&uri).await.map_err(|error| unsent(&error))?;
        let response = session.send(request).await;
        let response = response
            .map_err(|error| Failure { cause: error.to_string(), may_have_arrived: true })?;
        Ok((response.status(), response.into_body()))
    }
}

/// Refuses a request that was forwarded before the current writer's tenure.
pub(super) fn check_tenure(registry: &Registry, head: &Parts) -> ApiResult<()> {
    let generation =
        head.headers.get(FORWARDED).and_then(|it| it.to_str().ok()?.parse::<u32>().ok());
    let is_stale = generation.is_some_and(|it| it < registry.topic.snapshot().tenure_start);
    if is_stale { Err(no_writer()) } else { Ok(()) }
}

fn no_writer() -> ApiError {
    ApiError::new(UNKNOWN_LEADER, "Leader not known: no instance can write; see their logs")
}
