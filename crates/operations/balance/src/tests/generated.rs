//! Checks the planner's invariants on random clusters with every kind of trouble.

use protocol::random::SplitMix64;

use super::*;

const CLUSTER_COUNT: u64 = 10_000;

fn generate(seed: u64) -> (Cluster, Settings) {
    let random = &mut SplitMix64::new(seed);
    let (broker_count, rack_count) = (1 + random.below(7) as i32, random.below(4));
    let mut cluster = Cluster::default();
    for id in 1..=broker_count {
        let rack = (rack_count > 0 && random.below(10) > 0).then(|| random.below(rack_count));
        let disk_count = 1 + random.below(4) / 3;
        let capacities =
            (0..disk_count).map(|_| [20, 100, 100, 200][random.below(4) as usize] * GIB);
        let rack = rack.map(|rack| rack.to_string());
        cluster.brokers.push(broker(id, rack.as_deref(), &Vec::from_iter(capacities)));
    }
    let used_count = 1 + random.below(broker_count as u64);
    for topic in 0..1 + random.below(3) {
        let factor = 1 + random.below(used_count.min(4));
        let count = 1 + random.below(8);
        let partitions =
            (0..count).map(|_| generate_partition(random, &cluster, used_count, factor));
        let partitions = Vec::from_iter(partitions);
        add_topic(&mut cluster, &format!("t{topic}"), partitions);
    }
    (0..random.below(3)).for_each(|_| add_trouble(random, &mut cluster));
    let scopes = [Scope::Rules, Scope::Leaders, Scope::Maintenance, Scope::Replacements];
    (
        cluster,
        Settings {
            scope: *scopes.get(random.below(10) as usize).unwrap_or(&Scope::All),
            ..Settings::default()
        },
    )
}

fn generate_partition(
    random: &mut SplitMix64,
    cluster: &Cluster,
    used_count: u64,
    factor: u64,
) -> Partition {
    let mut unused = Vec::from_iter(1..=used_count as i32);
    let brokers =
        (0..factor).map(|_| unused.swap_remove(random.below(unused.len() as u64) as usize));
    let brokers = Vec::from_iter(brokers);
    let mut partition = partition(&brokers, random.below(16 * GIB) >> random.below(6));
    for replica in &mut partition.replicas {
        let count = cluster.broker(replica.broker).unwrap().directories.len();
        replica.directory = Some(random.below(count as u64) as usize);
    }
    partition.leader =
        Some(brokers[(random.below(8 * factor) as usize).saturating_sub(7 * brokers.len())]);
    partition.written_bytes_per_second =
        (random.below(10) > 0).then(|| random.below(1 << 24) >> random.below(8));
    partition.size_bytes = partition.size_bytes.filter(|_| random.below(30) > 0);
    partition.hold = [Hold::All, Hold::Goals, Hold::None][random.below(20).min(2) as usize];
    partition
}

fn add_trouble(random: &mut SplitMix64, cluster: &mut Cluster) {
    let index = random.below(cluster.brokers.len() as u64) as usize;
    let broker = &mut cluster.brokers[index];
    let (id, is_live) = (broker.id, broker.state == BrokerState::Live);
    match random.below(10) {
        0 => stop(cluster, id, BrokerState::Down),
        1 => stop(cluster, id, BrokerState::Lost),
        2 if index > 0 => {
            stop(cluster, id, BrokerState::Lost);
            cluster.brokers.remove(index);
        }
        3 if is_live => broker.state = BrokerState::Draining,
        4 if is_live => broker.state = BrokerState::Maintenance,
        5 => broker.directories[0].state = DirectoryState::Cordoned,
        6 => broker.directories[0].state = DirectoryState::Closed,
        7 => broker.directories[0].state = DirectoryState::Draining,
        8 => {
            broker.directories[0].state = DirectoryState::Failed;
            let is_hit = |replica: &Replica| replica.broker == id && replica.directory == Some(0);
            set_replicas(cluster, is_hit, ReplicaState::Failed);
        }
        _ => {
            broker.space_mut(Some(0)).into_iter().for_each(|it| it.used_bytes += it.total_bytes / 2)
        }
    }
}

/// Returns the number of pairs of replicas that share a rack.
fn crowding(cluster: &Cluster, brokers: &[i32]) -> usize {
    let brokers = brokers.iter().filter_map(|id| cluster.broker(*id));
    let racks =
        Vec::from_iter(brokers.filter(|it| it.state != BrokerState::Lost).map(|it| &it.rack));
    (0..racks.len()).map(|at| racks[..at].iter().filter(|rack| **rack == racks[at]).count()).sum()
}

fn check_move(cluster: &Cluster, step: &Move) {
    let topic = cluster.topics.iter().find(|topic| topic.name == step.topic).unwrap();
    let (before, to) = (&topic.partitions[step.partition as usize], step.brokers());
    assert_eq!(step.from, before.brokers());
    assert_eq!(std::collections::BTreeSet::from_iter(&to).len(), step.from.len());
    assert!(before.hold != Hold::All && before.leader.is_some());
    assert!(before.hold == Hold::None || step.reason <= Reason::Maintenance);
    let after = Partition { replicas: step.replicas_after(before), ..before.clone() };
    assert!(after.in_sync_count() >= before.in_sync_count());
    let is_leaving = |id: &i32| {
        let replica = before.replicas.iter().find(|replica| replica.broker == *id).unwrap();
        replica.state == ReplicaState::Failed
            || cluster.broker(*id).is_none_or(|broker| {
                let directory = &broker.directories[replica.directory.unwrap()];
                broker.state != BrokerState::Live || directory.state != DirectoryState::Open
            })
    };
    let is_forced = step.from.iter().filter(|id| !to.contains(id)).any(is_leaving);
    assert!(is_forced || crowding(cluster, &to) <= crowding(cluster, &step.from));
    for placement in &step.to {
        let broker = cluster.broker(placement.broker);
        if to != step.from {
            let directories = &broker.expect("an unregistered broker is never kept").directories;
            assert!(directories.iter().any(|it| it.state != DirectoryState::Cordoned));
        }
        if let Some(directory) = placement.copied_to {
            assert_eq!(broker.unwrap().state, BrokerState::Live);
            assert_eq!(broker.unwrap().directories[directory].state, DirectoryState::Open);
        }
    }
    if let Some(leader) = step.new_leader {
        assert!(
            after.replicas.iter().any(|it| it.broker == leader && it.state == ReplicaState::InSync)
        );
    }
}

/// Checks the disks at the moment at which all copies of a wave are complete, and none is deleted.
fn check_peak(cluster: &Cluster, wave: &[Move], settings: &Settings) {
    for (is_healing_counted, limit) in
        [(false, settings.disk_limit), (true, settings.healing_disk_limit)]
    {
        let mut brokers = cluster.brokers.clone();
        for step in
            wave.iter().filter(|it| is_healing_counted || it.reason != Reason::MissingReplica)
        {
            for copy in step.to.iter().filter(|it| it.copied_to.is_some()) {
                let broker = brokers.iter_mut().find(|broker| broker.id == copy.broker).unwrap();
                let space = broker.space_mut(copy.copied_to).unwrap();
                space.used_bytes += step.size_bytes;
                assert!(space.share() <= limit + 1e-9, "{step:?}");
            }
        }
    }
}

#[test]
fn no_move_breaks_a_rule_and_a_second_plan_has_no_moves() {
    let mut move_count = 0;
    for seed in 0..CLUSTER_COUNT {
        let (mut cluster, settings) = generate(seed);
        let planned = plan(cluster.clone(), &settings);
        let check = std::panic::AssertUnwindSafe(|| {
            for wave in planned.moves.chunk_by(|first, second| first.wave == second.wave) {
                wave.iter().for_each(|step| check_move(&cluster, step));
                check_peak(&cluster, wave, &settings);
                cluster.apply(wave);
            }
            assert_eq!(plan(cluster.clone(), &settings).moves, []);
        });
        assert!(std::panic::catch_unwind(check).is_ok(), "seed {seed}: {:#?}", planned.moves);
        move_count += planned.moves.len() as u64;
    }
    assert!(move_count > CLUSTER_COUNT);
}
