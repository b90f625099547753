//! The check that all requests for share groups and streams groups begin with.

use metadata::features::{SHARE_VERSION, STREAMS_VERSION};
use net::request_context::RequestContext;
use protocol::ErrorCode;

use crate::broker::Broker;
use context::authorisation::{Operation, Resource};

/// The types of groups that a cluster has to enable.
#[derive(Debug, Clone, Copy)]
pub(super) enum GroupType {
    /// Enabled by `share.version`.
    Share,
    /// Enabled by `streams.version` and `group.coordinator.rebalance.protocols`.
    Streams,
}

impl GroupType {
    /// Checks that groups of this type are enabled, and that the client may use `group`.
    pub(super) fn check(
        self,
        broker: &Broker,
        context: &RequestContext,
        operation: Operation,
        group: &str,
    ) -> Result<(), ErrorCode> {
        let has = |feature| broker.metadata.current().image.features().level(feature) != 0;
        let is_enabled = match self {
            Self::Share => has(SHARE_VERSION),
            Self::Streams => {
                has(STREAMS_VERSION) && broker.config.current().config().groups.streams.is_served
            }
        };
        if !is_enabled {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        let is_allowed = broker.authorise(context, operation, Resource::Group(group));
        is_allowed.then_some(()).ok_or(ErrorCode::GROUP_AUTHORIZATION_FAILED)
    }
}
