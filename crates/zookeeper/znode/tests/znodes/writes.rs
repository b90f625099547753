//! Writes, their stats and their errors.

use znode::wire::{
    Buffer, CreateMode, ErrorCode, Jute, MultiHeader, OpCode, Operations, Request, SetData,
};

use crate::fixture::Fixture;
use crate::packets::{check, children, create, create_as, delete, get, multi, set, watching};

#[test]
fn the_sequence_number_is_the_parents_count_of_creations() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.run(id, [create("/a"), create("/a/b"), create("/a/c"), delete("/a/b")]);
    assert_eq!(it.error(id, &create("/a/c")), ErrorCode::NODE_EXISTS);
    let mut next = |path, mode| it.call(id, &create_as(path, mode)).value::<String>();
    assert_eq!(next("/a/n-", CreateMode::PERSISTENT_SEQUENTIAL), "/a/n-0000000002");
    assert_eq!(next("/a/", CreateMode::EPHEMERAL_SEQUENTIAL), "/a/0000000003");
}

#[test]
fn cversion_is_twice_the_creations_minus_the_children() {
    let mut it = Fixture::new();
    let id = it.connect();
    assert_eq!(it.stat("/").cversion, -1);
    it.run(id, [create("/a"), create("/a/b"), create("/a/c"), create("/a/d"), delete("/a/b")]);
    let (names, stat) = it.call(id, &children("/a")).with_stat::<Vec<String>>();
    assert_eq!(names, ["c", "d"]);
    assert_eq!((stat.cversion, stat.child_count), (4, 2));
}

#[test]
fn pzxid_follows_the_creation_and_deletion_of_children() {
    let mut it = Fixture::new();
    let id = it.connect();
    let created = it.call(id, &create("/a")).header.zxid;
    let ephemeral = create_as("/a/c", CreateMode::EPHEMERAL);
    for request in [create("/a/b"), delete("/a/b"), ephemeral, Request::CloseSession(())] {
        let zxid = it.call(id, &request).header.zxid;
        assert_eq!((it.stat("/a").pzxid, it.stat("/a").mzxid), (zxid, created), "{request:?}");
    }
}

#[test]
fn null_data_differs_from_empty_data() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.run(id, [create("/null"), create("/empty"), set("/empty", "")]);
    assert_eq!(it.call(id, &get("/null")).value::<Buffer>(), None);
    assert_eq!(it.call(id, &get("/empty")).value::<Buffer>(), Some(Vec::new()));
}

#[test]
fn an_invalid_write_gets_its_error_and_changes_nothing() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.run(id, [create("/a"), create_as("/a/e", CreateMode::EPHEMERAL)]);
    let digest = it.server.state().tree().digest();
    let stale = Request::SetData(SetData { path: "/a".into(), data: None, version: 1 });
    for (request, expected) in [
        (create("/a"), ErrorCode::NODE_EXISTS),
        (create("/b/c"), ErrorCode::NO_NODE),
        (create("/a/e/c"), ErrorCode::NO_CHILDREN_FOR_EPHEMERALS),
        (create("/a/.."), ErrorCode::BAD_ARGUMENTS),
        (create("/a\0"), ErrorCode::BAD_ARGUMENTS),
        (create_as("/b", CreateMode(7)), ErrorCode::BAD_ARGUMENTS),
        (delete("/a"), ErrorCode::NOT_EMPTY),
        (delete("/zookeeper/quota"), ErrorCode::BAD_ARGUMENTS),
        (stale, ErrorCode::BAD_VERSION),
        (Request::Reconfig(Default::default()), ErrorCode::RECONFIG_DISABLED),
    ] {
        assert_eq!(it.error(id, &request), expected, "{request:?}");
    }
    assert_eq!(it.server.state().tree().digest(), digest);
}

#[test]
fn the_operations_of_a_multi_see_each_other_and_share_a_zxid() {
    let mut it = Fixture::new();
    let id = it.connect();
    let request = multi([create("/a"), set("/a", "x"), check("/a", 1), create("/a/b")]);
    let zxid = it.call(id, &request).header.zxid;
    assert_eq!([it.stat("/a").czxid, it.stat("/a").mzxid, it.stat("/a/b").czxid], [zxid; 3]);
}

#[test]
fn a_failed_multi_returns_0_before_the_failing_operation_and_minus_2_after_it() {
    let mut it = Fixture::new();
    let id = it.connect();
    let response = it.call(id, &multi([create("/a"), check("/a", 7), delete("/missing")]));
    let mut expected = Vec::new();
    for error in [0, -103, -2].map(ErrorCode) {
        MultiHeader { opcode: OpCode::ERROR, is_done: false, error }.encode(&mut expected);
        error.encode(&mut expected);
    }
    MultiHeader::END.encode(&mut expected);
    assert_eq!((response.header.error, response.body), (ErrorCode::OK, expected));
}

#[test]
fn a_failed_multi_leaves_no_trace() {
    let mut it = Fixture::new();
    let (id, watcher) = (it.connect(), it.connect());
    it.run(watcher, [create("/a"), watching(get("/a"))]);
    let sequential = create_as("/a/", CreateMode::EPHEMERAL_SEQUENTIAL);
    it.send(id, &multi([sequential.clone(), set("/a", "x"), delete("/missing")]));
    it.send(id, &sequential);
    it.commit();
    assert_eq!(it.replies(id)[1].value::<String>(), "/a/0000000000");
    assert_eq!((it.stat("/a").version, it.server.state().tree().ephemeral_count()), (0, 1));
    assert_eq!(it.replies(watcher), []);
}

#[test]
fn a_nested_multi_is_malformed_and_keeps_the_connection() {
    let mut it = Fixture::new();
    let id = it.connect();
    for kind in [Request::Multi, Request::MultiRead] {
        let nested = kind(Operations(vec![kind(Operations(Vec::new()))]));
        assert_eq!(it.error(id, &nested), ErrorCode::MARSHALLING_ERROR);
        assert_eq!(it.close_reason(id), None);
    }
}
