//! DeleteGroups: deletes groups without members, with their offsets. A share group that still has
//! state is COORDINATOR_NOT_AVAILABLE: [`Coordinator::delete_share_offsets`] has to come first.

use std::collections::BTreeSet;

use protocol::ErrorCode;
use protocol::generated::delete_groups_request::DeleteGroupsRequest;
use protocol::generated::delete_groups_response::{DeletableGroupResult, DeleteGroupsResponse};
use protocol::time::Now;
use protocol::wire::EncodeError;

use crate::groups::classic::state::GroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::pending::Continuation;
use crate::groups::replicated::offsets::OffsetKey;
use crate::groups::response::{Caller, Effects, Response};
use crate::names::GroupId;
use crate::record::Record;

impl Coordinator {
    /// Deletes groups that have no members. A group named twice is not found the second time.
    pub fn delete_groups(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &DeleteGroupsRequest,
    ) -> Effects {
        let mut records = Ok(Vec::new());
        let mut deleted = BTreeSet::new();
        let mut results = Vec::new();
        for name in &request.groups_names {
            let id = GroupId::from(name.as_str());
            let checked = match deleted.contains(&id) {
                true => Err(ErrorCode::GROUP_ID_NOT_FOUND),
                false => self.check_delete(&id),
            };
            if checked.is_ok() {
                let offsets = self.offset_keys(&id);
                self.events().deleted_offsets += offsets.len() as u64;
                records = records.and_then(|mut records| {
                    for key in &offsets {
                        records.push(Record::offset_tombstone(key)?);
                    }
                    self.append_group_tombstones(&id, records)
                });
                self.forget_group(&id);
                self.histories.remove(&id);
                deleted.insert(id);
            }
            results.push(DeletableGroupResult {
                group_id: name.clone().into(),
                error_code: checked.err().unwrap_or(ErrorCode::NONE),
                error_message: None,
            });
        }
        let response = Response::DeleteGroups(DeleteGroupsResponse {
            results,
            ..DeleteGroupsResponse::default()
        });
        if deleted.is_empty() {
            self.reply_when_committed(now, caller.waiter(), response);
        } else {
            let parked = vec![(caller.waiter(), response)];
            let deleted = deleted.into_iter().collect();
            self.append(now, deleted, records, Continuation::Nothing, parked);
        }
        self.take_effects()
    }

    /// Adds the records that delete a group without its offsets.
    pub(crate) fn append_group_tombstones(
        &self,
        id: &GroupId,
        mut records: Vec<Record>,
    ) -> Result<Vec<Record>, EncodeError> {
        match self.uncommitted.modern_group(id.as_str()) {
            Some(group) => records.extend(group.tombstones()),
            None => records.push(Record::group_tombstone(id)?),
        }
        Ok(records)
    }

    /// The partitions with an offset of the group, committed or in an open transaction.
    fn offset_keys(&self, id: &GroupId) -> Vec<OffsetKey> {
        let offsets = &self.uncommitted.offsets;
        let committed = offsets.of_group(id).map(|(key, _)| key);
        let open = offsets.open_of_group(id);
        let open = open.filter(|key| offsets.committed(key).is_none());
        committed.chain(open).cloned().collect()
    }

    fn check_delete(&self, id: &GroupId) -> Result<(), ErrorCode> {
        self.check_known(id.as_str())?;
        if let Some(group) = self.uncommitted.modern_group(id.as_str()) {
            return match self.uncommitted.share_groups.get(id) {
                _ if group.has_members() => Err(ErrorCode::NON_EMPTY_GROUP),
                Some(group) if group.has_state() => Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
                _ => Ok(()),
            };
        }
        match self.groups.get(id).map(|group| group.state()) {
            None | Some(GroupState::Dead) => Err(ErrorCode::GROUP_ID_NOT_FOUND),
            Some(GroupState::Empty) => Ok(()),
            Some(_) => Err(ErrorCode::NON_EMPTY_GROUP),
        }
    }
}
