//! Makes the elections and requests that replace running leaders wait until those leaders have
//! handed over. The protocol is in `metadata::handovers`.

use crate::active::{Active, Decision};
use crate::request::ControllerRequest;
use context::authorization::{Operation, Resource};
use metadata::VersionedRecord;
use metadata::controller::{Controller, ElectionKind, ElectionNeed, Outcome};
use protocol::generated::AlterPartitionRequest;
use protocol::time::Now;

/// Runs one round of automatic elections, or announces the elections that need a handover.
pub(super) fn elect_unasked(
    active: &mut Active,
    kind: ElectionKind,
    now: Now,
) -> Outcome<ElectionNeed> {
    let (settings, image) = (&active.parts.settings.decisions, active.state.reader().latest());
    let controller = Controller::new(&active.state, settings, &active.config);
    active.handovers.elect_unasked(controller, image, kind, now.monotonic_ms)
}

/// Takes the confirmations from a leader's request, and returns the elections that they trigger.
pub(super) fn confirm(
    active: &mut Active,
    request: &AlterPartitionRequest,
    now: Now,
) -> Vec<VersionedRecord> {
    let (settings, image) = (&active.parts.settings.decisions, active.state.reader().latest());
    let controller = Controller::new(&active.state, settings, &active.config);
    active.handovers.confirm(controller, image, request, now.monotonic_ms)
}

/// Returns the decision to handle `request` again later, or `None` if the request needs no handover
/// or has waited long enough. `changes` computes the records that the request would write now.
pub(super) fn defer(
    active: &mut Active,
    request: &ControllerRequest<'_>,
    timeout_ms: i32,
    changes: impl FnOnce(&Active) -> Vec<VersionedRecord>,
) -> Option<Decision> {
    if request.is_late(active.handovers.wait_ms_max(timeout_ms))
        || !request.authorize_silently(Operation::Alter, Resource::Cluster)
    {
        return None;
    }
    let (records, image) = (changes(active), active.state.reader().latest());
    let announcements = active.handovers.prepare(image, &records, request.now.monotonic_ms)?;
    Some(Decision { is_deferred: true, ..Decision::divisible(announcements, Vec::new()) })
}
