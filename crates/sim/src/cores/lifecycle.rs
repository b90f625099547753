//! The life of a broker: it starts, registers, reads the metadata, sends heartbeats, and stops in
//! one way or another.
//!
//! Invariant: a process touches no log before it has read its own registration.

use std::sync::Arc;

use metadata::features::broker_ranges;
use metadata::image::{LocalReplica, MetadataDelta, MetadataImage, NO_LEADER};
use partitions::replica_metadata::{assignment_of, log_report, topic_of_log};
use protocol::generated::assign_replicas_to_dirs_request::{
    DirectoryData, PartitionData, TopicData,
};
use protocol::generated::broker_registration_request::{Feature, Listener};
use protocol::generated::{
    AssignReplicasToDirsRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest,
};
use protocol::ids::{BrokerEpoch, BrokerId};
use replica::{LogView, OfflineReason};
use storage::directories::TopicIdPartition;

use super::broker::{Broker, LAG_MAX_MS, Process, Replica, RunningReplica};
use super::controller::{CLUSTER_ID, Reply, Request};
use super::invariants::fencing;
use super::messages::Message;
use super::topics::min_insync_replicas;
use super::world::{Event, World};
use crate::random::{between, happens};

const HEARTBEAT_MS: u64 = 60;
const CHECKPOINT_MS: u64 = 150;

/// The end of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    /// Everything is on disk, and the mark of a clean stop.
    Clean,
    /// Everything that was written stays.
    Kill,
    /// Any part of what was not synced is lost.
    PowerLoss,
    /// The disk is replaced by an empty one.
    Wipe,
    /// The disk is restored from its last snapshot.
    Rollback,
}

impl World {
    pub(super) fn start(&mut self, id: BrokerId) {
        let incarnation = self.faults.uuid();
        let broker = self.broker(id);
        if broker.process.is_some() {
            return;
        }
        broker.process = Some(Process {
            incarnation,
            epoch: None,
            image: Arc::default(),
            metadata_end: 0,
            has_begun: false,
            is_leaving: false,
        });
        self.trace.tell("node", || format!("broker {id} starts"));
        self.push_own(id, 1, Message::Heartbeat);
        self.push_own(id, CHECKPOINT_MS, Message::Checkpoint);
    }

    pub(super) fn stop(&mut self, id: BrokerId, how: Stop) {
        let (faults, directory) = (self.faults.clone(), self.faults.uuid());
        let broker = self.broker(id);
        let Some(process) = broker.process.take() else { return };
        broker.start += 1;
        broker.paused_until_ms = 0;
        broker.last_epoch = process.epoch.filter(|_| how == Stop::Clean);
        if how == Stop::Rollback {
            broker.replicas = broker.snapshot.iter().map(|(id, it)| (*id, it.stored())).collect();
        }
        let mut lost_count = 0;
        for replica in broker.replicas.values_mut() {
            if let Some(running) = replica.running.take()
                && how == Stop::Clean
            {
                replica.checkpoint = running.core.high_watermark();
            }
            let lost = match how {
                Stop::PowerLoss => faults.below(replica.log.unsynced_count() + 1),
                _ => 0,
            };
            lost_count += lost;
            replica.log.recover(lost);
        }
        if how == Stop::Wipe {
            broker.directory = directory;
            broker.replicas.clear();
            broker.snapshot.clear();
        }
        self.trace
            .tell("node", || format!("broker {id} stops: {how:?}, {lost_count} records lost"));
        self.counters.lost_unsynced += lost_count as u64;
        match how {
            Stop::Clean => {
                self.counters.clean_stops += 1;
                return;
            }
            Stop::Kill => self.counters.kills += 1,
            Stop::PowerLoss => self.counters.power_losses += 1,
            Stop::Wipe => self.counters.wiped_disks += 1,
            Stop::Rollback => self.counters.rollbacks += 1,
        }
        for ledger in self.ledgers.values_mut() {
            ledger.unclean_elections.on_unclean_stop(id, &ledger.registration);
        }
    }

    /// Registers, or sends a heartbeat.
    pub(super) fn beat(&mut self, id: BrokerId) {
        self.push_own(id, HEARTBEAT_MS, Message::Heartbeat);
        let broker = self.broker(id);
        let Some(process) = &broker.process else { return };
        let request = match process.epoch {
            None => registration(broker),
            Some(epoch) => Request::Heartbeat(BrokerHeartbeatRequest {
                broker_id: id.0,
                broker_epoch: epoch.0,
                current_metadata_offset: process.metadata_end - 1,
                want_fence: !process.has_begun,
                want_shut_down: process.is_leaving,
                ..BrokerHeartbeatRequest::default()
            }),
        };
        self.ask(id, &request);
        self.tell_directories(id);
        self.report_logs(id);
    }

    /// Takes a controller's answer.
    pub(super) fn take_reply(&mut self, id: BrokerId, reply: Reply) {
        self.trace.tell("lifecycle", || format!("broker {id}: {reply:?}"));
        match reply {
            Reply::Registered(Ok(epoch)) => {
                let process = self.broker(id).process.as_mut();
                let process = process.expect("it reaches the process that has asked");
                // An answer to a registration that was sent again is the same.
                process.epoch.get_or_insert(epoch);
            }
            Reply::Heartbeat(reply) if reply.should_shut_down => {
                self.stop(id, Stop::Clean);
                let delay_ms = match self.network.is_healed {
                    // Longer than it takes to notice that a follower lags behind.
                    true => LAG_MAX_MS + 100,
                    false => between(&self.faults, 5, 600),
                };
                self.push(self.now_ms + delay_ms, Event::Start(id));
            }
            Reply::Altered { partition, attempt, answer } => {
                self.take_proposal_answer(id, partition, attempt, answer);
            }
            Reply::Registered(Err(_)) | Reply::Heartbeat(_) | Reply::Done => {}
        }
    }

    /// Takes the metadata up to a batch, unless it has later ones.
    pub(super) fn take_metadata(&mut self, id: BrokerId, place: usize) {
        let batch = self.metadata.batch(place);
        let (image, end_offset) = (Arc::clone(&batch.image), batch.end_offset);
        let broker = self.broker(id);
        let Some(process) = &mut broker.process else { return };
        if end_offset <= process.metadata_end {
            return;
        }
        if !process.has_begun {
            let registered = image.cluster().broker(id.0);
            let epoch = registered.map(|registered| BrokerEpoch(registered.epoch));
            if epoch.is_none() || epoch != process.epoch {
                return;
            }
            process.has_begun = true;
            // Some may be of partitions that were deleted meanwhile.
            let found = std::mem::take(&mut broker.replicas).into_iter();
            let known = found.filter_map(|(TopicIdPartition { topic_id, partition }, replica)| {
                let topic = topic_of_log(&image, Some(topic_id), &replica.topic_name, true)?;
                let registration = topic.partitions.get(&partition)?;
                let is_here = registration.replicas.contains(&id.0);
                is_here.then_some((TopicIdPartition { topic_id: topic.id, partition }, replica))
            });
            broker.replicas = known.collect();
        }
        process.metadata_end = end_offset;
        let before = std::mem::replace(&mut process.image, Arc::clone(&image));
        self.apply(id, &MetadataDelta::between(&before, &image), &image);
    }

    pub(super) fn checkpoint(&mut self, id: BrokerId) {
        self.push_own(id, CHECKPOINT_MS, Message::Checkpoint);
        let syncs = happens(&self.faults, 50);
        for replica in self.broker(id).replicas.values_mut() {
            if let Some(running) = &replica.running {
                replica.checkpoint = running.core.high_watermark();
            }
            if syncs {
                replica.log.sync();
            }
        }
        if happens(&self.faults, 20) {
            let broker = self.broker(id);
            broker.snapshot = broker.replicas.iter().map(|(id, it)| (*id, it.stored())).collect();
        }
    }

    fn apply(&mut self, id: BrokerId, delta: &MetadataDelta, image: &MetadataImage) {
        let changes = delta.local_changes(id.0);
        for replica in changes.deleted {
            let partition = id_of(&replica);
            if let Some(running) = self.broker(id).running(partition) {
                let effects = running.core.take_offline(OfflineReason::Deleted);
                self.carry_out(id, partition, effects, &[]);
            }
            self.broker(id).replicas.remove(&partition);
        }
        for replica in changes.leaders.into_iter().chain(changes.followers) {
            self.assign(id, &replica, image);
        }
        if !delta.brokers.is_empty() {
            let partitions: Vec<_> = self.broker(id).replicas.keys().copied().collect();
            for partition in partitions {
                self.on_moved(id, partition);
            }
        }
    }

    fn assign(&mut self, id: BrokerId, local: &LocalReplica, image: &MetadataImage) {
        let partition = id_of(local);
        let new = || Replica::new(Arc::clone(&local.topic_name));
        let replica = self.broker(id).replicas.entry(partition).or_insert_with(new);
        let checkpoint = replica.checkpoint;
        replica.running.get_or_insert_with(|| {
            RunningReplica::new(id, checkpoint, min_insync_replicas(image, &local.topic_name))
        });
        let assignment = assignment_of(&local.partition);
        let effects = self.call(id, partition, |core, context| core.apply(context, &assignment));
        let Some(Ok(effects)) = effects else {
            let verdict = Err(format!("broker {id} refuses {assignment:?}: {effects:?}"));
            return self.demand("fencing", partition, verdict);
        };
        self.carry_out(id, partition, effects, &[]);
        self.on_moved(id, partition);
        let core = self.broker(id).core(partition);
        let is_leader = core.is_some_and(replica::Partition::is_leader);
        let verdict = fencing::check_role(id, is_leader, &local.partition);
        self.demand("fencing", partition, verdict);
    }

    /// Tells the controller of replicas that are in another directory than it knows, as after a
    /// change of the disk.
    fn tell_directories(&mut self, id: BrokerId) {
        let broker = self.broker(id);
        let Some(process) = broker.process.as_ref().filter(|process| process.has_begun) else {
            return;
        };
        let elsewhere = broker.replicas.keys().filter(|partition| {
            let topics = process.image.topics();
            let known = topics.partition(partition.topic_id, partition.partition);
            let directory = known.and_then(|partition| partition.directory(id.0));
            directory.is_some_and(|directory| directory != broker.directory)
        });
        let topics: Vec<TopicData> = elsewhere
            .map(|partition| TopicData {
                topic_id: partition.topic_id,
                partitions: vec![PartitionData { partition_index: partition.partition }],
            })
            .collect();
        if topics.is_empty() {
            return;
        }
        let request = Request::AssignDirectories(AssignReplicasToDirsRequest {
            broker_id: id.0,
            broker_epoch: process.epoch.map_or(-1, |epoch| epoch.0),
            directories: vec![DirectoryData { id: broker.directory, topics }],
            log_reports: Vec::new(),
            damage_reports: Vec::new(),
        });
        self.ask(id, &request);
    }

    /// Reports the logs of the partitions that have no leader.
    fn report_logs(&mut self, id: BrokerId) {
        let broker = self.broker(id);
        let Some(process) = &broker.process else { return };
        let reports = broker.replicas.iter().filter_map(|(partition, replica)| {
            let known = process.image.topics().partition(partition.topic_id, partition.partition);
            let known = known.filter(|known| known.leader == NO_LEADER)?;
            let high_watermark = replica.running.as_ref()?.core.high_watermark();
            let bounds = (high_watermark, replica.log.log_end_offset());
            Some(log_report(*partition, known, bounds, replica.log.epochs()))
        });
        let request = AssignReplicasToDirsRequest {
            broker_id: id.0,
            broker_epoch: process.epoch.map_or(-1, |epoch| epoch.0),
            directories: Vec::new(),
            log_reports: reports.collect(),
            damage_reports: Vec::new(),
        };
        if !request.log_reports.is_empty() {
            self.ask(id, &Request::AssignDirectories(request));
        }
    }
}

fn registration(broker: &Broker) -> Request {
    let feature = |(name, min, max): (&'static str, i16, i16)| Feature {
        name: name.into(),
        min_supported_version: min,
        max_supported_version: max,
    };
    let process = broker.process.as_ref().expect("a process registers");
    Request::Register(Box::new(BrokerRegistrationRequest {
        broker_id: broker.id.0,
        cluster_id: CLUSTER_ID.into(),
        incarnation_id: process.incarnation,
        listeners: vec![Listener {
            name: "PLAINTEXT".into(),
            host: "broker".into(),
            port: 9092,
            security_protocol: 0,
        }],
        features: broker_ranges().into_iter().map(feature).collect(),
        rack: Some(broker.rack.into()),
        is_migrating_zk_broker: false,
        log_dirs: vec![broker.directory],
        previous_broker_epoch: broker.last_epoch.map_or(-1, |epoch| epoch.0),
    }))
}

fn id_of(replica: &LocalReplica) -> TopicIdPartition {
    TopicIdPartition { topic_id: replica.topic_id, partition: replica.index }
}
