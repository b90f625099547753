//! Server-sent events.
//!
//! Invariants:
//! - A stream buffers one event, so a slow tab slows its producer down and uses no more memory.
//! - The producer is dropped when the tab disconnects.
//! - A stream ends with the event `end` or `failure`, so a page can detect an interruption.

use std::convert::Infallible;
use std::time::Duration;

use axum::response::sse::{Event, KeepAlive};
use axum::response::{IntoResponse, Response, Sse};
use futures_util::stream::poll_fn;
use serde::Serialize;
use tokio::sync::mpsc;

use crate::error::{ApiError, Result};

const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// The sending end of a stream.
#[derive(Debug, Clone)]
pub(crate) struct Sink(mpsc::Sender<Event>);

/// Responds with the events that `produce` sends.
pub(crate) fn stream<F>(produce: impl FnOnce(Sink) -> F) -> Response
where
    F: Future<Output = Result<()>> + Send + 'static,
{
    let (sender, mut receiver) = mpsc::channel(1);
    let sink = Sink(sender);
    let producing = produce(sink.clone());
    net::spawn(async move {
        tokio::select! {
            biased;
            () = sink.0.closed() => Ok(()),
            result = producing => match result {
                Ok(()) => sink.send("end", &()).await,
                Err(error) => sink.send("failure", &error.message).await,
            },
        }
    });
    let events =
        poll_fn(move |context| receiver.poll_recv(context).map(|it| it.map(Ok::<_, Infallible>)));
    let events = Sse::new(events).keep_alive(KeepAlive::new().interval(KEEP_ALIVE_INTERVAL));
    // Without the second header, nginx holds events back.
    ([("cache-control", "no-store"), ("x-accel-buffering", "no")], events).into_response()
}

impl Sink {
    /// Sends `data` as JSON; waits while the tab is behind.
    pub(crate) async fn send(&self, name: &'static str, data: &impl Serialize) -> Result<()> {
        let event = Event::default().event(name).json_data(data).map_err(ApiError::unavailable)?;
        self.0.send(event).await.map_err(|_| ApiError::unavailable("the page was closed"))
    }
}

#[cfg(test)]
mod tests {
    use axum::body::to_bytes;

    use super::*;

    #[tokio::test]
    async fn an_error_is_the_last_event() {
        let response = stream(|sink| async move {
            sink.send("line", &"a\n\nb").await?;
            Err(ApiError::not_found("gone"))
        });
        let expected = "event: line\ndata: \"a\\n\\nb\"\n\nevent: failure\ndata: \"gone\"\n\n";
        assert_eq!(to_bytes(response.into_body(), 1000).await.unwrap(), expected);
    }

    #[tokio::test]
    async fn the_producer_is_dropped_with_the_response() {
        let (alive, dropped) = tokio::sync::oneshot::channel::<()>();
        drop(stream(|_| async move {
            let _alive = alive;
            std::future::pending().await
        }));
        assert!(dropped.await.is_err());
    }
}
