//! One request on its way through a handler: its context, its bytes, and how it is answered.

use crate::api::ListenerKind;
use context::quotas::throttle_time_ms;
use net::framing::Frame;
use net::request_context::RequestContext;
use net::server::{Answer, Handled, Outcome, Reply, ReplyError, Request};
use protocol::wire::{DecodeError, Message, Reader};
use std::future::poll_fn;
use std::time::Duration;
use thiserror::Error;

/// A request whose version is served.
#[derive(Debug)]
pub(crate) struct Call {
    pub context: RequestContext,
    pub listener: ListenerKind,
    /// All its bytes. Dropping them gives their share of the budget back.
    pub frame: Frame,
    /// The position of the body in them.
    pub body_position: usize,
    /// For how long the client is held back, for having sent a request at all.
    pub throttle: Duration,
}

/// An error for which a request is not answered and its connection closed, as in Kafka.
#[derive(Debug, Error)]
pub(crate) enum Unanswerable {
    /// It cannot be read.
    #[error("read request body: {0}")]
    Malformed(#[from] DecodeError),
    /// The answer cannot be written.
    #[error(transparent)]
    Reply(#[from] ReplyError),
    /// There is nothing that could be answered.
    #[error("{0}")]
    Refused(String),
}

impl Call {
    /// A request that is held back for `throttle`.
    pub(crate) fn new(request: Request, listener: ListenerKind, throttle: Duration) -> Self {
        Self {
            context: request.context,
            listener,
            frame: request.frame,
            body_position: request.body_position,
            throttle,
        }
    }

    /// The bytes behind the header.
    pub(crate) fn body(&self) -> &[u8] {
        &self.frame.bytes()[self.body_position..]
    }

    /// Reads the body.
    ///
    /// # Errors
    /// When it is malformed, or has too many array elements.
    pub(crate) fn decode<'a, M: Message<'a>>(&'a self) -> Result<M, Unanswerable> {
        let mut reader = Reader::for_request(self.body());
        Ok(M::decode(&mut reader, self.context.api_version)?)
    }

    /// For how long the client is held back, as answers say it.
    pub(crate) fn throttle_time_ms(&self) -> i32 {
        throttle_time_ms(self.throttle)
    }

    /// Answers in the version of the request.
    ///
    /// # Errors
    /// When the answer cannot be written.
    pub(crate) fn answer<'m>(&self, message: &impl Message<'m>) -> Result<Handled, Unanswerable> {
        Ok(Handled::Done(answer(&self.context, message, self.throttle)?))
    }
}

impl Unanswerable {
    /// Closes the connection.
    pub(crate) fn close(&self) -> Answer {
        Answer::close(self.to_string())
    }
}

/// The answer to the request of `context`, whose client is held back for `throttle`.
///
/// # Errors
/// When it cannot be written.
pub(crate) fn answer<'m>(
    context: &RequestContext,
    message: &impl Message<'m>,
    throttle: Duration,
) -> Result<Answer, Unanswerable> {
    let reply = Reply::new(context, message, Vec::new())?;
    Ok(Answer { outcome: Outcome::Reply(reply), throttle })
}

/// Responds once the future completes. The next request of the connection waits for that, unless
/// both are Produce requests.
pub(crate) fn later(
    answer: impl Future<Output = Result<Answer, Unanswerable>> + Send + 'static,
) -> Handled {
    // An async block around the future would hold it twice, and copy it.
    let mut answer = Box::pin(answer);
    Handled::Later(Box::pin(poll_fn(move |context| {
        answer.as_mut().poll(context).map(|answer| answer.unwrap_or_else(|it| it.close()))
    })))
}
