//! Random faults. They accumulate until the ensemble is healed.

use net::random::Random;
use tracing::info;

use crate::ensemble::Ensemble;
use crate::network::{CLIENT_PORT, ELECTION_PORT, PEER_PORTS, QUORUM_PORT};
use crate::runner::pass;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Start,
    Stop,
    Kill,
    Pause,
    Resume,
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
        Fault::Pause => it.pause(id),
        Fault::Resume => it.resume(id),
        Fault::PowerLoss => it.cut_power_soon(id).await,
        Fault::PowerOutage => {
            for &id in &ids {
                it.cut_power(id).await;
            }
            ids.iter().for_each(|id| it.start(*id));
        }
        Fault::EmptyDisk => {
            if it.may_lose_disk(id) {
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

/// Pauses the leader until it may be deposed, and resumes it after servers have lost their disks.
pub(crate) async fn lose_disks(it: &mut Ensemble) {
    let ids = it.ids();
    let paused = it.leader(&ids).await.unwrap_or(choose(&it.random, &ids));
    info!("server {paused} pauses");
    it.pause(paused);
    pass(it.random.below(6000)).await;
    for _ in 0..ids.len() {
        let id = choose(&it.random, &ids);
        it.cut_power(id).await;
        if it.may_lose_disk(id) {
            info!("server {id} loses its disk");
            it.empty_disk(id).await;
        }
        it.start(id);
        pass(it.random.below(300)).await;
    }
    it.resume(paused);
}

fn draw(random: &Random, ids: &[i32]) -> Fault {
    let ports = choose(random, &[PEER_PORTS, &[QUORUM_PORT], &[ELECTION_PORT]]);
    let any_ports = choose(random, &[ports, ports, &[CLIENT_PORT]]);
    let faults = [
        Fault::Start,
        Fault::Stop,
        Fault::Kill,
        Fault::Pause,
        Fault::Resume,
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
