//! Resolves the routes of a call to nodes.
//!
//! Invariant: a round sends at most one Metadata request, and one lookup for each coordinator key.

use std::collections::{BTreeMap, BTreeSet};

use protocol::ErrorCode;

use super::Admin;
use super::call::Route;
use crate::{CoordinatorKind, Error, ErrorKind, Metadata, Node, Result, TopicPartition};

impl Admin {
    /// Any broker, which forwards the request, or the active controller if the client is connected
    /// to controllers.
    pub(super) fn broker_or_active_controller(&self) -> Route {
        if self.cluster.is_controllers() { Route::Controller } else { Route::Any }
    }

    /// The node of each route; none for any node. A retry does not trust the cached metadata.
    pub(super) async fn resolve(
        &self,
        routes: &[&Route],
        is_retry: bool,
    ) -> Vec<Result<Option<Node>>> {
        let metadata = self.metadata_for(routes, is_retry).await;
        let coordinators = self.coordinators(routes).await;
        let resolve = |route: &Route| match coordinators.get(route) {
            Some(coordinator) => coordinator.clone().map(Some),
            None => self.look_up(route, metadata.as_ref().map_err(Error::clone)?, is_retry),
        };
        routes.iter().map(|route| resolve(route)).collect()
    }

    async fn metadata_for(
        &self,
        routes: &[&Route],
        is_retry: bool,
    ) -> Result<std::sync::Arc<Metadata>> {
        let cached = self.cluster.metadata();
        let mut is_stale = false;
        let mut topics = BTreeSet::new();
        for route in routes {
            let needs_metadata =
                matches!(route, Route::Node(_) | Route::Controller | Route::Leader(_));
            if needs_metadata && (is_retry || self.look_up(route, &cached, false).is_err()) {
                is_stale = true;
                if let Route::Leader(partition) = route {
                    topics.insert(partition.topic.as_str());
                }
            }
        }
        if !is_stale {
            return Ok(cached);
        }
        self.cluster.refresh(&Vec::from_iter(topics)).await
    }

    async fn coordinators<'a>(&self, routes: &[&'a Route]) -> BTreeMap<&'a Route, Result<Node>> {
        let mut distinct = routes.to_vec();
        distinct.retain(|route| route.coordinator_key().is_some());
        distinct.sort_unstable();
        distinct.dedup();
        let mut coordinators = BTreeMap::new();
        for kind in [CoordinatorKind::Group, CoordinatorKind::Transaction] {
            let of_kind = distinct.iter().filter_map(|route| {
                let (_, key) = route.coordinator_key().filter(|(it, _)| *it == kind)?;
                Some((*route, key))
            });
            let (routes, keys): (Vec<&Route>, Vec<&str>) = of_kind.unzip();
            let found = self.cluster.find_coordinators(kind, &keys).await;
            coordinators.extend(routes.into_iter().zip(found));
        }
        coordinators
    }

    fn look_up(&self, route: &Route, metadata: &Metadata, is_retry: bool) -> Result<Option<Node>> {
        let node = |id: Option<i32>| metadata.node(id?).cloned();
        let found = match route {
            Route::Any | Route::GroupCoordinator(_) | Route::TransactionCoordinator(_) => {
                return Ok(None);
            }
            Route::Node(id) => node(Some(*id)).ok_or_else(|| self.missing_node(*id, is_retry)),
            Route::Controller => node(metadata.controller_id()).ok_or_else(|| {
                let message = "the cluster reports no active controller";
                Error::broker(ErrorCode::NOT_CONTROLLER, Some(message))
            }),
            Route::Leader(partition) => {
                node(metadata.leader(&partition.topic, partition.partition))
                    .ok_or_else(|| missing_leader(partition, metadata))
            }
        };
        found.map(Some)
    }

    /// A node that disappears during a call may be restarting, so its error is retriable.
    fn missing_node(&self, id: i32, is_retry: bool) -> Error {
        let role = if self.cluster.is_controllers() { "controller" } else { "broker" };
        let message = format!("{role} {id} is not in the cluster metadata");
        if is_retry {
            return Error::new(ErrorKind::Network, message);
        }
        Error::broker(ErrorCode::BROKER_NOT_AVAILABLE, Some(&message))
    }
}

fn missing_leader(partition: &TopicPartition, metadata: &Metadata) -> Error {
    let name = &partition.topic;
    let is_beyond = metadata.topic(name).is_some_and(|topic| {
        topic.partitions.iter().all(|known| known.index != partition.partition)
    });
    let (code, message) = match metadata.topic_error(name) {
        Some(code @ ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
            (code, format!("metadata for topic `{name}` could not be found"))
        }
        Some(code @ ErrorCode::INVALID_TOPIC_EXCEPTION) => {
            (code, format!("invalid topic `{name}`"))
        }
        Some(code) => return Error::broker(code, None),
        None if is_beyond => {
            (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, format!("{partition} does not exist"))
        }
        None => (ErrorCode::LEADER_NOT_AVAILABLE, format!("no leader for {partition}")),
    };
    Error::broker(code, Some(&message))
}
