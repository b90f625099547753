//! One-time and persistent watches, and their restoration after a reconnect.

use znode::wire::{ErrorCode, ReplyHeader, Request, SetWatches, SetWatches2, WatchRequest};

use crate::fixture::Fixture;
use crate::packets::{PERSISTENT, RECURSIVE, add_watch, watching};
use crate::packets::{children, create, delete, exists, get, set};

/// Sets watches while only `/a` exists, and returns the events of a series of changes.
fn events_of(watches: &[Request]) -> String {
    let mut it = Fixture::new();
    let (writer, watcher) = (it.connect(), it.connect());
    it.run(writer, [create("/a")]);
    watches.iter().for_each(|request| _ = it.call(watcher, request));
    it.run(writer, [set("/a", "x"), create("/ab"), create("/a/b"), set("/a/b", "x")]);
    it.run(writer, [delete("/a/b"), delete("/a"), create("/a")]);
    it.events(watcher).join(", ")
}

#[test]
fn a_one_time_watch_fires_once() {
    assert_eq!(events_of(&[watching(get("/a")), watching(exists("/a"))]), "changed /a");
    assert_eq!(events_of(&[watching(children("/a"))]), "children /a");
}

#[test]
fn only_exists_watches_a_missing_znode() {
    assert_eq!(events_of(&[watching(exists("/a/b"))]), "created /a/b");
    assert_eq!(events_of(&[watching(get("/a/b")), watching(children("/a/b"))]), "");
}

#[test]
fn a_persistent_watch_outlives_its_events_its_znode_and_a_one_time_watch() {
    assert_eq!(
        events_of(&[add_watch("/a", PERSISTENT), watching(get("/a"))]),
        "changed /a, children /a, children /a, deleted /a, created /a"
    );
}

#[test]
fn recursive_watches_report_each_change_of_the_subtree_once() {
    assert_eq!(
        events_of(&[add_watch("/a", RECURSIVE), add_watch("/a/b", RECURSIVE)]),
        "changed /a, created /a/b, changed /a/b, deleted /a/b, deleted /a, created /a"
    );
}

#[test]
fn removing_one_kind_of_watch_keeps_the_other_kinds() {
    let remove = Request::RemoveWatches(WatchRequest { path: "/a".into(), kind: 5 });
    let watches = [add_watch("/a", RECURSIVE), watching(children("/a")), remove.clone()];
    assert_eq!(events_of(&watches), "children /a");
    let mut it = Fixture::new();
    let id = it.connect();
    assert_eq!(it.error(id, &remove), ErrorCode::NO_WATCHER);
}

#[test]
fn reading_and_setting_a_watch_are_one_step() {
    let mut it = Fixture::new();
    let (writer, watcher) = (it.connect(), it.connect());
    it.send(watcher, &set("/", "read"));
    let xid = it.send(watcher, &watching(get("/")));
    it.send(writer, &set("/", "in the same batch"));
    it.commit();
    let [_, read, event] = it.replies(watcher).try_into().unwrap();
    assert_eq!([read.header.xid, event.header.xid], [xid, ReplyHeader::EVENT_XID]);
    assert_eq!(read.value::<String>(), "read");
}

#[test]
fn an_event_precedes_any_response_that_shows_its_change() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.run(id, [watching(get("/"))]);
    let expected = [ReplyHeader::EVENT_XID, it.send(id, &set("/", "x")), it.send(id, &get("/"))];
    it.commit();
    assert_eq!(Vec::from_iter(it.replies(id).iter().map(|reply| reply.header.xid)), expected);
}

#[test]
fn set_watches_fires_what_was_missed_and_sets_the_other_watches() {
    let mut it = Fixture::new();
    let writer = it.connect();
    it.run(writer, ["/set", "/gone", "/parent", "/parent/a", "/same"].map(create));
    let zxid = it.server.state().zxid();
    it.run(writer, [set("/set", "x"), delete("/gone"), delete("/parent/a"), create("/new")]);
    let paths = |text: &str| Vec::from_iter(text.split(' ').map(String::from));
    let (data, child) = (paths("/set /gone /same"), paths("/parent /same"));
    let one_time = SetWatches { zxid, data, exist: paths("/new /later"), child };
    let watches = SetWatches2 { one_time, persistent: paths("/p"), recursive: paths("/new") };
    let id = it.connect();
    it.send(id, &Request::SetWatches2(watches));
    assert_eq!(
        it.events(id),
        ["changed /set", "deleted /gone", "created /new", "children /parent"]
    );
    it.run(writer, [set("/set", "y"), set("/same", "y")]);
    it.run(writer, ["/same/a", "/later", "/p", "/new/a"].map(create));
    assert_eq!(
        it.events(id),
        ["changed /same", "children /same", "created /later", "created /p", "created /new/a"]
    );
}

#[test]
fn watches_end_with_their_connection() {
    let mut it = Fixture::new();
    let (writer, watcher) = (it.connect(), it.connect());
    it.run(watcher, [watching(get("/")), add_watch("/", RECURSIVE)]);
    it.server.disconnect(watcher);
    assert_eq!(it.server.watches().iter().count(), 0);
    it.run(writer, [create("/a")]);
}
