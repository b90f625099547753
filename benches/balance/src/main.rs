//! Runs the balancer's planner with its default settings on a cluster from standard input, and
//! prints the plan's figures and moves as a JSON object, for `clusters.py`.
//!
//! The input consists of numbers. The first line has the rack of each broker, beginning with broker
//! 1. Each further line is a partition: `TOPIC BYTES BYTES_PER_SECOND BROKER...`, sorted by topic.
//!
//! Invariant: all replicas are in sync, and all disks are equal and too large to limit a move.

#![forbid(unsafe_code)]

use std::error::Error;
use std::fs;
use std::io::{self, Write as _};
use std::time::Instant;

use balance::{
    Broker, Cluster, DirectoryState, Partition, Replica, ReplicaState, Settings, Space, Topic,
};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const DISK: Space = Space { total_bytes: 1 << 50, used_bytes: 0 };

fn main() -> Result<()> {
    let cluster = read_cluster()?;
    let started = Instant::now();
    let plan = balance::plan(cluster, &Settings::default());
    let (seconds, resident_mib) = (started.elapsed().as_secs_f64(), peak_resident_mib()?);
    let moves = Vec::from_iter(
        plan.moves
            .iter()
            .map(|step| format!(r#"["{}",{},{:?}]"#, step.topic, step.partition, step.brokers())),
    );
    let (bytes, moves) = (plan.copied_bytes(), moves.join(","));
    writeln!(
        io::stdout(),
        r#"{{"seconds":{seconds},"resident_mib":{resident_mib},"bytes":{bytes},"moves":[{moves}]}}"#
    )?;
    Ok(())
}

fn read_cluster() -> Result<Cluster> {
    let (mut cluster, mut lines) = (Cluster::default(), io::stdin().lines());
    let racks = lines.next().ok_or("the input is empty")??;
    for (id, rack) in (1..).zip(racks.split(' ')) {
        let mut broker = Broker { id, rack: Some(rack.to_owned()), ..Broker::default() };
        broker.add_directory("data", Some(DISK), DirectoryState::Open);
        cluster.brokers.push(broker);
    }
    for line in lines {
        let numbers: std::result::Result<Vec<u64>, _> = line?.split(' ').map(str::parse).collect();
        add_partition(&mut cluster, &numbers?).ok_or("a line is not a partition")?;
    }
    Ok(cluster)
}

fn add_partition(cluster: &mut Cluster, numbers: &[u64]) -> Option<()> {
    let (&[topic, size_bytes, rate], brokers) = numbers.split_first_chunk()?;
    let mut replicas = Vec::with_capacity(brokers.len());
    for &id in brokers {
        let (broker, directory) = (i32::try_from(id).ok()?, Some(0));
        cluster.broker_mut(broker)?.space_mut(directory)?.used_bytes += size_bytes;
        replicas.push(Replica { broker, directory, state: ReplicaState::InSync });
    }
    let name = format!("{topic:09}");
    if cluster.topics.last().is_none_or(|last| *last.name != name) {
        cluster.topics.push(Topic { name: name.into(), partitions: Vec::new() });
    }
    let partitions = &mut cluster.topics.last_mut()?.partitions;
    partitions.push(Partition {
        index: i32::try_from(partitions.len()).ok()?,
        leader: Some(replicas.first()?.broker),
        replicas,
        size_bytes: Some(size_bytes),
        written_bytes_per_second: Some(rate),
        ..Partition::default()
    });
    Some(())
}

fn peak_resident_mib() -> Result<f64> {
    let status = fs::read_to_string("/proc/self/status")?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kibibytes = peak.ok_or("the peak memory is unknown")?.trim_end_matches("kB").trim();
    Ok(kibibytes.parse::<f64>()? / 1024.0)
}
