//! Decides where the items of an admin call are sent, and which failures are retried. This module
//! does no I/O and reads no clock; `retry` sends the requests.

use std::collections::BTreeMap;

use protocol::{Collect, ErrorCode};

use crate::{CoordinatorKind, Error, ErrorKind, TopicPartition};

/// The number of retries for an unknown partition in a call that waits for new topics. With the
/// default backoff they take about 3 s.
const UNKNOWN_TOPIC_RETRY_COUNT: u32 = 5;

/// The error codes which prove that a change was not applied.
const NOT_APPLIED: [ErrorCode; 7] = [
    ErrorCode::NOT_CONTROLLER,
    ErrorCode::NOT_COORDINATOR,
    ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode::COORDINATOR_NOT_AVAILABLE,
    ErrorCode::NOT_LEADER_OR_FOLLOWER,
    ErrorCode::LEADER_NOT_AVAILABLE,
    ErrorCode::THROTTLING_QUOTA_EXCEEDED,
];

/// The destination of an item.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Route {
    Any,
    Node(i32),
    /// The active controller, or the broker that the metadata names in its place.
    Controller,
    Leader(TopicPartition),
    GroupCoordinator(String),
    TransactionCoordinator(String),
}

/// A kind of call.
#[derive(Debug, Clone, Copy)]
pub(super) struct Call {
    /// Its name in the messages of Kafka's Java client.
    name: &'static str,
    is_idempotent: bool,
    /// Whether the response may wait for the controller or for replication.
    pub(super) is_slow: bool,
    pub(super) is_served_by_controllers: bool,
    waits_for_new_topics: bool,
}

/// The failure of one attempt at an item.
#[derive(Debug, Clone)]
pub(super) struct Failure {
    pub(super) error: Error,
    /// Whether the request may have reached the node.
    pub(super) is_sent: bool,
}

impl Route {
    /// The items of a call that all have this destination.
    pub(super) fn for_all<K: Ord>(&self, keys: impl IntoIterator<Item = K>) -> BTreeMap<K, Self> {
        keys.into_iter().map(|key| (key, self.clone())).collect_map()
    }

    pub(super) fn coordinator_key(&self) -> Option<(CoordinatorKind, &str)> {
        match self {
            Self::GroupCoordinator(id) => Some((CoordinatorKind::Group, id)),
            Self::TransactionCoordinator(id) => Some((CoordinatorKind::Transaction, id)),
            Self::Any | Self::Node(_) | Self::Controller | Self::Leader(_) => None,
        }
    }
}

impl Call {
    /// A call that may be repeated after any failure.
    pub(super) const fn idempotent(name: &'static str) -> Self {
        Self {
            name,
            is_idempotent: true,
            is_slow: false,
            is_served_by_controllers: false,
            waits_for_new_topics: false,
        }
    }

    /// A call that must not be applied twice.
    pub(super) const fn change(name: &'static str) -> Self {
        Self { is_idempotent: false, ..Self::idempotent(name).slow() }
    }

    pub(super) const fn slow(self) -> Self {
        Self { is_slow: true, ..self }
    }

    pub(super) const fn served_by_controllers(self) -> Self {
        Self { is_served_by_controllers: true, ..self }
    }

    /// Retries an unknown partition for a while: brokers learn of a new topic one by one.
    pub(super) const fn waiting_for_new_topics(self) -> Self {
        Self { waits_for_new_topics: true, ..self }
    }

    /// Whether an item is retried after this failure, which follows `retry_count` retries.
    pub(super) fn retries(&self, route: &Route, failure: &Failure, retry_count: u32) -> bool {
        let is_safe = self.is_idempotent || !failure.is_sent;
        match failure.error.code() {
            None => is_safe && failure.error.is_retriable(),
            Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID) => {
                self.waits_for_new_topics && retry_count < UNKNOWN_TOPIC_RETRY_COUNT
            }
            // The caller has chosen the node, so there is no other to try.
            Some(ErrorCode::NOT_LEADER_OR_FOLLOWER) if matches!(route, Route::Node(_)) => false,
            Some(code) => NOT_APPLIED.contains(&code) || (is_safe && code.is_retriable()),
        }
    }

    /// The error of an item at the deadline. An error code says more than a timeout.
    pub(super) fn expired(&self, last: Error) -> Error {
        if last.code().is_some() { last } else { self.timed_out() }
    }

    pub(super) fn timed_out(&self) -> Error {
        let message = format!("Timed out waiting for a node assignment. Call: {}", self.name);
        Error::new(ErrorKind::Timeout, message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const READ: Call = Call::idempotent("read");
    const CHANGE: Call = Call::change("change");

    fn rejected(code: ErrorCode) -> Failure {
        Failure { error: Error::broker(code, None), is_sent: true }
    }

    #[test]
    fn a_change_is_retried_only_if_it_was_not_applied() {
        let retried = |failure| [READ, CHANGE].map(|call| call.retries(&Route::Any, &failure, 0));
        let lost = |is_sent| Failure { error: Error::new(ErrorKind::Network, "lost"), is_sent };
        assert_eq!(retried(lost(false)), [true, true]);
        assert_eq!(retried(lost(true)), [true, false]);
        assert_eq!(retried(rejected(ErrorCode::REQUEST_TIMED_OUT)), [true, false]);
        assert_eq!(retried(rejected(ErrorCode::NOT_CONTROLLER)), [true, true]);
        assert_eq!(retried(rejected(ErrorCode::THROTTLING_QUOTA_EXCEEDED)), [true, true]);
        assert_eq!(retried(rejected(ErrorCode::TOPIC_AUTHORIZATION_FAILED)), [false, false]);
        assert_eq!(retried(rejected(ErrorCode::BROKER_NOT_AVAILABLE)), [false, false]);
    }

    #[test]
    fn an_unknown_topic_is_retried_a_few_times_at_most() {
        let unknown = rejected(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        assert!(!READ.retries(&Route::Any, &unknown, 0));
        let waiting = READ.waiting_for_new_topics();
        assert!(waiting.retries(&Route::Any, &unknown, 0));
        assert!(!waiting.retries(&Route::Any, &unknown, UNKNOWN_TOPIC_RETRY_COUNT));
    }

    #[test]
    fn a_chosen_node_without_the_replica_is_not_retried() {
        let not_leader = rejected(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        assert!(!READ.retries(&Route::Node(1), &not_leader, 0));
        assert!(READ.retries(&Route::Leader(TopicPartition::new("a", 0)), &not_leader, 0));
    }
}
