//! Replication: the effects of partitions' cores are carried out, followers fetch, and leaders
//! propose in-sync replicas.
//!
//! Invariants, as for every shell around these cores:
//! - Effects on a log are carried out before the next call.
//! - A proposal is answered once, or counts as lost.

use protocol::ErrorCode;
use protocol::generated::AlterPartitionRequest;
use protocol::generated::alter_partition_request::{BrokerState, PartitionData, TopicData};
use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use replica::{
    AckCondition, Admission, AlterPartition, AlterPartitionAnswer, Context, Effect, LogView,
    Partition, Saving, WaiterId, Waiting, Wake,
};
use storage::directories::TopicIdPartition;
use storage::producer_state::{AppendCheck, AppendOrigin};

use super::broker::Waiter;
use super::contents::Content;
use super::controller::Request;
use super::invariants::{high_watermark, intact_copy};
use super::log::{Entry, Log};
use super::messages::{Message, PartitionMessage};
use super::world::World;

const PROPOSAL_TIMEOUT_MS: u64 = 120;

impl World {
    /// Calls the core of a partition, if it runs, and arms its timer.
    pub(super) fn call<T>(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        act: impl FnOnce(&mut Partition, &Context<'_>) -> T,
    ) -> Option<T> {
        let (now, now_ms) = (self.now(), self.now_ms);
        let broker = self.broker(at);
        let (result, deadline_ms, state) = broker.call(now, partition, |core, context| {
            let result = act(core, context);
            let state = (
                (core.high_watermark(), context.log.log_end_offset()),
                (core.leader_epoch(), core.partition_epoch()),
            );
            (result, core.next_deadline_ms(context), state)
        })?;
        let running = broker.running(partition)?;
        let is_earlier = |at_ms: &u64| running.deadline_ms.is_none_or(|armed| *at_ms < armed);
        if let Some(at_ms) = deadline_ms.filter(is_earlier) {
            running.deadline_ms = deadline_ms;
            let delay_ms = at_ms.saturating_sub(now_ms);
            self.push_own(at, delay_ms, Message::Partition(partition, PartitionMessage::Deadline));
        }
        self.trace.mix(state);
        Some(result)
    }

    /// Something has moved that the core only looks at.
    pub(super) fn on_moved(&mut self, at: BrokerId, partition: TopicIdPartition) {
        let effects = self.call(at, partition, |core, context| core.on_moved(context));
        self.carry_out(at, partition, effects.unwrap_or_default(), &[]);
    }

    /// Carries out what a core asks for; `fetched` is what its leader has sent.
    pub(super) fn carry_out(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        effects: Vec<Effect>,
        fetched: &[Entry],
    ) {
        self.check_high_watermark(at, partition, &effects);
        let mut is_committed_further = false;
        for effect in effects {
            self.tell(partition, || format!("broker {at}: {effect:?}"));
            match effect {
                Effect::AssignEpochStart { epoch, .. } => self.begin_epoch(at, partition, epoch),
                Effect::HighWatermarkMoved(_) => is_committed_further = true,
                Effect::AlterPartition(proposal) => self.propose(at, partition, &proposal),
                Effect::Wake(waiter, wake) => self.wake(at, partition, waiter, wake),
                Effect::FetchFrom { .. } => self.fetch_soon(at, partition, 1),
                Effect::AskLeaderOffsets { leader, epoch } => {
                    self.ask_offsets(at, partition, leader, epoch);
                }
                Effect::SyncRecords => unreachable!("the cores have Kafka's flush settings"),
                Effect::ReadTier { .. } => unreachable!("no log of the cores is tiered"),
                Effect::AdvanceLogStart(start) => {
                    if let Some(replica) = self.broker(at).replicas.get_mut(&partition) {
                        replica.log.delete_below(start);
                    }
                }
                Effect::AppendFetched => {
                    if let Some(replica) = self.broker(at).replicas.get_mut(&partition) {
                        fetched.iter().for_each(|entry| replica.log.append(*entry));
                    }
                    let more =
                        |core: &mut Partition, context: &Context<'_>| core.on_append_ended(context);
                    let more = self.call(at, partition, more);
                    self.carry_out(at, partition, more.unwrap_or_default(), &[]);
                }
                Effect::Truncate { to, saving, .. } => {
                    if matches!(saving, Saving::None | Saving::Temporary) {
                        self.check_discarded(at, partition, to);
                    }
                    self.counters.truncations += 1;
                    self.truncate(at, partition, |log| log.truncate(to));
                }
                Effect::TruncateFullyAndStartAt(start) => {
                    self.counters.restarted_logs += 1;
                    self.truncate(at, partition, |log| log.restart_at(start));
                }
                Effect::TruncateAndDiscard(_) => unreachable!("no simulated log is compacted"),
                Effect::StopFetching
                | Effect::BackOff
                | Effect::FollowerIsSlow(_)
                | Effect::FollowerIsLate(_) => {}
            }
        }
        // Only now: the log start may have moved along, past records that nobody else has had.
        if is_committed_further {
            self.on_committed(at, partition);
        }
        self.check_bounds(at, partition);
    }

    /// Does what a message about a partition asks for.
    pub(super) fn take_partition_message(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        message: PartitionMessage,
    ) {
        match message {
            PartitionMessage::Fetch(waiting) => self.serve_fetch(at, partition, waiting),
            PartitionMessage::Fetched { answer, entries, number } => {
                self.take_fetched(at, partition, (&answer, &entries), number);
            }
            PartitionMessage::AskOffsets { asker, epoch, number } => {
                self.serve_offsets(at, partition, asker, epoch, number);
            }
            PartitionMessage::Offsets { answer, number } => {
                self.take_offsets(at, partition, answer, number);
            }
            PartitionMessage::FetchTick { number } => self.fetch(at, partition, number),
            PartitionMessage::Deadline => {
                if let Some(running) = self.broker(at).running(partition) {
                    running.deadline_ms = None;
                }
                let effects = self.call(at, partition, |core, context| core.on_deadline(context));
                self.carry_out(at, partition, effects.unwrap_or_default(), &[]);
            }
            PartitionMessage::ProposalLost { attempt } => {
                let lost = Err(ErrorCode::NETWORK_EXCEPTION);
                self.take_proposal_answer(at, partition, attempt, lost);
            }
            PartitionMessage::Produce { value, acks } => self.produce(at, partition, value, acks),
            PartitionMessage::AskLatestOffset => self.answer_latest_offset(at, partition),
            PartitionMessage::CommitOffset(topic_id, offset) => {
                self.commit_offset(at, partition, topic_id, offset);
            }
            PartitionMessage::FetchOffset(topic_id) => self.fetch_offset(at, partition, topic_id),
            PartitionMessage::DeleteRecords(below) => self.delete_records(at, partition, below),
            PartitionMessage::Transaction(message) => {
                self.take_transaction_message(at, partition, message);
            }
            PartitionMessage::CoordinatorDeadline => self.expire_coordinator(at, partition),
        }
    }

    /// Appends something that may have a producer; returns the offset behind it, or behind the
    /// same if it is there.
    ///
    /// # Errors
    /// When the producer may not append it.
    pub(super) fn append_content(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        epoch: LeaderEpoch,
        content: Content,
        origin: AppendOrigin,
    ) -> Result<Offset, ErrorCode> {
        let replica = self.brokers[at.0 as usize - 1].replicas.get_mut(&partition);
        let replica = replica.ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        if let Some(batch) = content.batch(replica.log.log_end_offset()) {
            let producers = self.contents.producers(&replica.log);
            let checked = producers.check(&[batch], origin);
            if let AppendCheck::Duplicate(written) = checked.map_err(|it| it.error_code())? {
                return Ok(written.last_offset.next());
            }
        }
        replica.log.append((epoch, self.contents.add(content)));
        Ok(replica.log.log_end_offset())
    }

    /// Waits until the in-sync replicas have what is before an offset.
    ///
    /// # Errors
    /// When they cannot have it from this leader.
    pub(super) fn await_replicas(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        admission: Admission,
        (required_offset, deadline_ms): (Offset, u64),
        waiter: Waiter,
    ) -> Result<Waiting, ErrorCode> {
        let condition = AckCondition { required_offset, is_synced: false, deadline_ms };
        let waits =
            self.call(at, partition, |core, context| core.await_ack(context, admission, condition));
        let waits = waits.unwrap_or(Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))?;
        if let (Waiting::Until(id), Some(running)) = (waits, self.broker(at).running(partition)) {
            running.waiters.insert(id, waiter);
        }
        Ok(waits)
    }

    /// Takes the controller's answer to a proposal, or that none has come.
    pub(super) fn take_proposal_answer(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        attempt: u64,
        answer: Result<AlterPartitionAnswer, ErrorCode>,
    ) {
        let Some(running) = self.broker(at).running(partition) else { return };
        let open = running.open_attempt.take_if(|(open, _)| *open == attempt);
        let Some((_, proposal)) = open else { return };
        self.tell(partition, || format!("broker {at}: {proposal:?} is answered {answer:?}"));
        let effects = self.call(at, partition, |core, context| {
            core.on_alter_partition_answer(context, proposal, answer)
        });
        self.carry_out(at, partition, effects.unwrap_or_default(), &[]);
    }

    fn check_high_watermark(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        effects: &[Effect],
    ) {
        let Some(running) = self.broker(at).running(partition) else { return };
        let (epoch, after) = (running.core.leader_epoch(), running.core.high_watermark());
        let before = std::mem::replace(&mut running.seen_high_watermark, after);
        let truncation = effects.iter().find_map(|effect| match effect {
            Effect::Truncate { to, lost_below, .. } => Some((*to, *lost_below)),
            _ => None,
        });
        let ledger = self.ledgers.get(&partition);
        let verdict = match truncation {
            Some((to, lost_below)) => {
                let was_unclean = ledger.is_none_or(|ledger| {
                    ledger.unclean_elections.were_held(LeaderEpoch::NONE, epoch)
                });
                high_watermark::check_truncation(to, before, lost_below, was_unclean)
            }
            None => high_watermark::check_call(before, after),
        };
        self.demand("high_watermark", partition, verdict);
    }

    fn check_bounds(&mut self, at: BrokerId, partition: TopicIdPartition) {
        let broker = self.broker(at);
        let replica = broker.replicas.get(&partition);
        if let Some((core, replica)) = broker.core(partition).zip(replica) {
            let verdict = high_watermark::check_bounds(core.high_watermark(), &replica.log);
            self.demand("high_watermark", partition, verdict);
        }
    }

    fn check_discarded(&mut self, at: BrokerId, partition: TopicIdPartition, to: Offset) {
        let replica = self.brokers[at.0 as usize - 1].replicas.get(&partition);
        if let Some((ledger, replica)) = self.ledgers.get(&partition).zip(replica) {
            let verdict = intact_copy::check_discarded(&ledger.acknowledged, &replica.log, to);
            self.demand("intact_copy", partition, verdict);
        }
    }

    fn check_unused(&mut self, partition: TopicIdPartition, lost: (Offset, Entry)) {
        let Some(ledger) = self.ledgers.get(&partition).filter(|it| !it.is_unclean_allowed) else {
            return;
        };
        let brokers = ledger.registration.replicas.iter().map(|id| &self.brokers[*id as usize - 1]);
        let logs = brokers.filter_map(|it| Some((it.id, &it.replicas.get(&partition)?.log)));
        let verdict = intact_copy::check_unused(&logs.collect::<Vec<_>>(), lost);
        self.demand("intact_copy", partition, verdict);
    }

    fn truncate(&mut self, at: BrokerId, partition: TopicIdPartition, cut: impl FnOnce(&mut Log)) {
        if let Some(replica) = self.broker(at).replicas.get_mut(&partition) {
            cut(&mut replica.log);
        }
        self.to_compare.insert(partition);
        let effects = self.call(at, partition, |core, context| core.on_truncated(context));
        self.carry_out(at, partition, effects.unwrap_or_default(), &[]);
        self.fetch_soon(at, partition, 1);
    }

    /// A leader begins an epoch: with all that is committed.
    fn begin_epoch(&mut self, at: BrokerId, partition: TopicIdPartition, epoch: LeaderEpoch) {
        self.counters.elections += 1;
        let index = at.0 as usize - 1;
        let leader = self.brokers[index].incarnation();
        let Some(replica) = self.brokers[index].replicas.get_mut(&partition) else { return };
        replica.log.begin_epoch(epoch);
        let Some(ledger) = self.ledgers.get_mut(&partition) else { return };
        let newest = ledger.one_leader.newest_epoch();
        let verdict = ledger.one_leader.on_begun(epoch, leader);
        let mut begun = Ok(None);
        if epoch > newest {
            let is_unclean = ledger.unclean_elections.were_held(newest, epoch);
            begun = ledger.log_matching.on_begun(epoch, &replica.log, is_unclean);
        }
        let mut excused = Ok(());
        if let Ok(Some((from, _))) = begun {
            excused = ledger.unclean_elections.check_lost(newest, epoch);
            ledger.acknowledged.on_lost(from);
            ledger.high_watermark.on_lost();
            if self.groups.partition == Some(partition) {
                self.groups.committed_offsets.on_lost();
            }
            if !self.takes_plain_records(partition) {
                self.transactions.atomicity.on_lost();
            }
        }
        if let Ok(Some(lost)) = begun {
            self.check_unused(partition, lost);
        }
        self.demand("one_leader", partition, verdict);
        self.demand("log_matching", partition, begun.map(|_| ()));
        self.demand("unclean_elections", partition, excused);
        // Clients are told of what it knew to be committed, also after an unclean election.
        self.on_committed(at, partition);
        self.load_coordinator(at, partition, epoch);
    }

    fn on_committed(&mut self, at: BrokerId, partition: TopicIdPartition) {
        let broker = &self.brokers[at.0 as usize - 1];
        let (Some(core), Some(replica)) = (broker.core(partition), broker.replicas.get(&partition))
        else {
            return;
        };
        let Some(ledger) = self.ledgers.get_mut(&partition) else { return };
        let matching = &mut ledger.log_matching;
        let (epoch, high_watermark) = (core.leader_epoch(), core.high_watermark());
        let verdict = matching.on_committed(epoch, &replica.log, high_watermark);
        self.to_compare.insert(partition);
        self.demand("log_matching", partition, verdict);
    }

    fn propose(&mut self, at: BrokerId, partition: TopicIdPartition, proposal: &AlterPartition) {
        self.counters.proposals += 1;
        let broker = self.broker(at);
        let epoch = broker.process.as_ref().and_then(|process| process.epoch);
        let Some(running) = broker.running(partition) else { return };
        running.attempt += 1;
        let attempt = running.attempt;
        running.open_attempt = Some((attempt, proposal.proposal));
        let isr = proposal.isr.iter();
        let data = PartitionData {
            partition_index: partition.partition,
            leader_epoch: proposal.leader_epoch.0,
            partition_epoch: proposal.partition_epoch.0,
            new_isr_with_epochs: isr
                .map(|(broker, epoch)| BrokerState { broker_id: broker.0, broker_epoch: epoch.0 })
                .collect(),
            ..PartitionData::default()
        };
        let request = AlterPartitionRequest {
            broker_id: at.0,
            broker_epoch: epoch.map_or(-1, |epoch| epoch.0),
            topics: vec![TopicData { topic_id: partition.topic_id, partitions: vec![data] }],
        };
        self.ask(at, &Request::Alter { partition, attempt, request });
        let lost = PartitionMessage::ProposalLost { attempt };
        self.push_own(at, PROPOSAL_TIMEOUT_MS, Message::Partition(partition, lost));
    }

    fn wake(&mut self, at: BrokerId, partition: TopicIdPartition, id: WaiterId, wake: Wake) {
        let Some(running) = self.broker(at).running(partition) else { return };
        let waiter = running.waiters.remove(&id).expect("who is woken has waited, and once");
        match waiter {
            Waiter::Fetch(waiting) => {
                // It says nothing new of the follower.
                let read = |core: &mut Partition, context: &Context<'_>| {
                    core.read_for_follower(context, &waiting.fetch)
                };
                if let Some(read) = self.call(at, partition, read) {
                    self.answer_fetch(at, partition, waiting, read);
                }
            }
            Waiter::Ack(appended) if wake == Wake::Satisfied => {
                self.acknowledge(at, partition, appended);
            }
            Waiter::Ack(_) => {}
            Waiter::Coordinator(appended) => self.wake_coordinator(at, partition, appended, wake),
            Waiter::Written(written) if wake == Wake::Satisfied => self.answer_written(at, written),
            Waiter::Written(_) => {}
        }
    }
}
