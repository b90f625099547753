//! The interface between a server and the handlers of its requests.
//!
//! A request starts only after the response to the previous request on its connection is complete,
//! as in Kafka. Clients rely on it: a later response never shows older state than an earlier one.
//! The one exception is a run of requests of an API that [`Service::is_pipelined`]. They start in
//! order while earlier ones still wait ([`Handled::Later`]), and their responses leave in order.

use super::reply::Reply;
use crate::BoxFuture;
use crate::frame_budget::FrameBudget;
use crate::framing::Frame;
use crate::request_context::RequestContext;
use protocol::ApiKey;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

pub trait Service: Send + Sync + 'static {
    /// Handles one request up to the point where it only has to wait. The future runs to its end
    /// even if the client disconnects, except when a drain times out.
    fn call(self: Arc<Self>, request: Request) -> BoxFuture<'static, Handled>;

    /// Whether a request of this API may start while earlier requests of the same API wait. Only
    /// for APIs where a client cannot observe the difference.
    fn is_pipelined(&self, _api_key: ApiKey) -> bool {
        false
    }

    /// A second budget for a request, given its first bytes: that of the resource that it will wait
    /// for.
    fn share(&self, _start: &[u8]) -> Option<FrameBudget> {
        None
    }

    /// Signals that requests are blocked and may never complete. On each change, the clients that
    /// have been waiting for a response for the given time are disconnected.
    fn stalls(&self) -> Option<watch::Receiver<Duration>> {
        None
    }
}

/// One request, as received.
#[derive(Debug)]
pub struct Request {
    pub context: RequestContext,
    /// The whole frame. Dropping it returns its bytes to the budget.
    pub frame: Frame,
    /// Position of the body in the frame.
    pub body_position: usize,
}

/// The state of a request after its handler has returned.
pub enum Handled {
    Done(Answer),
    /// The response has to wait. The future is polled once all earlier responses of the connection
    /// are complete, and dropped when the client disconnects.
    Later(BoxFuture<'static, Answer>),
}

/// The end of a request.
#[derive(Debug)]
pub struct Answer {
    pub outcome: Outcome,
    /// Time for which the connection is not read afterwards, because a quota is exceeded (KIP-219).
    pub throttle: Duration,
}

/// The reaction to a request.
#[derive(Debug)]
pub enum Outcome {
    Reply(Reply),
    /// No answer, as for a produce with acks=0.
    NoReply,
    /// No answer; the connection is closed after the answers before.
    Close {
        /// The reason, for the log.
        cause: String,
    },
}

impl Request {
    /// The bytes after the header.
    pub fn body(&self) -> &[u8] {
        &self.frame.bytes()[self.body_position..]
    }
}

impl Answer {
    /// An answer without throttling.
    pub const fn of(outcome: Outcome) -> Self {
        Self { outcome, throttle: Duration::ZERO }
    }

    /// Closes the connection.
    pub fn close(cause: impl Into<String>) -> Self {
        let cause = cause.into();
        Self::of(Outcome::Close { cause })
    }
}

impl From<Reply> for Answer {
    fn from(reply: Reply) -> Self {
        Self::of(Outcome::Reply(reply))
    }
}

impl fmt::Debug for Handled {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done(answer) => answer.fmt(formatter),
            Self::Later(_) => formatter.write_str("Later"),
        }
    }
}
