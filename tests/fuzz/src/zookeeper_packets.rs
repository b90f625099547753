//! The packets of a ZooKeeper client, each after its length, on their way through a server and its
//! leader. An empty packet opens a new connection. Packets of an odd size are pipelined.
//!
//! No input panics, every request is answered, and the tree stays consistent and survives a
//! snapshot.

use std::collections::VecDeque;
use std::sync::Arc;

use protocol::time::Now;
use znode::tree::Lifetime;
use znode::wire::Jute;
use znode::{Leader, Server, Settings, SnapshotLoader, State, path};

pub fn run(input: &[u8]) {
    let (mut input, mut now) = (input, Now { monotonic_ms: 0, wall_ms: 0 });
    let mut settings = Settings { allows_ttl: true, enforces_quotas: true, ..Settings::default() };
    settings.container_check_interval_ms = 2000;
    settings.authentication.schemes.extend(["sasl", "x509"]);
    settings.authentication.sasl_users = Some(Default::default());
    let settings = Arc::new(settings);
    let mut server = Server::new(Arc::clone(&settings), 0);
    let mut leader = Leader::new(settings, server.state(), 0, now);
    let connect = |server: &mut Server, now| {
        let id = server.connect(([192, 0, 2, 1], 1).into(), now);
        server.offer_sasl(id, "nonce".to_owned());
        id
    };
    let mut id = connect(&mut server, now);
    while let Ok(packet) = Vec::<u8>::decode(&mut input) {
        now = Now { monotonic_ms: now.monotonic_ms + 500, wall_ms: now.wall_ms + 500 };
        if packet.is_empty() {
            id = connect(&mut server, now);
        } else if !server.receive(id, &packet, now) || packet.len() % 2 == 0 {
            commit(&mut server, &mut leader, now);
        }
    }
    commit(&mut server, &mut leader, now);
    assert_eq!(server.pending_count(), 0);
    let mut replies = VecDeque::new();
    for id in Vec::from_iter(server.connections().keys().copied()) {
        server.take_replies(id, &mut replies);
    }
    replies.iter().for_each(|reply| reply.encode(&mut Vec::new()));
    check(server.state());
}

fn commit(server: &mut Server, leader: &mut Leader, now: Now) {
    loop {
        leader.submit(server.take_submission(), now);
        let records = leader.next_batch(server.state().clone(), now).records;
        if records.is_empty() {
            return;
        }
        records.iter().for_each(|it| server.apply(it, now).expect("the leader's records apply"));
    }
}

fn check(state: &State) {
    let tree = state.tree();
    for znode in tree.iter() {
        let path = znode.path();
        assert!(path::is_valid(&path) && path::ancestry(&path).all(|it| tree.get(it).is_ok()));
        assert_eq!(tree.children(&path).count(), znode.stat().child_count as usize);
        if let Lifetime::Ephemeral(owner) = znode.lifetime() {
            assert!(state.sessions().contains_key(&owner));
        }
    }
    let mut loader = SnapshotLoader::default();
    state.snapshot_records().for_each(|it| loader.load(&it).expect("a record is readable"));
    let loaded = loader.finish().expect("a snapshot is complete");
    assert!(loaded.snapshot_records().eq(state.snapshot_records()));
}
