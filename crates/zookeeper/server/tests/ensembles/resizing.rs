//! Changes of the set of servers under load. Each ends with a comparison of all acknowledged
//! writes, and with a check that exactly the new servers vote.

use std::path::Path;
use std::sync::{Arc, Mutex};

use storage::disk::replace_whole;
use tokio::task::{JoinHandle, JoinSet};
use znode::wire::{ConnectRequest, CreateMode};

use crate::client::Client;
use crate::ensemble::Ensemble;
use crate::faults::choose;
use crate::history::{History, JOURNAL, MEMBERS, REGISTER, read_journal};
use crate::network::QUORUM_PORT;
use crate::packets::{create, create_as, multi, new_session, resume};
use crate::runner::{has_logged, pass, simulate};
use crate::workload::Actor;
use crate::workload::Step::{Read, Sync, Write};

const ORDERS: [[usize; 3]; 6] = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
/// Longer than the time after which a majority would found an ensemble.
const STEP_MS: u64 = 5000;

/// Clients that write to any machine, and a session that must survive.
pub(crate) struct Load {
    history: Arc<Mutex<History>>,
    actors: JoinSet<()>,
    session: JoinHandle<()>,
}

#[test]
fn a_standalone_server_grows_to_three_in_every_order() {
    simulate(6, async |seed| {
        let (mut it, load) = Load::start(seed, 3, &[]).await;
        it.servers = Some(vec![1, 2, 3]);
        for id in order(seed, [1, 2, 3]) {
            restart(&mut it, id).await;
        }
        load.check(&mut it, &[1, 2, 3]).await;
    });
}

#[test]
fn three_servers_grow_to_five_in_every_order() {
    simulate(6, async |seed| {
        let (mut it, load) = Load::start(seed, 5, &[1, 2, 3]).await;
        it.servers = Some(vec![1, 2, 3, 4, 5]);
        let mut ids = order(seed, [1, 2, 3]).to_vec();
        ids.insert(seed as usize % 4, 4);
        ids.insert(seed as usize % 5, 5);
        for id in ids {
            restart(&mut it, id).await;
        }
        load.check(&mut it, &[1, 2, 3, 4, 5]).await;
    });
}

#[test]
fn five_servers_shrink_to_three_in_every_order() {
    simulate(6, async |seed| {
        let (mut it, load) = Load::start(seed, 5, &[1, 2, 3, 4, 5]).await;
        // Half of the runs remove the leader.
        let first = it.await_leader(&it.ids()).await + seed as i32 % 2 * 2;
        let kept = [first, first + 1, first + 2].map(|id| id % 5 + 1);
        it.servers = Some(kept.to_vec());
        for id in order(seed, kept) {
            restart(&mut it, id).await;
            it.connect(id).await.close().await;
        }
        load.check(&mut it, &kept).await;
    });
}

#[test]
fn a_running_or_lost_server_is_replaced_in_every_order() {
    simulate(6, async |seed| {
        let (mut it, load) = Load::start(seed, 4, &[1, 2, 3]).await;
        if seed % 2 == 0 {
            it.empty_disk(3).await;
        }
        it.servers = Some(vec![1, 2, 4]);
        for id in order(seed, [1, 2, 4]) {
            restart(&mut it, id).await;
        }
        load.check(&mut it, &[1, 2, 4]).await;
    });
}

#[test]
fn a_leader_keeps_its_vote_until_its_replacement_has_one() {
    simulate(2, async |seed| {
        let (mut it, load) = Load::start(seed, 4, &[1, 2, 3]).await;
        let leader = it.await_leader(&[1, 2, 3]).await;
        let mut new = Vec::from_iter((1..=4).filter(|id| *id != leader));
        let reduced = format!("the voting servers are {:?}", &new[..2]);
        it.servers = Some(new.clone());
        new.rotate_right(seed as usize % 2);
        for id in &new {
            restart(&mut it, *id).await;
        }
        assert!(!has_logged(&reduced));
        load.check(&mut it, &new).await;
    });
}

#[test]
fn two_replaced_servers_do_not_pass_the_leadership_back_and_forth() {
    simulate(2, async |seed| {
        let mut it = Ensemble::new(seed, 6);
        it.servers = Some(vec![1, 2, 3, 4, 5]);
        (1..=5).for_each(|id| it.start(id));
        it.connect(1).await.close().await;
        // Without delays all logs are equal, so the first successor has the lowest id.
        it.network.degrade(&[QUORUM_PORT], 0, 0);
        restart(&mut it, 1).await;
        restart(&mut it, 2).await;
        it.servers = Some(vec![3, 4, 5, 6]);
        for id in 3..=5 {
            restart(&mut it, id).await;
        }
        assert!(!has_logged("the voting servers are [3, 4, 5]"));
        assert!(!has_logged("leading in epoch 12"));
        restart(&mut it, 6).await;
        assert!(has_logged("the voting servers are [3, 4, 5, 6]"));
    });
}

#[test]
fn a_follower_keeps_its_vote_under_a_leader_that_does_not_list_the_replacement() {
    simulate(1, async |seed| {
        let (mut it, load) = Load::start(seed, 6, &[1, 2, 3, 4, 5]).await;
        let leader = it.await_leader(&it.ids()).await;
        let mut new = Vec::from_iter((1..=6).filter(|id| *id != leader % 5 + 1));
        let reduced = format!("the voting servers are {:?}", &new[..4]);
        it.servers = Some(new.clone());
        new.sort_by_key(|id| *id == leader);
        for id in &new {
            restart(&mut it, *id).await;
        }
        assert!(!has_logged(&reduced));
        load.check(&mut it, &new).await;
    });
}

#[test]
fn a_server_that_waits_for_a_running_ensemble_gets_no_advice_to_start_an_empty_one() {
    simulate(1, async |seed| {
        let (mut it, _load) = Load::start(seed, 4, &[1, 2, 3]).await;
        it.servers = None;
        restart(&mut it, 4).await;
        assert!(!has_logged("initialize"));
        assert!(has_logged("the ensemble is running; waiting"));
    });
}

#[test]
fn an_ensemble_shrinks_to_a_standalone_server_and_grows_again() {
    simulate(2, async |seed| {
        let (mut it, load) = Load::start(seed, 3, &[1, 2, 3]).await;
        it.stop(2).await;
        it.servers = Some(Vec::new());
        assert!(it.start_error(2).await.contains("the voting servers [1, 2, 3]"));
        pass(1).await;
        it.disks[&2].kill();
        for (servers, id) in [(vec![1, 2], 2), (vec![1, 2], 1), (vec![2], 2), (Vec::new(), 2)] {
            it.servers = Some(servers);
            restart(&mut it, id).await;
        }
        it.empty_disk(1).await;
        it.empty_disk(3).await;
        it.connect(2).await.run(&create("/standalone")).await;
        it.servers = Some(vec![1, 2, 3]);
        for id in [1, 3, 2] {
            restart(&mut it, id).await;
        }
        load.check(&mut it, &[1, 2, 3]).await;
    });
}

#[test]
fn an_ensemble_whose_files_have_no_addresses_grows() {
    simulate(1, async |seed| {
        let (mut it, load) = Load::start(seed, 4, &[1, 2, 3]).await;
        it.servers = None;
        for id in 1..=3 {
            it.stop(id).await;
            let file = it.membership(id);
            let (without, _) = file.split_once("server.1=").unwrap();
            let path = Path::new("/data/klamm/ensemble.properties");
            replace_whole(&*it.disks[&id], path, without.as_bytes()).await.unwrap();
            restart(&mut it, id).await;
        }
        restart(&mut it, 4).await;
        load.check(&mut it, &[1, 2, 3, 4]).await;
    });
}

#[test]
fn power_cuts_during_growth_lose_no_write() {
    simulate(4, async |seed| {
        let (mut it, load) = Load::start(seed, if seed % 2 == 0 { 3 } else { 5 }, &[]).await;
        it.stop(1).await;
        it.servers = None;
        for _ in 0..10 {
            it.heal();
            pass(it.random.below(300)).await;
            it.cut_power_soon(choose(&it.random, &it.ids())).await;
        }
        it.recover().await;
        pass(STEP_MS).await;
        let ids = it.ids();
        load.check(&mut it, &ids).await;
    });
}

#[test]
fn the_first_server_of_a_grown_ensemble_does_not_lead_alone_after_losing_its_disk() {
    simulate(1, async |seed| {
        let (mut it, load) = Load::start(seed, 3, &[]).await;
        it.servers = None;
        for id in it.ids() {
            restart(&mut it, id).await;
        }
        it.empty_disk(1).await;
        restart(&mut it, 1).await;
        load.check(&mut it, &[1, 2, 3]).await;
    });
}

#[test]
fn a_growing_server_acknowledges_no_write_alone() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        it.servers = Some(vec![1]);
        restart(&mut it, 1).await;
        it.servers = None;
        restart(&mut it, 1).await;
        assert!(!it.accepts_sessions(1).await);
        it.start(2);
        it.connect(1).await.run(&create("/a")).await;
    });
}

#[test]
fn copies_of_a_standalone_server_do_not_both_grow() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        for servers in [Some(Vec::new()), None] {
            it.servers = servers;
            restart(&mut it, 1).await;
            restart(&mut it, 2).await;
        }
        restart(&mut it, 3).await;
        for id in it.ids() {
            assert!(!it.accepts_sessions(id).await);
        }
        assert!(has_logged("the servers [2] have data too"));
        it.empty_disk(2).await;
        it.recover().await;
    });
}

fn order(seed: u64, ids: [i32; 3]) -> [i32; 3] {
    ORDERS[seed as usize % ORDERS.len()].map(|index| ids[index])
}

pub(crate) async fn restart(it: &mut Ensemble, id: i32) {
    it.stop(id).await;
    it.start(id);
    pass(STEP_MS).await;
}

impl Load {
    /// Starts `servers` on some of the machines, or server 1 as a standalone server.
    pub(crate) async fn start(seed: u64, machine_count: i32, servers: &[i32]) -> (Ensemble, Self) {
        Self::start_on(Ensemble::new(seed, machine_count), servers).await
    }

    pub(crate) async fn start_on(mut it: Ensemble, servers: &[i32]) -> (Ensemble, Self) {
        it.servers = Some(servers.to_vec());
        servers.iter().chain(&[1]).for_each(|id| it.start(*id));
        let mut client =
            it.handshake(1, &ConnectRequest { timeout_ms: 30_000, ..new_session() }).await;
        client.run(&multi([REGISTER, JOURNAL, MEMBERS].map(create))).await;
        client.run(&create_as("/ephemeral", CreateMode::EPHEMERAL)).await;
        let history = Arc::new(Mutex::new(History::default()));
        let actors = [&[Write, Read][..], &[Write, Sync]];
        let actors = actors.map(|steps| Actor::new(&it, Arc::clone(&history), steps).run());
        let (network, ids, handshake) = (it.network.clone(), it.ids(), resume(&client.granted));
        let session = net::spawn(async move {
            for id in ids.into_iter().cycle() {
                if let Ok(mut client) = Client::connect(&network, id, &handshake).await {
                    assert!(client.granted.timeout_ms > 0, "server {id} has lost the session");
                    let _ = client.idle(u64::MAX).await;
                }
                pass(100).await;
            }
        });
        let load = Self { history, actors: JoinSet::from_iter(actors), session };
        pass(2000).await;
        (it, load)
    }

    /// Checks that `voters` have all data, and that they need and tolerate what a majority implies.
    pub(crate) async fn check(mut self, it: &mut Ensemble, voters: &[i32]) {
        for id in it.ids().into_iter().filter(|id| !voters.contains(id)) {
            it.kill(id).await;
        }
        self.actors.shutdown().await;
        let history = Arc::into_inner(self.history).unwrap().into_inner().unwrap();
        assert!(
            history.writes.iter().any(|it| it.acknowledged.is_some()),
            "the run did too little"
        );
        for id in voters {
            let mut client = it.connect(*id).await;
            history.check(&read_journal(&mut client).await);
            assert!(client.finds("/ephemeral").await);
        }
        self.session.abort();
        let (minority, majority) = voters.split_at((voters.len() - 1) / 2);
        for id in minority {
            it.kill(*id).await;
        }
        it.connect(majority[0]).await.run(&create("/majority")).await;
        for id in &majority[1..] {
            it.kill(*id).await;
        }
        pass(STEP_MS).await;
        assert_eq!(it.accepts_sessions(majority[0]).await, voters.len() == 1);
    }
}
