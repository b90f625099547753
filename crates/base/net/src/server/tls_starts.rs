//! Starts the TLS handshakes of a listener in turn, and lets those in progress continue first.
//!
//! The first step of a handshake is the expensive one. If a burst of connections all took it before
//! any took its second step, they would finish together, and their logins and first requests would
//! queue ahead of the requests of other clients.
//!
//! Invariant: a connection takes its turn after its first byte and ends it before its handshake, so
//! a slow client delays no other.

use std::io::Cursor;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::task::yield_now;

pub(super) type Source = Box<dyn AsyncRead + Send + Unpin>;

/// A turn for each worker of the runtime that runs the handshakes.
#[derive(Debug)]
pub(super) struct TlsStarts(Semaphore);

impl TlsStarts {
    pub(super) fn new(runtime: &Handle) -> Self {
        Self(Semaphore::new(runtime.metrics().num_workers()))
    }

    /// Returns the reader of a connection, with all its bytes, when the handshake may start.
    pub(super) async fn wait_for_turn(&self, mut reader: Source) -> Source {
        let Ok(first) = reader.read_u8().await else {
            // The handshake reports the end of the connection.
            return reader;
        };
        let _turn = self.0.acquire().await;
        yield_now().await;
        Box::new(Cursor::new([first]).chain(reader))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::{Arc, Mutex};
    use tokio::task::JoinSet;

    #[tokio::test]
    async fn a_handshake_continues_before_the_next_starts_and_a_silent_client_delays_none() {
        let starts = Arc::new(TlsStarts::new(&Handle::current()));
        let (_silent_client, silent) = tokio::io::duplex(1);
        let waiting = Arc::clone(&starts);
        crate::spawn(async move { drop(waiting.wait_for_turn(Box::new(silent)).await) });
        let (steps, mut handshakes) = (Arc::new(Mutex::new(String::new())), JoinSet::new());
        for hello in ["a1", "b1", "c1"] {
            let (starts, steps) = (Arc::clone(&starts), Arc::clone(&steps));
            handshakes.spawn(async move {
                let mut received = String::new();
                let mut reader = starts.wait_for_turn(Box::new(hello.as_bytes())).await;
                reader.read_to_string(&mut received).await.unwrap();
                steps.lock().unwrap().push_str(&received);
                // The client's response arrives as a wakeup.
                crate::spawn(async move { steps.lock().unwrap().push('2') }).await.unwrap();
            });
        }
        handshakes.join_all().await;
        assert_eq!(*steps.lock().unwrap(), "a12b12c12");
    }
}
