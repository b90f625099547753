//! DeleteGroups (key 42), versions 0 to 3: groups without members go, with their offsets.
//!
//! A group that is named several times is deleted and answered once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use net::server::Handled;
use protocol::ErrorCode;
use protocol::generated::delete_groups_response::DeletableGroupResult;
use protocol::generated::{DeleteGroupsRequest, DeleteGroupsResponse};

use super::coordinated::{ask, later};
use crate::api::{Call, Unanswerable};
use crate::authorisation::{Operation, Resource};
use crate::broker::Broker;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let request: DeleteGroupsRequest = call.decode()?;
    let throttle_time_ms = call.throttle_time_ms();
    let mut results = Vec::new();
    let mut by_partition = BTreeMap::<i32, Vec<_>>::new();
    for group_id in request.groups_names.into_iter().collect::<BTreeSet<_>>() {
        if broker.authorise(&call.context, Operation::Delete, Resource::Group(&group_id)) {
            let partition = broker.groups.partition_for(&group_id);
            by_partition.entry(partition).or_default().push(group_id);
        } else {
            results.push(DeletableGroupResult {
                group_id: group_id.into(),
                error_code: ErrorCode::GROUP_AUTHORIZATION_FAILED,
                error_message: None,
            });
        }
    }
    let coming = by_partition.into_iter().map(|(partition, groups_names)| {
        let request = DeleteGroupsRequest { groups_names };
        ask::<DeleteGroupsResponse<'_>, _>(
            &broker,
            &call.context,
            partition,
            move |coordinator, now, caller| coordinator.delete_groups(now, caller, &request),
        )
    });
    let coming: Vec<_> = coming.collect();
    Ok(later(call.context, call.throttle, async move {
        for response in coming {
            results.extend(response.await?.results);
        }
        Ok(DeleteGroupsResponse { throttle_time_ms, results })
    }))
}
