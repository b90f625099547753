//! ListGroups: the groups of this partition, by state (KIP-518) and type (KIP-848).

use std::borrow::Cow;
use std::collections::BTreeSet;

use protocol::Collect;
use protocol::generated::list_groups_request::ListGroupsRequest;
use protocol::generated::list_groups_response::{ListGroupsResponse, ListedGroup};

use crate::groups::coordinator::Coordinator;

impl Coordinator {
    /// The groups that match both filters, ignoring letter case; an empty filter matches all. The
    /// caller combines the answers of its partitions.
    #[must_use]
    pub fn list_groups(&self, request: &ListGroupsRequest<'_>) -> ListGroupsResponse<'static> {
        if let Err(error_code) = self.check_active() {
            return ListGroupsResponse { error_code, ..ListGroupsResponse::default() };
        }
        let states = lowercase_names(&request.states_filter);
        let types = lowercase_names(&request.types_filter);
        let passes = |filter: &BTreeSet<String>, name: &str| {
            filter.is_empty() || filter.contains(&name.to_ascii_lowercase())
        };
        let classic = self.groups.iter().map(|(id, group)| ListedGroup {
            group_id: id.as_str().to_owned().into(),
            protocol_type: group.protocol_type().unwrap_or("").to_owned().into(),
            group_state: group.state().name().into(),
            group_type: "classic".into(),
        });
        // A classic group that replaces one of a newer protocol may not be committed yet.
        let modern = self.committed.modern_groups();
        let modern = modern.filter(|group| !self.groups.contains_key(group.id()));
        let modern = modern.map(|group| ListedGroup {
            group_id: group.id().as_str().to_owned().into(),
            protocol_type: group.group_type().name().into(),
            group_state: group.state_name().into(),
            group_type: group.group_type().name().into(),
        });
        let groups = classic.chain(modern).filter(|group| {
            passes(&states, &group.group_state) && passes(&types, &group.group_type)
        });
        ListGroupsResponse { groups: groups.collect(), ..ListGroupsResponse::default() }
    }
}

fn lowercase_names(filter: &[Cow<'_, str>]) -> BTreeSet<String> {
    filter.iter().map(|name| name.trim().to_ascii_lowercase()).collect_set()
}
