//! The steps around every request: its origin, authentication, limits, routing, forwarding and
//! headers.
//!
//! Invariant: the memory of request bodies is bounded, and grows only with the bytes received.

use std::env;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use connect_api::{Bytes, Result};
use connect_tasks::{WorkerConfig, WorkerMode};
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::header::{HOST, HeaderValue, LOCATION, WWW_AUTHENTICATE};
use hyper::service::Service as _;
use hyper::{Method, Request, StatusCode, Uri};
use hyper_util::service::TowerToHyperService;
use net::{BoxFuture, http};
use rest::{Activity, RestClient, Users};
use security::java_options::JavaOptions;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;
use tracing::{debug, info};

use super::api::Api;
use super::authentication::load_users;
use super::browsers::BrowserCheck;
use super::headers::{ResponseHeaders, is_preflight};
use super::passwords::PasswordFilter;
use super::peers;
use super::response::{Owner, RestError, RestResult};

const BODY_BYTES_MAX: u32 = 16 << 20;
const ALL_BODIES_BYTES_MAX: usize = 128 << 20;
const BODY_TIMEOUT: Duration = Duration::from_secs(30);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(90);

/// Responds to the requests of one listener.
pub(super) struct Service {
    router: TowerToHyperService<Router>,
    scheme: &'static str,
    browsers: Option<BrowserCheck>,
    policy: Arc<Policy>,
}

/// The settings, limits and clients that all listeners share.
pub(super) struct Policy {
    users: Option<Users>,
    /// `None` if every client has to log in.
    passwords: Option<PasswordFilter>,
    has_peers: bool,
    headers: ResponseHeaders,
    body_bytes: Semaphore,
    client: RestClient,
    api: Api,
}

impl rest::Service for Service {
    fn respond<'a>(
        &'a self,
        request: Request<Incoming>,
        peer: SocketAddr,
        activity: &'a Activity,
    ) -> BoxFuture<'a, Response<http::Body>> {
        Box::pin(async move { self.handle(request, peer, activity).await.map(http::boxed) })
    }

    fn log_failure(&self, message: &str) {
        debug!("{message}");
    }
}

impl Service {
    pub(super) fn new(
        router: Router,
        scheme: &'static str,
        browsers: Option<BrowserCheck>,
        policy: Arc<Policy>,
    ) -> Self {
        Self { router: TowerToHyperService::new(router), scheme, browsers, policy }
    }

    async fn handle(
        &self,
        request: Request<Incoming>,
        peer: SocketAddr,
        activity: &Activity,
    ) -> Response {
        let (mut head, body) = request.into_parts();
        head.uri = without_outer_slashes(&head.uri).unwrap_or(head.uri);
        let checked =
            self.browsers.as_ref().map(|it| it.check(&head.headers, &self.policy.headers));
        let mut response = if let Some(Err(error)) = checked {
            error.into_response()
        } else if is_preflight(&head) {
            StatusCode::OK.into_response()
        } else if self.policy.admits(&head) {
            self.process(&head, body, activity).await.into_response()
        } else {
            let challenge = [(WWW_AUTHENTICATE, r#"Basic realm="Kafka Connect", charset="UTF-8""#)];
            (StatusCode::UNAUTHORIZED, challenge, "User cannot access the resource.")
                .into_response()
        };
        if let Some(location) = self.absolute_location(&head, &response) {
            response.headers_mut().insert(LOCATION, location);
        }
        self.policy.headers.apply(&head, net::clock::wall_ms(), response.headers_mut());
        let (Parts { method, uri, .. }, status) = (head, response.status().as_u16());
        let client = peer.ip().to_canonical();
        if method.is_safe() {
            debug!("{client} {method} {uri} {status}");
        } else {
            info!("{client} {method} {uri} {status}");
        }
        response
    }

    async fn process(&self, head: &Parts, body: Incoming, activity: &Activity) -> RestResult {
        let body = timeout(BODY_TIMEOUT, self.policy.read_body(body, activity)).await;
        let (mut body, _reserved) = body.or(Err(StatusCode::REQUEST_TIMEOUT))??;
        let _busy = activity.busy();
        let Some(filter) = &self.policy.passwords else { return self.route(head, body).await };
        let exchange = in_time(filter.restore(head, &mut body)).await??;
        let response = self.route(head, body).await?;
        match exchange {
            Some(exchange) => in_time(filter.hide(exchange, response)).await?,
            None => Ok(response),
        }
    }

    async fn route(&self, head: &Parts, body: Bytes) -> RestResult {
        let request = Request::from_parts(head.clone(), Body::from(body.clone()));
        let Ok(mut response) = in_time(self.router.call(request)).await?;
        if let Some(Owner(url)) = response.extensions_mut().remove()
            && let Some(request) = peers::forwarded_request(head, body)
        {
            response = peers::forward(&self.policy.client, &url, request).await?;
            if let Ok(services) = self.policy.api.services().await {
                services.herder.refresh().await;
            }
        }
        Ok(response)
    }

    fn absolute_location(&self, head: &Parts, response: &Response) -> Option<HeaderValue> {
        let path = response.headers().get(LOCATION)?.to_str().ok()?;
        let host = head.headers.get(HOST)?.to_str().ok()?;
        format!("{}://{host}{path}", self.scheme).try_into().ok()
    }
}

impl Policy {
    pub(super) fn new(config: &WorkerConfig, client: RestClient, api: Api) -> Result<Self> {
        Ok(Self {
            users: load_users(config, &JavaOptions::of_environment(|name| env::var(name).ok()))?,
            passwords: None,
            has_peers: config.mode() == WorkerMode::Distributed,
            headers: ResponseHeaders::new(config)?,
            body_bytes: Semaphore::new(ALL_BODIES_BYTES_MAX),
            client,
            api,
        })
    }

    pub(super) fn hide_passwords(&mut self) {
        self.passwords = Some(PasswordFilter::new(self.api.clone()));
    }

    pub(super) const fn requires_password(&self) -> bool {
        self.users.is_some()
    }

    pub(super) fn warning(&self, config: &WorkerConfig) -> Option<String> {
        let is_unsigned = self.has_peers && config.string("connect.protocol") != "sessioned";
        let warning = "any REST client can write task configurations without a password; set \
                       connect.protocol=sessioned, so that requests between workers are signed";
        (self.requires_password() && is_unsigned).then(|| warning.to_owned())
    }

    /// Workers have no password for each other. The herder checks their signatures instead.
    fn admits(&self, head: &Parts) -> bool {
        let segments: Vec<_> = head.uri.path().split('/').collect();
        let is_internal = matches!(
            (&head.method, &segments[..]),
            (&Method::POST, ["", "connectors", _, "tasks"])
                | (&Method::PUT, ["", "connectors", _, "fence"])
        );
        (self.has_peers && is_internal)
            || self.users.as_ref().is_none_or(|users| users.admits(&head.headers))
    }

    async fn read_body(
        &self,
        mut body: Incoming,
        activity: &Activity,
    ) -> RestResult<(Bytes, SemaphorePermit<'_>)> {
        let reserve = |count: usize| {
            self.body_bytes.try_acquire_many(count as u32).or(Err(StatusCode::SERVICE_UNAVAILABLE))
        };
        let (mut bytes, mut reserved) = (Vec::new(), reserve(0)?);
        while body.size_hint().lower().saturating_add(bytes.len() as u64) <= BODY_BYTES_MAX.into() {
            let Some(frame) = body.frame().await else { return Ok((bytes.into(), reserved)) };
            let data = frame.or(Err(StatusCode::BAD_REQUEST))?.into_data().unwrap_or_default();
            reserved.merge(reserve(data.len())?);
            bytes.extend_from_slice(&data);
            activity.touch();
        }
        let message = format!("The request body is larger than {BODY_BYTES_MAX} bytes");
        Err(RestError::new(StatusCode::PAYLOAD_TOO_LARGE, message))
    }
}

async fn in_time<T>(step: impl Future<Output = T>) -> RestResult<T> {
    let timed_out = |_| RestError::new(StatusCode::INTERNAL_SERVER_ERROR, "Request timed out");
    timeout(REQUEST_TIMEOUT, step).await.map_err(timed_out)
}

/// Scripts write `/connectors/`, and append paths to URLs that end with a slash.
fn without_outer_slashes(uri: &Uri) -> Option<Uri> {
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    format!("/{}{query}", uri.path().trim_matches('/')).parse().ok()
}
