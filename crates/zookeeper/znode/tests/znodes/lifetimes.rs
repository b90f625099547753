//! Containers, and znodes with a TTL.

use znode::tree::Lifetime;
use znode::wire::{CreateMode, CreateTtlRequest, ErrorCode, Request, SessionId};

use crate::fixture::Fixture;
use crate::packets::{TIMEOUT_MS, create, create_as, delete, multi, new_znode, set};

const CHECK_MS: u64 = 100;

pub(crate) fn create_ttl(path: &str, ttl_ms: i64) -> Request {
    Request::CreateTtl(CreateTtlRequest { create: new_znode(path, CreateMode::TTL), ttl_ms })
}

fn container(path: &str) -> Request {
    create_as(path, CreateMode::CONTAINER)
}

fn fixture() -> Fixture {
    Fixture::with(|it| (it.allows_ttl, it.container_check_interval_ms) = (true, CHECK_MS))
}

#[test]
fn containers_and_znodes_with_a_ttl_show_owner_0() {
    let mut it = fixture();
    let id = it.connect();
    for request in [container("/c"), create_ttl("/t", 1)] {
        assert_eq!(it.call(id, &request).with_stat::<String>().1.ephemeral_owner, SessionId(0));
    }
    it.run(id, [Request::CloseSession(())]);
    assert!(it.has("/c") && it.has("/t"));
}

#[test]
fn a_container_is_deleted_after_its_last_child() {
    let mut it = fixture();
    let id = it.connect();
    it.run(id, [container("/unused"), container("/a"), container("/a/b"), create("/a/b/c")]);
    it.pass(CHECK_MS);
    it.run(id, [delete("/a/b/c")]);
    it.pass(CHECK_MS);
    assert!(it.has("/a") && !it.has("/a/b"));
    it.pass(CHECK_MS);
    assert!(it.has("/unused") && !it.has("/a"));
}

#[test]
fn a_child_that_races_with_the_deletion_of_its_container_is_no_orphan() {
    let mut it = fixture();
    let id = it.connect();
    it.run(id, [container("/a"), create("/a/b"), delete("/a/b")]);
    it.send(id, &create("/a/b"));
    it.pass(CHECK_MS);
    assert_eq!(it.replies(id)[0].header.error, ErrorCode::NO_NODE);
}

#[test]
fn unused_containers_are_deleted_at_the_configured_age_and_rate() {
    let mut it = Fixture::with(|settings| {
        settings.container_unused_ms_max = Some(60_000);
        settings.container_deletions_per_minute_max = 2;
    });
    let (id, paths) = (it.connect(), ["/a", "/b", "/c"]);
    it.run(id, paths.map(container));
    for expected in [3, 1, 0] {
        it.pass(60_000);
        assert_eq!(paths.iter().filter(|path| it.has(path)).count(), expected);
    }
}

#[test]
fn a_ttl_counts_from_the_last_change_and_waits_for_the_children() {
    let mut it = fixture();
    let (id, paths) = (it.connect(), ["/idle", "/changed", "/parent"]);
    it.run(id, paths.map(|path| create_ttl(path, 1000)));
    it.pass(1000);
    it.run(id, [set("/changed", "x"), create("/parent/child")]);
    it.pass(CHECK_MS);
    assert_eq!(paths.map(|path| it.has(path)), [false, true, true]);
    it.run(id, [delete("/parent/child")]);
    it.pass(1000);
    assert_eq!(paths.map(|path| it.has(path)), [false; 3]);
}

#[test]
fn a_ttl_must_be_enabled_and_in_range() {
    for (mut it, ttl_ms, expected) in [
        (Fixture::new(), 1, ErrorCode::UNIMPLEMENTED),
        (fixture(), 0, ErrorCode::BAD_ARGUMENTS),
        (fixture(), Lifetime::TTL_MS_MAX, ErrorCode::OK),
        (fixture(), Lifetime::TTL_MS_MAX + 1, ErrorCode::BAD_ARGUMENTS),
    ] {
        let id = it.connect();
        assert_eq!(it.error(id, &create_ttl("/t", ttl_ms)), expected, "{ttl_ms}");
    }
}

#[test]
fn the_mode_overrides_the_opcode_in_a_multi() {
    let mut it = fixture();
    let id = it.connect();
    let without_ttl =
        CreateTtlRequest { create: new_znode("/p", CreateMode::PERSISTENT), ttl_ms: 1 };
    let container = Request::Create(new_znode("/c", CreateMode::CONTAINER));
    it.run(id, [multi([container, Request::CreateTtl(without_ttl)])]);
    let lifetimes = ["/c", "/p"].map(|path| it.server.state().tree().get(path).unwrap().lifetime());
    assert_eq!(lifetimes, [Lifetime::Container, Lifetime::Persistent]);
    let error = it.error(id, &multi([create_as("/t", CreateMode::TTL)]));
    assert_eq!(error, ErrorCode::MARSHALLING_ERROR);
}

#[test]
fn the_end_of_a_session_updates_each_parent_of_its_ephemerals() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.run(id, ["/a", "/a/c"].map(create));
    it.run(id, ["/a/b", "/a/c/x", "/a/c/y", "/a/d"].map(|it| create_as(it, CreateMode::EPHEMERAL)));
    it.pass(TIMEOUT_MS);
    let zxid = it.server.state().zxid();
    let stats = ["/a", "/a/c"].map(|path| it.stat(path));
    assert_eq!(
        stats.map(|it| (it.child_count, it.cversion, it.pzxid)),
        [(1, 5, zxid), (0, 4, zxid)]
    );
}

#[test]
fn sessions_with_many_ephemerals_expire_in_separate_batches() {
    let mut it = Fixture::new();
    for id in [it.connect(), it.connect()] {
        it.run(id, [multi(vec![create_as("/", CreateMode::EPHEMERAL_SEQUENTIAL); 5000])]);
    }
    it.now.monotonic_ms += TIMEOUT_MS;
    assert_eq!(it.prepare().len(), 1);
}
