//! Offsets that are committed in a transaction (KIP-98, KIP-447), and the end of the transaction.
//!
//! Not the job of this file: whether the transaction is ongoing. The caller has asked its
//! coordinator, and the log checks the producer's epoch.

use protocol::ErrorCode;
use protocol::generated::offset_commit_request::OffsetCommitRequest;
use protocol::time::Now;

use crate::append::{Producer, TransactionMarker, TransactionPart};
use crate::groups::classic::ClassicGroup;
use crate::groups::classic::state::GroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::pending::Continuation;
use crate::groups::response::{Caller, Effects, Response};
use crate::names::GroupId;

/// The first version of TxnOffsetCommit whose clients know the errors that only OffsetCommit had
/// before (KIP-1319).
const FIRST_WITH_ERRORS_OF_COMMITS: i16 = 6;

impl Coordinator {
    /// Commits offsets in the transaction of a producer: they are pending until its marker. The
    /// request is as for [`Self::commit_offsets`], without a retention.
    pub fn commit_offsets_in_transaction(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        producer: Producer,
        request: &OffsetCommitRequest,
    ) -> Effects {
        let id = GroupId::from(request.group_id.as_str());
        match self.check_commit_in_transaction(&id, caller.api_version, request) {
            Ok(()) => self.commit(now, caller, request, Some(producer)),
            Err(error) => self.refuse_commit(now, caller, request, error),
        }
        self.take_effects()
    }

    /// Ends the transaction of a producer: its pending offsets are committed or dropped as soon as
    /// the marker is committed.
    pub fn write_marker(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        marker: TransactionMarker,
    ) -> Effects {
        if let Err(error) = self.check_active() {
            self.reply(caller.waiter(), Response::WriteMarker(error));
            return self.take_effects();
        }
        let groups = self.uncommitted.offsets.groups_of_transaction(marker.producer.id);
        let written = Ok((Vec::new(), Some(TransactionPart::End(marker))));
        let parked = vec![(caller.waiter(), Response::WriteMarker(ErrorCode::NONE))];
        self.write(now, groups, written, Continuation::Nothing, parked);
        self.take_effects()
    }

    fn check_commit_in_transaction(
        &self,
        id: &GroupId,
        api_version: i16,
        request: &OffsetCommitRequest,
    ) -> Result<(), ErrorCode> {
        if id.as_str().is_empty() {
            return Err(ErrorCode::INVALID_GROUP_ID);
        }
        self.check_active()?;
        self.check_cleaned_up(id)?;
        let knows_errors = api_version >= FIRST_WITH_ERRORS_OF_COMMITS;
        let generation = request.generation_id_or_member_epoch;
        if let Some(group) = self.groups.get(id) {
            let instance_id = request.group_instance_id.as_deref();
            return group.check_commit_in_transaction(&request.member_id, instance_id, generation);
        }
        if let Some(group) = self.uncommitted.modern_group(id.as_str()) {
            return group.check_commit(None, request).map_err(|error| match error {
                ErrorCode::STALE_MEMBER_EPOCH if !knows_errors => ErrorCode::ILLEGAL_GENERATION,
                error => error,
            });
        }
        match generation {
            ..0 => Ok(()),
            _ if knows_errors => Err(ErrorCode::GROUP_ID_NOT_FOUND),
            _ => Err(ErrorCode::ILLEGAL_GENERATION),
        }
    }
}

impl ClassicGroup {
    /// Checks that the sender may commit in a transaction: a member of this generation, whatever
    /// the state of the group, or anybody who names neither member nor generation, as clients did
    /// before KIP-447.
    fn check_commit_in_transaction(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<(), ErrorCode> {
        let is_anybody = generation < 0 && member_id.is_empty() && instance_id.is_none();
        if is_anybody || (generation < 0 && self.state() == GroupState::Empty) {
            return Ok(());
        }
        self.validate_member(member_id, instance_id)?;
        match generation == self.generation() {
            true => Ok(()),
            false => Err(ErrorCode::ILLEGAL_GENERATION),
        }
    }
}
