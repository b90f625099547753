//! Nodes of a cluster and their roles: three brokers and three controllers, on three machines or on
//! six. The balancer's profile has five brokers.

use crate::clients::PORT;
use crate::random;
use crate::world::WALL_ORIGIN_MS;
use config::{Base, BrokerConfig, Sources};
use metadata::controller::bootstrap_records;
use metadata::features::{MetadataVersion, default_levels};
use quorum::{FormatOptions, InitialVoters};
use raft::{Endpoint, ReplicaKey, Voter, VoterSet};
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use storage::directories::NodeIdentity;

pub(super) const DATA: &str = "/data";
pub(super) const BROKERS: [i32; 3] = [1, 2, 3];
const FIVE_BROKERS: [i32; 5] = [1, 2, 3, 4, 5];
const CONTROLLERS: [i32; 3] = [101, 102, 103];
const CONTROLLER_PORT: u16 = PORT + 1;

/// Short intervals, so that much happens in little time; otherwise what `klamm cluster` writes.
const PROPERTIES: &str = "\
controller.listener.names=CONTROLLER
auto.create.topics.enable=false
default.replication.factor=3
min.insync.replicas=2
offsets.topic.num.partitions=2
transaction.state.log.num.partitions=2
share.coordinator.state.topic.num.partitions=2
share.coordinator.state.topic.prune.interval.ms=5000
share.coordinator.snapshot.update.records.per.snapshot=50
group.initial.rebalance.delay.ms=200
group.min.session.timeout.ms=500
group.streams.min.heartbeat.interval.ms=500
group.streams.heartbeat.interval.ms=500
group.streams.min.session.timeout.ms=3000
group.streams.session.timeout.ms=3000
group.consumer.min.session.timeout.ms=3000
group.consumer.session.timeout.ms=3000
group.consumer.min.heartbeat.interval.ms=500
group.consumer.heartbeat.interval.ms=500
group.consumer.assignment.interval.ms=200
replica.lag.time.max.ms=3000
replica.fetch.backoff.ms=200
broker.session.timeout.ms=3000
broker.heartbeat.interval.ms=500
log.initial.task.delay.ms=2000
log.retention.check.interval.ms=3000
log.segment.delete.delay.ms=3000
log.flush.offset.checkpoint.interval.ms=2000
log.flush.start.offset.checkpoint.interval.ms=2500
replica.high.watermark.checkpoint.interval.ms=1500
metadata.log.max.record.bytes.between.snapshots=20000
";

/// The machines of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layout {
    /// Each node is a broker and a controller.
    Combined,
    /// Controllers have machines of their own.
    Separate,
    /// There are five brokers, so that replicas can move. The first three are also controllers.
    Wide,
}

/// Whether all topics of a run have `flush.messages=1`, the internal ones included, and all nodes
/// lose power at once in each phase. That is every fourth seed.
pub(super) const fn has_power_outages(seed: u64) -> bool {
    seed % 4 == 3
}

pub(super) fn address(id: i32) -> IpAddr {
    Ipv4Addr::new(10, 0, 0, id as u8).into()
}

impl Layout {
    pub(super) fn of_seed(seed: u64) -> Self {
        match random::happens(&random::stream(seed, "layout"), 70) {
            true => Self::Combined,
            false => Self::Separate,
        }
    }

    pub(super) const fn brokers(self) -> &'static [i32] {
        match self {
            Self::Combined | Self::Separate => &BROKERS,
            Self::Wide => &FIVE_BROKERS,
        }
    }

    pub(super) const fn controllers(self) -> [i32; 3] {
        match self {
            Self::Combined | Self::Wide => BROKERS,
            Self::Separate => CONTROLLERS,
        }
    }

    /// All nodes, brokers first.
    pub(super) fn nodes(self) -> Vec<i32> {
        match self {
            Self::Combined | Self::Wide => self.brokers().to_vec(),
            Self::Separate => [BROKERS, CONTROLLERS].concat(),
        }
    }

    /// The content of a node's `server.properties`.
    pub(super) fn properties(self, seed: u64, id: i32) -> String {
        let host = address(id);
        let (client, controller) = (
            format!("PLAINTEXT://{host}:{PORT}"),
            format!("CONTROLLER://{host}:{CONTROLLER_PORT}"),
        );
        let (roles, listeners) =
            match (self.brokers().contains(&id), self.controllers().contains(&id)) {
                (true, true) => ("broker,controller", format!("{client},{controller}")),
                (true, false) => ("broker", client),
                (false, _) => ("controller", controller),
            };
        let quorum = self.controllers().map(|id| format!("{}:{CONTROLLER_PORT}", address(id)));
        let quorum = quorum.join(",");
        let flush = if has_power_outages(seed) { "log.flush.interval.messages=1\n" } else { "" };
        format!(
            "process.roles={roles}\nnode.id={id}\nlog.dirs={DATA}\nlisteners={listeners}\n\
             controller.quorum.bootstrap.servers={quorum}\n{flush}{PROPERTIES}"
        )
    }

    fn voters(self, seed: u64) -> VoterSet {
        VoterSet::new(self.controllers().map(|id| {
            let key = ReplicaKey { id, directory_id: Some(directory_id(seed, id)) };
            let (name, host) = ("CONTROLLER".to_owned(), address(id).to_string());
            Voter::new(key, vec![Endpoint { name, host, port: CONTROLLER_PORT }])
        }))
    }
}

pub(super) fn config(file: &str) -> BrokerConfig {
    let base = Base::File(file.as_bytes());
    let loaded = BrokerConfig::load(&Sources { base, environment: &[], overrides: &[] });
    loaded.expect("the configuration of the simulation is sound").0
}

pub(super) fn format_options(seed: u64, layout: Layout, id: i32) -> FormatOptions {
    let records = bootstrap_records(&default_levels(MetadataVersion::LATEST));
    let frames = records.iter().map(|record| record.to_frame());
    let cluster_id = random::stream(seed, "cluster").uuid().to_string();
    let is_controller = layout.controllers().contains(&id);
    FormatOptions {
        identity: NodeIdentity { node_id: id, cluster_id },
        log_dirs: vec![(PathBuf::from(DATA), directory_id(seed, id))],
        metadata_log_dir: PathBuf::from(DATA),
        is_controller,
        bootstrap_records: frames
            .collect::<Result<_, _>>()
            .expect("the records of a new cluster can be written down"),
        voters: match is_controller {
            true => InitialVoters::Listed { voters: layout.voters(seed) },
            false => InitialVoters::Static,
        },
        ignore_formatted: false,
        now_ms: WALL_ORIGIN_MS,
    }
}

fn directory_id(seed: u64, id: i32) -> protocol::Uuid {
    random::stream(seed, &format!("directory {id}")).uuid()
}
