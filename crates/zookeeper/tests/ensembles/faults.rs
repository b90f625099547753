//! Random faults. They accumulate until the ensemble is healed.

use net::random::Random;
use tracing::info;

use crate::ensemble::Ensemble;
use crate::network::{CLIENT_PORT, ELECTION_PORT, PEER_PORTS, QUORUM_PORT};

#[derive(Debug, Clone, Copy)]
enum Fault {
    Start,
    Stop,
    Kill,
    PowerLoss,
    /// A power loss of all machines.
    PowerOutage,
    EmptyDisk,
    FullDisk,
    StalledDisk,
    StalledSyncs,
    Isolation(&'static [u16]),
    BlockedTo(i32, &'static [u16]),
    BlockedFrom(i32, &'static [u16]),
    SlowLinks(&'static [u16]),
    Resets(&'static [u16]),
}

pub(crate) fn choose<T: Copy>(random: &Random, choices: &[T]) -> T {
    choices[random.below(choices.len() as u64) as usize]
}

/// Injects one fault, and prefers the leader as its victim.
pub(crate) async fn inject(it: &mut Ensemble) {
    let ids = it.ids();
    let leader = it.leader(&ids).await.filter(|_| it.random.below(3) == 0);
    let (id, fault) = (leader.unwrap_or(choose(&it.random, &ids)), draw(&it.random, &ids));
    info!("fault of server {id}: {fault:?}");
    match fault {
        Fault::Start => it.start(id),
        Fault::Stop => it.stop(id).await,
        Fault::Kill => it.kill(id).await,
        Fault::PowerLoss => it.cut_power_soon(id).await,
        Fault::PowerOutage => {
            for &id in &ids {
                it.cut_power(id).await;
            }
            ids.iter().for_each(|id| it.start(*id));
        }
        Fault::EmptyDisk => {
            if ids.len() > 1 && ids.iter().all(|other| *other == id || it.has_caught_up(*other)) {
                it.empty_disk(id).await;
            }
        }
        Fault::FullDisk => it.disks[&id].set_capacity(Some(0)),
        Fault::StalledDisk => it.disks[&id].stall(),
        Fault::StalledSyncs => it.disks[&id].stall_syncs(),
        Fault::Isolation(ports) => it.network.isolate(id, ports),
        Fault::BlockedTo(other, ports) => it.network.block(id, other, ports),
        Fault::BlockedFrom(other, ports) => it.network.block(other, id, ports),
        Fault::SlowLinks(ports) => it.network.degrade(ports, it.random.below(1500), 0),
        Fault::Resets(ports) => it.network.degrade(ports, 20, 50_000),
    }
    if it.random.below(2) == 0 {
        it.start(id);
    }
}

fn draw(random: &Random, ids: &[i32]) -> Fault {
    let ports = choose(random, &[PEER_PORTS, &[QUORUM_PORT], &[ELECTION_PORT]]);
    let any_ports = choose(random, &[ports, ports, &[CLIENT_PORT]]);
    let faults = [
        Fault::Start,
        Fault::Stop,
        Fault::Kill,
        Fault::PowerLoss,
        Fault::PowerOutage,
        Fault::EmptyDisk,
        Fault::FullDisk,
        Fault::StalledDisk,
        Fault::StalledSyncs,
        Fault::Isolation(ports),
        Fault::Isolation(any_ports),
        Fault::BlockedTo(choose(random, ids), ports),
        Fault::BlockedFrom(choose(random, ids), ports),
        Fault::SlowLinks(any_ports),
        Fault::Resets(any_ports),
    ];
    choose(random, &faults)
}
