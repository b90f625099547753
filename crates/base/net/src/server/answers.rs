//! The writing side of a server connection. It sends the responses in the order of the requests,
//! combines small responses into one write, and sends large file slices without copying.
//!
//! Invariant: once a response has started, it is either sent completely or the connection is
//! closed.

use super::connection::Shared;
use super::flow::Flow;
use super::observer::{CloseReason, RequestSizes, RequestTimes};
use super::output::{Output, SharedWriter};
use super::reply::ReplySummary;
use super::service::{Answer, Outcome};
use crate::BoxFuture;
use crate::request_context::RequestContext;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;
use tokio::sync::mpsc::{self, error::TryRecvError};
use tokio::task::coop::unconstrained;
use tokio::time::Instant;

/// A request whose handler has returned, but whose response has not been sent yet.
pub(super) struct Pending {
    pub(super) context: RequestContext,
    pub(super) request_bytes: usize,
    pub(super) started_at: Instant,
    pub(super) handled_at: Instant,
    pub(super) stage: Stage,
}

pub(super) enum Stage {
    /// The response is complete. The `Instant` is the time at which it was completed.
    Done(Answer, Instant),
    Later(BoxFuture<'static, Answer>),
}

struct Outgoing<'a> {
    shared: &'a Shared,
    flow: &'a Flow,
    output: Output<'a>,
    /// The responses that were added to `output` but not flushed yet, with the data to report to
    /// the observer after the flush.
    unflushed: Vec<(RequestContext, RequestTimes, RequestSizes, ReplySummary)>,
}

/// Writes the queued responses in order, and then shuts down the output. Stops when the queue is
/// closed and empty, or at the first incomplete response once the client has disconnected or is
/// being disconnected. Fails if a write fails or a handler closes the connection.
pub(super) async fn write(
    shared: &Shared,
    writer: SharedWriter,
    mut queue: mpsc::Receiver<Box<Pending>>,
    flow: &Flow,
) -> Result<(), CloseReason> {
    let mut outgoing = Outgoing {
        shared,
        flow,
        output: Output::new(writer, &shared.timers, shared.config.timeouts.idle),
        unflushed: Vec::new(),
    };
    loop {
        let pending = match queue.try_recv() {
            Ok(pending) => Some(pending),
            Err(TryRecvError::Disconnected) => None,
            Err(TryRecvError::Empty) => {
                outgoing.flush().await?;
                next(&mut queue).await
            }
        };
        let Some(pending) = pending else {
            break;
        };
        if !outgoing.answer(*pending).await? {
            break;
        }
    }
    outgoing.flush().await?;
    outgoing.output.shut_down().await
}

/// Receives the next entry of the response queue without registering a waker. No waker is needed,
/// because the reading side fills the queue in the same task, just before the writing side is
/// polled. A task that woke itself would also wake an idle worker thread for nothing.
async fn next(queue: &mut mpsc::Receiver<Box<Pending>>) -> Option<Box<Pending>> {
    poll_fn(|_| match queue.try_recv() {
        Ok(pending) => Poll::Ready(Some(pending)),
        Err(TryRecvError::Disconnected) => Poll::Ready(None),
        Err(TryRecvError::Empty) => Poll::Pending,
    })
    .await
}

impl Outgoing<'_> {
    /// Waits for the response to one request, and adds the response to the output. Returns false if
    /// the response is still incomplete when the client disconnects or is being disconnected.
    async fn answer(&mut self, pending: Pending) -> Result<bool, CloseReason> {
        let has_waited = matches!(pending.stage, Stage::Later(_));
        let (answer, completed_at) = match pending.stage {
            Stage::Done(answer, completed_at) => (answer, Some(completed_at)),
            Stage::Later(later) => match self.complete(later).await? {
                Some(answer) => (answer, None),
                None => return Ok(false),
            },
        };
        let send_started_at = Instant::now();
        let (response_bytes, summary) = match answer.outcome {
            Outcome::Reply(mut reply) => {
                let (size, summary) = (reply.size(), std::mem::take(&mut reply.summary));
                self.output.add(reply).await?;
                (size, summary)
            }
            Outcome::NoReply => (0, ReplySummary::default()),
            Outcome::Close { cause } => {
                self.flush().await?;
                return Err(CloseReason::Handler(cause));
            }
        };
        if answer.throttle > Duration::ZERO {
            self.flow.mute_until(send_started_at + answer.throttle);
        }
        if has_waited {
            self.flow.end_wait(pending.request_bytes, pending.handled_at, send_started_at);
        }
        let times = RequestTimes {
            received_at: pending.context.received_at,
            started_at: pending.started_at,
            handled_at: pending.handled_at,
            completed_at: completed_at.unwrap_or(send_started_at),
            send_started_at,
            sent_at: send_started_at,
        };
        let sizes = RequestSizes { request_bytes: pending.request_bytes, response_bytes };
        self.flow.note_transfer(pending.request_bytes + response_bytes, send_started_at);
        self.unflushed.push((pending.context, times, sizes, summary));
        Ok(true)
    }

    /// Waits for a delayed response. If the response is not ready, flushes the earlier responses
    /// while waiting. Returns `None` if the response is still incomplete when the client
    /// disconnects or is being disconnected.
    async fn complete(
        &mut self,
        mut later: BoxFuture<'static, Answer>,
    ) -> Result<Option<Answer>, CloseReason> {
        let flow = self.flow;
        // No waker is needed for the end of reading, because the reading side runs in the same
        // task, just before this future is polled.
        let mut waiting = poll_fn(|context| {
            if !flow.has_reading_ended() {
                return later.as_mut().poll(context).map(|answer| Ok(Some(answer)));
            }
            // Reading has ended, so poll the response one last time. Disable tokio's cooperative
            // yielding, which would make a ready response look pending.
            match Pin::new(&mut unconstrained(&mut later)).poll(context) {
                Poll::Ready(answer) => Poll::Ready(Ok(Some(answer))),
                Poll::Pending => Poll::Ready(Ok(None)),
            }
        });
        if self.unflushed.is_empty() {
            return waiting.await;
        }
        let first_poll = poll_fn(|context| Poll::Ready(Pin::new(&mut waiting).poll(context))).await;
        if let Poll::Ready(answer) = first_poll {
            return answer;
        }
        // Flush and wait concurrently. The response's future may hold a lock, so a client that does
        // not read must not keep the future from being polled.
        let ((), answer) = tokio::try_join!(biased; self.flush(), waiting)?;
        Ok(answer)
    }

    async fn flush(&mut self) -> Result<(), CloseReason> {
        if self.unflushed.is_empty() {
            return Ok(());
        }
        self.output.flush().await?;
        let sent_at = Instant::now();
        for (context, times, sizes, summary) in self.unflushed.drain(..) {
            self.flow.end_request(sent_at);
            let times = RequestTimes { sent_at, ..times };
            self.shared.observer.request_answered(&context, &times, sizes, &summary);
        }
        Ok(())
    }
}
