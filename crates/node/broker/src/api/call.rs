//! Defines the request that a handler receives, and the ways in which a handler responds to it.

use crate::api::ListenerKind;
use context::quotas::throttle_time_ms;
use futures_util::TryFutureExt;
use net::framing::Frame;
use net::request_context::RequestContext;
use net::server::{Answer, Handled, Outcome, Reply, ReplyError, Request};
use protocol::wire::{DecodeError, Message, Reader};
use std::time::Duration;
use thiserror::Error;

/// A request that is passed to its handler. The listener supports the request's API and version,
/// except that an ApiVersions request may have any version.
#[derive(Debug)]
pub(crate) struct Call {
    pub context: RequestContext,
    pub listener: ListenerKind,
    /// The bytes of the whole request. Dropping the frame returns its bytes to the memory budget
    /// for requests.
    pub frame: Frame,
    /// The position in `frame` at which the request body begins, after the header.
    pub body_position: usize,
    /// The throttle time that the request quota imposes on the client for this request.
    pub throttle: Duration,
}

/// An error after which the node sends no response and closes the connection, as Kafka does.
#[derive(Debug, Error)]
pub(crate) enum Unanswerable {
    /// The request body cannot be decoded.
    #[error("read request body: {0}")]
    Malformed(#[from] DecodeError),
    /// The response cannot be encoded.
    #[error(transparent)]
    Reply(#[from] ReplyError),
    /// The request is rejected for the given reason, which no response can convey.
    #[error("{0}")]
    Refused(String),
}

impl Call {
    /// Wraps a received request for its handler. `throttle` is the client's throttle time from the
    /// request quota.
    pub(crate) fn new(request: Request, listener: ListenerKind, throttle: Duration) -> Self {
        Self {
            context: request.context,
            listener,
            frame: request.frame,
            body_position: request.body_position,
            throttle,
        }
    }

    /// Returns the bytes of the request body, which follow the header.
    pub(crate) fn body(&self) -> &[u8] {
        &self.frame.bytes()[self.body_position..]
    }

    /// Decodes the request body as a message of type `M`.
    ///
    /// # Errors
    /// Fails if the body is malformed or has too many array elements.
    pub(crate) fn decode<'a, M: Message<'a>>(&'a self) -> Result<M, Unanswerable> {
        let mut reader = Reader::for_request(self.body());
        Ok(M::decode(&mut reader, self.context.api_version)?)
    }

    /// Returns the client's throttle time in milliseconds, for the `throttle_time_ms` field of a
    /// response.
    pub(crate) fn throttle_time_ms(&self) -> i32 {
        throttle_time_ms(self.throttle)
    }

    /// Encodes `message` as the response, in the request's version.
    ///
    /// # Errors
    /// Fails if the response cannot be encoded.
    pub(crate) fn answer<'m>(&self, message: &impl Message<'m>) -> Result<Handled, Unanswerable> {
        Ok(Handled::Done(answer(&self.context, message, self.throttle)?))
    }
}

impl Unanswerable {
    /// Returns the outcome that closes the connection, with this error as the reason.
    pub(crate) fn close(&self) -> Answer {
        Answer::close(self.to_string())
    }
}

/// Encodes `message` as the response to the request of `context`, and throttles the client for
/// `throttle`.
///
/// # Errors
/// Fails if the response cannot be encoded.
pub(crate) fn answer<'m>(
    context: &RequestContext,
    message: &impl Message<'m>,
    throttle: Duration,
) -> Result<Answer, Unanswerable> {
    let reply = Reply::new(context, message, Vec::new())?;
    Ok(Answer { outcome: Outcome::Reply(reply), throttle })
}

/// Defers the response until the future `answer` completes. The next request on the connection
/// waits until then, unless both requests are Produce requests.
pub(crate) fn later(
    answer: impl Future<Output = Result<Answer, Unanswerable>> + Send + 'static,
) -> Handled {
    // An async block around the future would store the future twice and copy it.
    Handled::Later(Box::pin(answer.unwrap_or_else(|error| error.close())))
}
