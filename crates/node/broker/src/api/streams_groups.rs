//! The check that all requests for streams groups begin with.

use metadata::features::STREAMS_VERSION;
use net::request_context::RequestContext;
use protocol::ErrorCode;

use crate::broker::Broker;
use context::authorisation::{Operation, Resource};

/// Checks that `streams.version` and `group.coordinator.rebalance.protocols` enable streams groups,
/// and that the client may use this one.
pub(super) fn check_group(
    broker: &Broker,
    context: &RequestContext,
    operation: Operation,
    group: &str,
) -> Result<(), ErrorCode> {
    let level = broker.metadata.current().image.features().level(STREAMS_VERSION);
    if level == 0 || !broker.config.current().config().groups.streams.is_served {
        return Err(ErrorCode::UNSUPPORTED_VERSION);
    }
    let is_allowed = broker.authorise(context, operation, Resource::Group(group));
    is_allowed.then_some(()).ok_or(ErrorCode::GROUP_AUTHORIZATION_FAILED)
}
