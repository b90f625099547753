//! Notices that a worker's process has died, seconds before its session expires.
//!
//! A worker counts as dead while its REST port refuses connections after it has accepted one. A
//! timeout, or an address that never worked from here, proves nothing.
//!
//! Invariant: this only changes the statuses in responses. Jobs move when the session expires.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Whether each worker that has been reached is dead, by worker id (`host:port`).
#[derive(Default)]
pub(crate) struct Liveness(watch::Sender<BTreeMap<String, bool>>);

impl Liveness {
    pub(crate) const PROBE_INTERVAL: Duration = Duration::from_secs(1);

    /// Connects to each of these workers, and forgets all others.
    pub(crate) async fn probe(&self, worker_ids: &BTreeSet<String>) {
        self.0.send_modify(|workers| workers.retain(|id, _| worker_ids.contains(id)));
        join_all(worker_ids.iter().map(|id| self.probe_worker(id))).await;
    }

    pub(crate) fn is_dead(&self, worker_id: &str) -> bool {
        self.0.borrow().get(worker_id) == Some(&true)
    }

    async fn probe_worker(&self, id: &str) {
        let connected = timeout(CONNECT_TIMEOUT, TcpStream::connect(id)).await;
        self.0.send_modify(|workers| match connected {
            Ok(Ok(_)) => _ = workers.insert(id.to_owned(), false),
            failed => {
                let error = failed.ok().and_then(Result::err);
                let is_refused = error.is_some_and(|it| it.kind() == ErrorKind::ConnectionRefused);
                workers.entry(id.to_owned()).and_modify(|is_dead| *is_dead = is_refused);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn a_refusal_counts_only_after_a_connection() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let (id, liveness) = (socket.local_addr().unwrap().to_string(), Liveness::default());
        let is_dead = async || {
            liveness.probe(&[id.clone()].into()).await;
            liveness.is_dead(&id)
        };
        assert!(!is_dead().await);
        let listener = socket.listen(1).unwrap();
        assert!(!is_dead().await);
        drop(listener);
        assert!(is_dead().await);
    }
}
