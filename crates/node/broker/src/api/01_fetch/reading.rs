//! Reads the partitions of a fetch, in the session's order and within the request's limits.
//!
//! A read only locates the records. Other modules wait for more records, build the response, and
//! send the bytes.

use super::nearest::ReaderPlace;
use super::request::{Limits, Reader};
use super::round::{Part, Round};
use super::targets::{Access, Target};
use crate::broker::Broker;
use net::request_context::RequestContext;
use partitions::fetch_sessions::{FetchContext, PartitionRequest};
use partitions::{Few, LocalPartition, PartitionFetch, ReadLimits};
use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use protocol::records::legacy::MessageFormat;
use replica::{ClientRead, FollowerFetch};
use std::sync::Arc;
use std::time::Duration;

/// The state of a Fetch request that is being handled.
pub(super) struct Fetch {
    pub(super) broker: Arc<Broker>,
    pub(super) context: RequestContext,
    pub(super) throttle: Duration,
    pub(super) session: FetchContext,
    /// The local replica or the error for each partition of `session`, in the same order.
    pub(super) targets: Few<Target>,
    pub(super) reader: Reader,
    pub(super) access: Access,
    /// True if the consumer's Fetch version allows it to read from a follower (KIP-392).
    pub(super) from_follower: bool,
    pub(super) is_repair: bool,
    /// True if the fetcher is a follower and rack-aware replica selection is enabled. Consumers may
    /// then read from the follower, so an incremental fetch completes as soon as the high watermark
    /// advances.
    pub(super) tells_high_watermarks: bool,
    /// The consumer's rack and listener, if the consumer may be redirected to a replica in its
    /// rack.
    pub(super) place: Option<ReaderPlace>,
    pub(super) limits: Limits,
    /// The legacy message format that records are converted to, or `None` if they are sent as
    /// stored.
    pub(super) format: Option<MessageFormat>,
    /// The time at which the fetch stops waiting for records, on the monotonic clock.
    pub(super) deadline_ms: u64,
}

/// The kind of a read: the first read when the request arrives, or a later read while the fetch
/// waits. Only the first read updates the leader's record of a follower's position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Visit {
    First,
    Again,
}

impl Fetch {
    /// Reads the partitions that have no result in `round` yet, and counts them in the fetch
    /// metrics.
    pub(super) async fn read_new(&self, round: &mut Round, visit: Visit) {
        let first = round.parts.len();
        self.complete(round, visit).await;
        for (target, part) in self.targets.iter().zip(&round.parts).skip(first) {
            if let Target::Here(partition) = target {
                partition.metrics().count_fetch_request();
                if !part.is_expected() {
                    partition.metrics().count_failed_fetch();
                }
            }
        }
    }

    /// Reads all partitions of the fetch again, and returns the new results.
    pub(super) async fn read_all_again(&self) -> Round {
        let mut round = Round::default();
        self.complete(&mut round, Visit::Again).await;
        round
    }

    /// Reads the partition at index `place` again, and replaces its result in `round`. Does nothing
    /// if the partition was resolved to an error instead of a local replica.
    pub(super) async fn read_again(&self, round: &mut Round, place: usize) {
        if let Target::Here(partition) = &self.targets[place] {
            let request = &self.session.partitions()[place].request;
            round.take(place);
            let limits = self.limits_of(partition, request, round);
            let part = self.read_partition(partition, request, limits, Visit::Again).await;
            round.is_urgent |= self.has_unsent_high_watermark(place, &part);
            round.put(place, part);
        }
    }

    /// Reads each partition that has no result in `round` yet, and adds the result to `round`.
    async fn complete(&self, round: &mut Round, visit: Visit) {
        round.parts.reserve(self.targets.len() - round.parts.len());
        for (place, target) in self.targets.iter().enumerate().skip(round.parts.len()) {
            let part = match target {
                Target::Here(partition) => {
                    let request = &self.session.partitions()[place].request;
                    let limits = self.limits_of(partition, request, round);
                    self.read_partition(partition, request, limits, visit).await
                }
                Target::Elsewhere(_, error) | Target::Refused(error) => Part::of_error(*error),
            };
            round.is_urgent |= self.has_unsent_high_watermark(place, &part);
            round.add(part, target);
        }
    }

    /// Returns the limits for reading one partition, given the bytes that `round` already has from
    /// other partitions.
    fn limits_of(
        &self,
        partition: &LocalPartition,
        request: &PartitionRequest,
        round: &Round,
    ) -> ReadLimits {
        let bytes_left = self.limits.bytes_max.saturating_sub(round.bytes);
        let bytes_left = bytes_left.min(self.quota_left(partition, round));
        let is_first = round.bytes == 0;
        let (size_max, at_least_one_batch) = match self.format {
            None => (bytes_left, is_first),
            Some(_) => (bytes_left.min(self.share()), is_first || bytes_left > 0),
        };
        ReadLimits { size_max: size_max.min(request.bytes_max), at_least_one_batch }
    }

    /// Returns the response's byte limit divided equally among the partitions of the fetch.
    pub(super) fn share(&self) -> usize {
        self.limits.bytes_max / self.targets.len().max(1)
    }

    /// Builds the parameters for reading one requested partition: a client read if the sender is a
    /// consumer, or a follower fetch if the sender is a replica.
    pub(super) fn partition_fetch(&self, request: &PartitionRequest) -> PartitionFetch {
        match self.reader {
            Reader::Consumer(isolation) => PartitionFetch::Client(ClientRead {
                current_leader_epoch: request.current_leader_epoch,
                fetch_offset: request.fetch_offset,
                last_fetched_epoch: request.last_fetched_epoch,
                isolation,
                from_follower: self.from_follower,
                is_repair: self.is_repair,
            }),
            Reader::Replica(replica) => PartitionFetch::Follower(FollowerFetch {
                replica: replica.id,
                broker_epoch: replica.epoch,
                current_leader_epoch: request.current_leader_epoch.unwrap_or(LeaderEpoch::NONE),
                fetch_offset: request.fetch_offset,
                last_fetched_epoch: request.last_fetched_epoch,
                log_start_offset: request.log_start_offset,
            }),
        }
    }

    pub(super) async fn read_partition(
        &self,
        partition: &LocalPartition,
        request: &PartitionRequest,
        limits: ReadLimits,
        visit: Visit,
    ) -> Part {
        let read = match self.partition_fetch(request) {
            PartitionFetch::Client(read) => {
                let found = partition.read(&read, limits).await;
                found.map(|found| {
                    let seen = found.bounds.end(read.isolation);
                    let part = Part::of(found, seen);
                    match self.nearer_replica(partition, read.fetch_offset) {
                        Some(nearer) if part.diverging.is_none() => part.at(nearer),
                        _ => part,
                    }
                })
            }
            PartitionFetch::Follower(fetch) => {
                let throttling = self.throttling(partition, fetch.replica);
                // Get the log end offset before the read. Otherwise the fetch could keep waiting
                // although records were appended during the read.
                let log_end_offset = partition.log().log_end_offset();
                let read = match visit {
                    Visit::First => partition.read_for_follower(&fetch, limits).await,
                    Visit::Again => partition.read_again_for_follower(&fetch, limits).await,
                };
                read.map(|read| Part::of(read, log_end_offset).under(throttling))
            }
        };
        read.unwrap_or_else(Part::of_error)
    }

    fn nearer_replica(&self, partition: &LocalPartition, offset: Offset) -> Option<BrokerId> {
        let place = self.place.as_ref()?;
        let leader = BrokerId(self.broker.identity.node_id);
        let published = self.broker.metadata.current();
        place.nearest(leader, &partition.readable_replicas(offset), &published.image)
    }

    /// Returns the high watermark that the follower was last sent for the partition at index
    /// `place`. Returns `None` if the fetch need not complete when the high watermark advances.
    pub(super) fn told_high_watermark(&self, place: usize) -> Option<Offset> {
        self.session.told_high_watermark(place).filter(|_| self.tells_high_watermarks)
    }

    /// Returns whether the fetch must complete at once because the partition's high watermark is
    /// above the value last sent to the follower. Returns false if the replication quota withholds
    /// the partition's records, because consumers do not read from such a follower.
    fn has_unsent_high_watermark(&self, place: usize, part: &Part) -> bool {
        let told = self.told_high_watermark(place).zip(part.bounds);
        told.is_some_and(|(told, bounds)| bounds.high_watermark > told) && !part.is_held_back
    }
}
