//! Warns that no node responds. The warning is printed once, however long a tool waits. A second
//! warning follows if the issuer of the tool's credentials turns out to be the cause.

use std::cell::Cell;
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use inspection::SILENCE;
use terminal::warn;
use tokio::time::{Instant, sleep};

use crate::local;

/// The default directory of `klamm cluster start`.
pub const LOCAL_CLUSTER: &str = "klamm-cluster";

const START_NODE: &str = "; to start a node on this machine: klamm server start";
const START_CLUSTER: &str = "; to start the stopped nodes of ./klamm-cluster: klamm cluster start";
const CHECK_PROTOCOL: &str = "; a node is running there, so check security.protocol";
const CHECK_LOGIN: &str = "; the node closed the connection, so its listener may require SASL: \
                           check security.protocol in --command-config";

/// A connection that a tool waits for.
pub(super) struct AbsentNode<'a> {
    /// The list of servers, as it was typed.
    servers: &'a str,
    /// `None` if the tool waits without a timeout.
    deadline: Option<Instant>,
    reported: Cell<Option<Cause>>,
}

/// The causes of a failure to connect, from the least to the most specific.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Cause {
    Node,
    CredentialIssuer,
}

impl<'a> AbsentNode<'a> {
    pub(super) const fn new(servers: &'a str, deadline: Option<Instant>) -> Self {
        Self { servers, deadline, reported: Cell::new(None) }
    }

    /// Waits for a connection, and warns if that takes long.
    pub(super) async fn wait_for<T>(&self, connecting: impl Future<Output = T>) -> T {
        let mut connecting = pin!(connecting);
        tokio::select! {
            biased;
            connected = &mut connecting => return connected,
            () = sleep(SILENCE) => self.report(None),
        }
        connecting.await
    }

    /// Warns once for each cause. `error` is that of the last attempt, if it has ended.
    pub(super) fn report(&self, error: Option<&client::Error>) {
        let cause = error.filter(|error| error.lacks_credentials()).map(|it| format!("; {it}"));
        if !self.note(if cause.is_some() { Cause::CredentialIssuer } else { Cause::Node }) {
            return;
        }
        let left = self.deadline.map(|it| it.duration_since(Instant::now()));
        let advice = match error.is_some_and(client::Error::may_need_login) {
            true => CHECK_LOGIN.to_owned(),
            false => local_advice(self.servers),
        };
        let message = message(self.servers, left, &cause.unwrap_or(advice));
        warn(format_args!("{message}"));
    }

    /// Records a cause, and returns whether it is more specific than all earlier causes.
    fn note(&self, cause: Cause) -> bool {
        let is_new = self.reported.get() < Some(cause);
        if is_new {
            self.reported.set(Some(cause));
        }
        is_new
    }
}

fn message(servers: &str, left: Option<Duration>, advice: &str) -> String {
    let wait = match left {
        None => "retrying without a timeout".to_owned(),
        // The time is rounded, because a few milliseconds have passed since the deadline was set.
        Some(left) => match left.as_secs_f64().round() {
            0.0 => format!("waiting for up to {} ms", left.as_millis()),
            seconds => format!("waiting for up to {seconds} s"),
        },
    };
    format!("cannot connect to {servers}; {wait}{advice}")
}

/// Returns advice about the local nodes. The advice is empty unless a server is on this machine.
fn local_advice(servers: &str) -> String {
    match local::running_elsewhere(servers) {
        Some(running) => format!("; on this machine, {running}"),
        None if local::broker(servers).is_some() => CHECK_PROTOCOL.to_owned(),
        None if local::local_ports(servers).is_empty() => String::new(),
        // `server start` beside a stopped cluster would create another, empty one.
        None if Path::new(LOCAL_CLUSTER).is_dir() => START_CLUSTER.to_owned(),
        None => START_NODE.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hanging_issuer_is_reported_once_after_the_first_warning() {
        use Cause::{CredentialIssuer, Node};
        let absent = AbsentNode::new("a:1", None);
        let causes = [Node, Node, CredentialIssuer, Node, CredentialIssuer];
        assert_eq!(causes.map(|cause| absent.note(cause)), [true, false, true, false, false]);
    }

    #[test]
    fn the_warning_names_the_server_the_time_and_how_to_start_a_node_here() {
        let left = Some(Duration::from_millis(59_900));
        let expected = "cannot connect to localhost:9092; waiting for up to 60 s; to start a node \
                        on this machine: klamm server start";
        assert_eq!(message("localhost:9092", left, START_NODE), expected);
        let expected = "cannot connect to far:9092; retrying without a timeout";
        assert_eq!(message("far:9092", None, ""), expected);
    }
}
