//! HTTP for the REST API: media types, bodies, and the way of a request through the access checks
//! to the registry or to the writer.

mod access;
mod forwarding;
mod users;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::{ACCEPT, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{HeaderMap, Method, Response, StatusCode};
use net::BoxFuture;
use net::http::Body;
use rest::Activity;
use tokio::time::{Instant, timeout};

use crate::api::Request;
use crate::api::error::{ApiError, ApiResult, BAD_REQUEST};
use crate::audit::Caller;
use crate::metrics::Counters;
use crate::registry::{Executed, Registry};
pub(crate) use access::Access;
pub(crate) use forwarding::Forwarder;
pub(crate) use users::Accounts;

/// In the order of preference.
const MEDIA_TYPES: [&str; 3] = [
    "application/vnd.schemaregistry.v1+json",
    "application/vnd.schemaregistry+json",
    "application/json",
];
const BODY_BYTES_MAX: usize = 4 << 20;
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// The routes of one listener.
pub(crate) struct Service {
    pub(crate) registry: Arc<Registry>,
    pub(crate) forwarder: Arc<Forwarder>,
    pub(crate) counters: Arc<Counters>,
    pub(crate) access: Access,
}

/// A status and a body.
type Reply = (StatusCode, Bytes);

impl rest::Service for Service {
    fn respond<'a>(
        &'a self,
        request: hyper::Request<Incoming>,
        peer: SocketAddr,
        activity: &'a Activity,
    ) -> BoxFuture<'a, Response<Body>> {
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let reply = self.reply(&head, body, peer, activity).await;
            let (status, body) = reply.unwrap_or_else(|error| {
                let status = StatusCode::from_u16(error.status())
                    .unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
                (status, error.body().into())
            });
            self.counters.count_response(status);
            let mut response = Response::new(net::http::boxed(Full::new(body)));
            *response.status_mut() = status;
            let media_type = response_type(&head.headers).unwrap_or(MEDIA_TYPES[0]);
            response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
            self.access.add_headers(&head.headers, &mut response);
            response
        })
    }

    fn log_failure(&self, message: &str) {
        tracing::debug!("{message}");
    }
}

impl Service {
    async fn reply(
        &self,
        head: &Parts,
        body: Incoming,
        peer: SocketAddr,
        activity: &Activity,
    ) -> ApiResult<Reply> {
        self.access.check_origin(&head.headers)?;
        // A browser sends no credentials with a preflight request.
        if head.method == Method::OPTIONS {
            return Ok((StatusCode::OK, Bytes::new()));
        }
        let mut caller = self.access.check_credentials(&head.headers, peer)?;
        response_type(&head.headers).ok_or_else(|| status_error(StatusCode::NOT_ACCEPTABLE))?;
        let body = if [Method::POST, Method::PUT].contains(&head.method) {
            read(&head.headers, body).await?
        } else {
            Bytes::new()
        };
        let _busy = activity.busy();
        forwarding::check_tenure(&self.registry, head)?;
        let reply = self.execute(head, &body, &mut caller).await;
        caller.status = Some(reply.as_ref().map_or_else(ApiError::status, |it| it.0.as_u16()));
        reply
    }

    async fn execute(&self, head: &Parts, body: &Bytes, caller: &mut Caller) -> ApiResult<Reply> {
        let path = head.uri.path_and_query().map_or("/", |it| it.as_str());
        let request = Arc::new(Request::new(head.method.as_str(), path, body.to_vec())?);
        let deadline = Instant::now() + self.registry.timeout;
        loop {
            match self.registry.execute(&request, caller, deadline).await? {
                Executed::Body(body) if body.is_empty() => {
                    return Ok((StatusCode::NO_CONTENT, Bytes::new()));
                }
                Executed::Body(body) => return Ok((StatusCode::OK, body.into())),
                Executed::NeedsWriter => {}
            }
            // Boxed, so that the future of every other request stays small.
            if let Some(reply) =
                Box::pin(self.forwarder.forward(&self.registry, head, body, deadline)).await?
            {
                return Ok(reply);
            }
        }
    }
}

async fn read(headers: &HeaderMap, body: Incoming) -> ApiResult<Bytes> {
    let is_supported =
        |name: &str| MEDIA_TYPES.contains(&name) || name == "application/octet-stream";
    if !media_types(headers, &CONTENT_TYPE).all(|name| is_supported(&name)) {
        let message =
            format!("HTTP 415 Unsupported Media Type; set Content-Type: {}", MEDIA_TYPES[0]);
        return Err(ApiError::new(415, message));
    }
    match timeout(BODY_TIMEOUT, Limited::new(body, BODY_BYTES_MAX).collect()).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => {
            Err(status_error(StatusCode::PAYLOAD_TOO_LARGE))
        }
        Ok(Err(error)) => Err(ApiError::new(BAD_REQUEST, format!("Read the body: {error}"))),
        Err(_) => Err(status_error(StatusCode::REQUEST_TIMEOUT)),
    }
}

/// None if the client accepts none of ours.
fn response_type(headers: &HeaderMap) -> Option<&'static str> {
    let accepted = Vec::from_iter(media_types(headers, &ACCEPT));
    let named = MEDIA_TYPES.into_iter().find(|name| accepted.iter().any(|it| it == name));
    let accepts_any = accepted.is_empty()
        || accepted.iter().any(|it| ["*", "*/*", "application/*"].contains(&&**it));
    named.or(accepts_any.then_some(MEDIA_TYPES[0]))
}

/// In lower case, and without their parameters.
fn media_types(headers: &HeaderMap, name: &HeaderName) -> impl Iterator<Item = String> {
    let lists = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
    let names = lists.flat_map(|list| list.split(',')).filter_map(|item| item.split(';').next());
    names.map(|name| name.trim().to_ascii_lowercase()).filter(|name| !name.is_empty())
}

fn status_error(status: StatusCode) -> ApiError {
    ApiError::new(status.as_u16().into(), format!("HTTP {status}"))
}
