//! `reconfig` under load, with the checks of `resizing`.

use std::cell::Cell;
use std::time::Duration;

use net::transport::Transport;
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;
use znode::path::CONFIG;
use znode::wire::{ErrorCode, EventType, ReconfigRequest, Request};

use crate::ensemble::Ensemble;
use crate::network::{CLIENT_PORT, CLIENTS, ELECTION_PORT, QUORUM_PORT, address};
use crate::packets::{create, get, sync, watching};
use crate::resizing::{Load, restart};
use crate::runner::{has_logged, pass, simulate};

#[test]
fn servers_join_and_leave_and_stale_files_undo_nothing() {
    simulate(3, async |seed| {
        let (mut it, load) = start(seed, 5, &[1, 2, 3]).await;
        it.servers = None;
        restart(&mut it, 4).await;
        // Each server in turn leaves by its own client's request. Server 5 starts late.
        let leaving = seed as i32 % 3 + 1;
        let mut client = it.connect(leaving).await;
        let mut watcher = it.connect(4).await;
        watcher.run(&watching(get(CONFIG))).await;
        let reply = client.run(&change(&[4, 5], &[leaving], 0)).await;
        let (text, stat) = reply.with_stat::<String>();
        let kept = Vec::from_iter((1..=5).filter(|id| *id != leaving));
        assert_eq!(text, format!("{}\nversion={:x}", lines(&kept, "\n"), stat.mzxid.0));
        let event = watcher.receive().await.unwrap().event();
        assert_eq!(event, Some((EventType::NODE_DATA_CHANGED, CONFIG.to_owned())));
        // A write that reaches a leader which is leaving loses its connection.
        it.await_leader(&kept[..3]).await;
        let stale = it.connect(4).await.call(&change(&[], &[4], 0)).await.unwrap();
        assert_eq!(stale.header.error, ErrorCode::BAD_VERSION);
        restart(&mut it, 5).await;
        it.servers = Some(vec![1, 2, 3]);
        for id in 1..=3 {
            restart(&mut it, id).await;
        }
        let mut client = it.connect(kept[0]).await;
        client.run(&sync()).await;
        assert_eq!(client.run(&get(CONFIG)).await.with_stat::<String>(), (text, stat));
        load.check(&mut it, &kept).await;
    });
}

#[test]
fn a_complete_list_replaces_all_servers_which_may_stop_at_once() {
    simulate(2, async |seed| {
        let (mut it, load) = replace_all(seed).await;
        load.check(&mut it, &[4, 5, 6]).await;
    });
}

#[test]
fn replaced_servers_find_the_new_leader_and_keep_serving() {
    simulate(2, async |seed| {
        let (mut it, load) = replace_all(seed).await;
        pass(5000).await;
        assert!(it.accepts_sessions(1).await);
        load.check(&mut it, &[4, 5, 6]).await;
    });
}

#[test]
fn a_voter_that_has_missed_a_request_follows_a_leader_that_it_does_not_list() {
    simulate(1, async |seed| {
        let (mut it, load) = start(seed, 5, &[1, 2, 3]).await;
        it.stop(3).await;
        it.servers = None;
        it.start(4);
        restart(&mut it, 5).await;
        it.connect(4).await.run(&change(&[4, 5], &[1, 2], -1)).await;
        it.await_leader(&[4, 5]).await;
        it.stop(1).await;
        it.stop(2).await;
        it.servers = Some(vec![1, 2, 3]);
        restart(&mut it, 3).await;
        assert!(it.accepts_sessions(3).await);
        load.check(&mut it, &[3, 4, 5]).await;
    });
}

#[test]
fn a_removed_leader_of_two_may_stop_at_once() {
    simulate(6, async |seed| {
        let (mut it, load) = start(seed, 2, &[1, 2]).await;
        let leader = it.await_leader(&[1, 2]).await;
        let mut client = it.connect(if seed % 3 == 0 { 3 - leader } else { leader }).await;
        it.network.degrade(&[QUORUM_PORT], 50, 0);
        it.network.reset(1, 2);
        client.run(&change(&[], &[leader], -1)).await;
        it.kill(leader).await;
        pass(5000).await;
        assert!(it.accepts_sessions(3 - leader).await);
        load.check(&mut it, &[3 - leader]).await;
    });
}

#[test]
fn a_new_server_that_has_stopped_does_not_keep_the_leader_from_leaving() {
    simulate(1, async |seed| {
        let (mut it, load) = start(seed, 4, &[1, 2, 3]).await;
        it.servers = None;
        restart(&mut it, 4).await;
        it.stop(4).await;
        pass(3000).await;
        let leader = it.await_leader(&[1, 2, 3]).await;
        it.connect(leader).await.run(&change(&[4], &[leader], -1)).await;
        pass(5000).await;
        assert_eq!(it.leader(&[leader]).await, None);
        restart(&mut it, 4).await;
        load.check(&mut it, &Vec::from_iter((1..=4).filter(|id| *id != leader))).await;
    });
}

#[test]
fn a_founder_that_lists_only_itself_founds_no_second_ensemble_with_a_new_disk() {
    simulate(2, async |seed| {
        let (mut it, load) = start(seed, 3, &[1]).await;
        for id in 2..=3 {
            it.servers = Some(Vec::from_iter(1..=id));
            restart(&mut it, id).await;
            it.connect(1).await.run(&change(&[id], &[], -1)).await;
        }
        it.connect(3).await.run(&create("/grown")).await;
        it.empty_disk(1).await;
        pass(seed % 2 * 10_000).await;
        it.servers = Some(vec![1]);
        let error = timeout(Duration::from_secs(10), it.start_error(1)).await.unwrap();
        assert!(error.contains("belongs to an existing ensemble"), "{error}");
        assert!(has_logged("server.N omits the voting servers [2]"));
        pass(1).await;
        it.disks[&1].kill();
        it.servers = None;
        restart(&mut it, 1).await;
        load.check(&mut it, &[1, 2, 3]).await;
    });
}

#[test]
fn a_health_check_of_the_quorum_port_does_not_keep_a_single_server_from_starting() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 1);
        (it.allows_reconfig, it.servers) = (true, Some(vec![1]));
        it.start(1);
        pass(1000).await;
        let (host, port) = (it.network.host(CLIENTS), address(1, QUORUM_PORT));
        let _idle = host.connect(&port).await.unwrap();
        let mut http = host.connect(&port).await.unwrap();
        http.writer.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
        assert!(it.connect(1).await.finds("/").await);
    });
}

#[test]
fn a_request_whose_servers_have_no_majority_changes_nothing() {
    simulate(1, async |seed| {
        let (mut it, load) = start(seed, 3, &[1, 2, 3]).await;
        it.kill(3).await;
        pass(5000).await;
        let mut client = it.connect(1).await;
        for (request, expected) in [
            (change(&[], &[2], -1), ErrorCode::NEW_CONFIG_NO_QUORUM),
            (change(&[4], &[], -1), ErrorCode::NEW_CONFIG_NO_QUORUM),
            (change(&[], &[1, 2, 3], -1), ErrorCode::BAD_ARGUMENTS),
        ] {
            assert_eq!(client.call(&request).await.unwrap().header.error, expected);
        }
        restart(&mut it, 3).await;
        load.check(&mut it, &[1, 2, 3]).await;
    });
}

#[test]
fn the_voters_match_the_znode_after_a_power_cut_during_a_request() {
    let commit_count = Cell::new(0);
    simulate(6, async |seed| {
        let (mut it, load) = start(seed, 5, &[1, 2, 3]).await;
        it.servers = None;
        it.start(4);
        restart(&mut it, 5).await;
        let leader = it.await_leader(&[1, 2, 3]).await;
        it.connect(leader).await.send(&change(&[4, 5], &[1, 2], -1)).await.unwrap();
        pass(seed % 6 * 20).await;
        it.cut_power(leader).await;
        it.servers = Some(vec![1, 2, 3]);
        restart(&mut it, leader).await;
        pass(5000).await;
        let mut client = it.connect(3).await;
        client.run(&sync()).await;
        let (text, _) = client.run(&get(CONFIG)).await.with_stat::<String>();
        let is_committed = !text.ends_with("version=0");
        commit_count.update(|count| count + i32::from(is_committed));
        load.check(&mut it, if is_committed { &[3, 4, 5] } else { &[1, 2, 3] }).await;
    });
    assert!(commit_count.get() > 0, "no request has taken effect");
}

async fn start(seed: u64, machine_count: i32, servers: &[i32]) -> (Ensemble, Load) {
    let mut it = Ensemble::new(seed, machine_count);
    it.allows_reconfig = true;
    Load::start_on(it, servers).await
}

/// Replaces three servers, or one server, with the servers 4 to 6.
async fn replace_all(seed: u64) -> (Ensemble, Load) {
    let old: &[i32] = if seed.is_multiple_of(2) { &[1, 2, 3] } else { &[1] };
    let (mut it, load) = start(seed, 6, old).await;
    for id in 4..=6 {
        it.servers = Some([old, &[id]].concat());
        restart(&mut it, id).await;
    }
    let members = Some(lines(&[4, 5, 6], ",").into_bytes());
    let request = ReconfigRequest { members, config_id: -1, ..ReconfigRequest::default() };
    it.connect(4).await.run(&Request::Reconfig(request)).await;
    (it, load)
}

fn change(joining: &[i32], leaving: &[i32], config_id: i64) -> Request {
    let leaving = Vec::from_iter(leaving.iter().map(i32::to_string)).join(",");
    let (joining, leaving) = (Some(lines(joining, ",").into()), Some(leaving.into()));
    Request::Reconfig(ReconfigRequest { joining, leaving, members: None, config_id })
}

/// Only the servers from 4 on have a client address in their line.
fn lines(ids: &[i32], separator: &str) -> String {
    let line = |id: &i32| {
        let client =
            if *id > 3 { format!(";{}", address(*id, CLIENT_PORT)) } else { String::new() };
        format!("server.{id}={}:{ELECTION_PORT}:participant{client}", address(*id, QUORUM_PORT))
    };
    Vec::from_iter(ids.iter().map(line)).join(separator)
}
