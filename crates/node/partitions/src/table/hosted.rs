//! The table of the replicas that are assigned to this node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::ErrorCode;
use storage::directories::TopicIdPartition;

use crate::LocalPartition;

#[derive(Debug, Default)]
pub(crate) struct Table {
    replicas: BTreeMap<TopicIdPartition, Hosted>,
    /// The failed replicas that can be created when there is space again.
    waiting_for_space: BTreeSet<TopicIdPartition>,
}

/// A replica that is assigned to this node.
#[derive(Debug, Clone)]
pub(crate) enum Hosted {
    /// It is here, with or without a role.
    Online(Arc<LocalPartition>),
    /// It has no log: no log directory works, the disk is full, or the log of its name does not
    /// tell whether it is this one's.
    Failed(Failure),
}

/// A replica without a log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Failure {
    /// The code that requests for it are answered with.
    pub(crate) error: ErrorCode,
    /// Whether it can be created when there is space again.
    pub(super) lacks_space: bool,
}

impl Table {
    pub(crate) fn get(&self, id: TopicIdPartition) -> Option<&Hosted> {
        self.replicas.get(&id)
    }

    /// All replicas, in the order of topic ids.
    pub(crate) fn values(&self) -> impl ExactSizeIterator<Item = &Hosted> {
        self.replicas.values()
    }

    pub(super) const fn waiting_for_space(&self) -> &BTreeSet<TopicIdPartition> {
        &self.waiting_for_space
    }

    pub(super) fn insert(&mut self, id: TopicIdPartition, hosted: Hosted) {
        match hosted {
            Hosted::Failed(Failure { lacks_space: true, .. }) => self.waiting_for_space.insert(id),
            _ => self.waiting_for_space.remove(&id),
        };
        self.replicas.insert(id, hosted);
    }

    pub(super) fn remove(&mut self, id: TopicIdPartition) -> Option<Hosted> {
        self.waiting_for_space.remove(&id);
        self.replicas.remove(&id)
    }
}
