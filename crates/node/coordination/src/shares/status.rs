//! The state of share partitions for operators: health findings, and the figures that the console
//! shows.

use std::sync::Arc;
use std::time::Duration;

use coordinator::GroupId;
use protocol::generated::describe_share_group_offsets_response::Window;
use protocol::health_checks;
use replica::share::{BlockCause, Blocker, FAILING_COUNT_MAX, FailingRecords, ShareCounts};
use tracing::warn;

use super::Shares;
use super::partition::{LedShare, Life, State};
use context::findings::Finding;

/// The time after the last dropped dead letter for which it is reported.
const DROP_REPORT_MS: u64 = 600_000;

impl Shares {
    /// The windows of a group that this broker has in memory.
    pub fn windows(&self, group: &GroupId) -> Vec<Window<'static>> {
        self.sessions.partitions.of_group(group).iter().filter_map(|it| it.window()).collect()
    }
}

impl LedShare {
    /// None unless it is being served.
    pub(super) fn counts(&self) -> Option<ShareCounts> {
        self.led_partition().ok()?;
        match &self.lock().life {
            Life::Active { core, .. } => Some(core.counts()),
            Life::Loading | Life::Ended(_) => None,
        }
    }

    /// Raises, replaces or withdraws the finding.
    pub(super) fn report_blocker(&self, state: &mut State, blocker: Option<Blocker>) {
        if state.blocker.as_ref().map(|(reported, _)| reported) == blocker.as_ref() {
            return;
        }
        // A window also closes at a number of ranges, which no setting raises.
        let has_all_locks = matches!(&state.life, Life::Active { core, .. }
            if core.counts().window_size >= state.settings.window_size_max.unsigned_abs());
        state.blocker = blocker.map(|blocker| {
            let finding = self.finding_of(&blocker, has_all_locks);
            warn!("{}", finding.message);
            (blocker, self.owner.environment.findings.raise(finding))
        });
    }

    /// Raises, replaces or withdraws the finding. The log gets a line only when the finding appears
    /// or its severity changes, because the number of records changes often.
    pub(super) fn report_failing_records(
        &self,
        state: &mut State,
        failing: Option<FailingRecords>,
    ) {
        let reported = state.failing.as_ref().map(|(reported, _)| *reported);
        if reported == failing {
            return;
        }
        state.failing = failing.map(|failing| {
            let finding = self.finding_of_failing(failing, state);
            if reported.map(FailingRecords::is_pausing) != Some(failing.is_pausing()) {
                warn!("{}", finding.message);
            }
            (failing, self.owner.environment.findings.raise(finding))
        });
    }

    /// Raises a finding for some time, or extends that of the group.
    pub(super) fn report_dropped_letters(&self, reason: &str) {
        let (owner, group) = (&self.owner, self.key.group.clone());
        let until_ms = owner.environment.clock.monotonic_ms() + DROP_REPORT_MS;
        let earlier =
            owner.counters.count_dead_letters(&group, |it| it.reported_until_ms.replace(until_ms));
        if earlier.is_some() {
            return;
        }
        let raised = owner.environment.findings.raise(Finding {
            check: health_checks::DEAD_LETTERS_DROPPED,
            is_critical: false,
            message: format!(
                "In the last ten minutes, share group {:?} has archived records of {} without dead \
                 letters. The first cause was: {reason}.",
                group.as_str(),
                self.name
            ),
            next_step:
                "Correct the dead-letter topic, unless that is done. The log of the partition's \
                        leader has the offsets."
                    .into(),
            partitions: vec![(self.name.topic.to_string(), self.key.partition)],
        });
        let (timers, owner) = (owner.environment.timers.clone(), Arc::downgrade(owner));
        let remaining_ms = move || {
            let owner = owner.upgrade()?;
            let now_ms = owner.environment.clock.monotonic_ms();
            owner.counters.count_dead_letters(&group, |it| {
                it.reported_until_ms.take_if(|until_ms| *until_ms <= now_ms);
                Some(it.reported_until_ms? - now_ms)
            })
        };
        net::spawn(async move {
            while let Some(ms) = remaining_ms() {
                timers.sleep(Duration::from_millis(ms)).await;
            }
            drop(raised);
        });
    }

    fn finding_of(&self, blocker: &Blocker, has_all_locks: bool) -> Finding {
        let Blocker { offset, delivery_count, cause } = blocker;
        let (reason, next_step) = match cause {
            BlockCause::Holder(member) => (
                format!("is held by member {member:?}, in delivery {delivery_count}"),
                "Check that worker; `klamm share-groups --describe --members` shows its host. \
                 Stopping it releases the record.",
            ),
            BlockCause::Backoff => (
                format!("waits for its backoff, after delivery {delivery_count}"),
                match has_all_locks {
                    true => {
                        "Find out why the workers fail. If that is expected, lower the group's \
                         share.release.backoff.max.ms, or raise its \
                         share.partition.max.record.locks."
                    }
                    false => {
                        "Find out why the workers fail. If that is expected, lower the group's \
                         share.release.backoff.max.ms."
                    }
                },
            ),
            BlockCause::DeadLetterTopic => (
                "waits for the dead-letter topic".to_owned(),
                "Make that topic writable again. The leader's log has the error.",
            ),
        };
        let (group, name) = (self.key.group.as_str(), &self.name);
        Finding {
            check: health_checks::QUEUE_BLOCKED,
            is_critical: false,
            message: format!(
                "Share group {group:?} is blocked in {name}: its window is full, and the record at \
                 offset {offset} {reason}."
            ),
            next_step: next_step.to_owned(),
            partitions: vec![(name.topic.to_string(), self.key.partition)],
        }
    }

    fn finding_of_failing(&self, failing: FailingRecords, state: &State) -> Finding {
        let FailingRecords { count, first_offset } = failing;
        let (group, name) = (self.key.group.as_str(), &self.name);
        let records = match count {
            1 => format!("the record at offset {first_offset} of {name}"),
            _ => format!("{count} records of {name}, the oldest at offset {first_offset},"),
        };
        let consequence = if failing.is_pausing() {
            format!(
                "The partition delivers no new records while more than {FAILING_COUNT_MAX} \
                 records fail."
            )
        } else {
            "The broker keeps retrying, and also delivers the other records.".to_owned()
        };
        let refusal =
            state.letter_refusal.as_ref().filter(|_| state.settings.has_dead_letter_topic);
        let alternative = match refusal {
            Some(reason) => {
                format!("Or correct the dead-letter topic, which has failed: {reason}.")
            }
            None => "If a record can never succeed, let the worker reject it, or give the group a \
                     dead-letter topic."
                .to_owned(),
        };
        Finding {
            check: health_checks::FAILING_JOBS,
            is_critical: failing.is_pausing(),
            message: format!(
                "The workers of share group {group:?} have failed on {records} at least {} times. \
                 {consequence}",
                state.settings.delivery_count_limit
            ),
            next_step: format!("Fix the cause that the workers' logs show. {alternative}"),
            partitions: vec![(name.topic.to_string(), self.key.partition)],
        }
    }

    fn window(&self) -> Option<Window<'static>> {
        let ShareCounts { locked, totals, .. } = self.counts()?;
        let blocker = self.lock().blocker.as_ref().map(|(blocker, _)| blocker.clone());
        Some(Window {
            topic_name: self.name.topic.to_string().into(),
            partition_index: self.key.partition,
            locked_count: locked.cast_signed(),
            redelivery_count: totals.redeliveries.cast_signed(),
            dead_letter_count: totals.dead_letters.cast_signed(),
            blocking_offset: blocker.as_ref().map_or(-1, |it| it.offset.0),
            blocking_member_id: blocker.and_then(|it| match it.cause {
                BlockCause::Holder(member) => Some(member.to_string().into()),
                BlockCause::Backoff | BlockCause::DeadLetterTopic => None,
            }),
        })
    }
}
