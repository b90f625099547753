//! Random faults while an ensemble is founded, and while clients use it.

use std::sync::{Arc, Mutex};

use tokio::task::JoinSet;

use crate::ensemble::Ensemble;
use crate::faults::{choose, inject, lose_disks};
use crate::history::{History, JOURNAL, MEMBERS, REGISTER, read_journal};
use crate::network::ELECTION_PORT;
use crate::packets::{children, create, multi};
use crate::runner::{pass, simulate};
use crate::workload::Actor;
use crate::workload::Step::{self, FailingWrite, List, Read, Subscribe, Sync, Write};

/// The steps from which each client chooses.
const CLIENTS: [&[Step]; 6] = [
    &[Write, Read],
    &[Write, FailingWrite, Sync, Read, List],
    &[Write, Subscribe, Read],
    &[Sync, Read, List],
    &[Subscribe, Read],
    &[Read, List],
];
const PHASE_COUNT: usize = 4;
/// Exceeds the timeouts of all sessions.
const SETTLING_MS: u64 = 12_000;

#[test]
fn one_server_keeps_its_guarantees_under_faults() {
    simulate(2, async |seed| storm(Ensemble::new(seed, 1), inject).await);
}

#[test]
fn three_servers_keep_their_guarantees_under_faults() {
    simulate(6, async |seed| storm(Ensemble::new(seed, 3), inject).await);
}

#[test]
fn five_servers_keep_their_guarantees_under_faults() {
    simulate(2, async |seed| storm(Ensemble::new(seed, 5), inject).await);
}

#[test]
fn pauses_and_successive_lost_disks_lose_no_write() {
    simulate(4, async |seed| {
        storm(Ensemble::new(seed, if seed % 2 == 0 { 3 } else { 5 }), lose_disks).await;
    });
}

#[test]
fn faults_during_founding_leave_one_ensemble() {
    simulate(8, async |seed| {
        let mut it = Ensemble::new(seed, if seed % 2 == 0 { 3 } else { 5 });
        let ids = it.ids();
        for _ in 0..12 {
            it.heal();
            it.network.degrade(&[ELECTION_PORT], 300, 200_000);
            it.network.isolate(choose(&it.random, &ids), &[ELECTION_PORT]);
            inject(&mut it).await;
            pass(it.random.below(3000)).await;
            it.cut_power(choose(&it.random, &ids)).await;
        }
        it.recover().await;
    });
}

async fn storm(mut it: Ensemble, inject: impl AsyncFn(&mut Ensemble)) {
    it.snap_count = choose(&it.random, &[10, 50, u64::MAX]);
    it.recover().await;
    it.connect(1).await.run(&multi([REGISTER, JOURNAL, MEMBERS].map(create))).await;
    let history = Arc::new(Mutex::new(History::default()));
    let actors = CLIENTS.map(|steps| Actor::new(&it, Arc::clone(&history), steps).run());
    let mut actors = JoinSet::from_iter(actors);
    for _ in 0..PHASE_COUNT {
        pass(it.random.below(3000)).await;
        for _ in 0..=it.random.below(4) {
            inject(&mut it).await;
            pass(it.random.below(choose(&it.random, &[100, 3000, 12_000]))).await;
        }
        it.heal();
    }
    it.recover().await;
    pass(SETTLING_MS / 2).await;
    let loss_count = history.lock().unwrap().connection_loss_count;
    pass(SETTLING_MS / 2).await;
    actors.shutdown().await;
    pass(SETTLING_MS).await;

    let history = Arc::into_inner(history).unwrap().into_inner().unwrap();
    for id in it.ids() {
        let mut client = it.connect(id).await;
        history.check(&read_journal(&mut client).await);
        let members: Vec<String> = client.run(&children(MEMBERS)).await.value();
        assert!(members.is_empty(), "ephemerals: {members:?} remain");
    }
    // No log is retained here, so a snapshot can disconnect the clients of a healthy follower.
    let is_stable = it.snap_count < u64::MAX || history.connection_loss_count == loss_count;
    assert!(is_stable, "recovery: connections are still lost");
    assert!(history.event_count > 20, "the run did too little");
}
