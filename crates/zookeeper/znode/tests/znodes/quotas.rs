//! The usage and the limits of quotas.

use znode::wire::{CreateMode, ErrorCode, Request};

use crate::fixture::Fixture;
use crate::packets::{create, create_as, delete, get, set};

const LIMITS: &str = "/zookeeper/quota/a/zookeeper_limits";
const USAGE: &str = "/zookeeper/quota/a/zookeeper_stats";
const HARD_LIMITS: &str = "count=-1,bytes=-1=;byteHardLimit=4;countHardLimit=2";

/// Sets a quota on `/a`.
pub(crate) fn set_quota(limits: &str) -> [Request; 4] {
    [create("/zookeeper/quota/a"), create(LIMITS), set(LIMITS, limits), create(USAGE)]
}

#[test]
fn the_usage_starts_with_the_existing_subtree_and_follows_its_changes() {
    let mut it = Fixture::new();
    let (id, reader) = (it.connect(), it.connect());
    it.run(id, [create("/a"), create("/a/b"), set("/a/b", "123")]);
    it.run(id, set_quota("count=9,bytes=-1"));
    for (request, expected) in [
        (create("/ab"), "count=2,bytes=3"),
        (create_as("/a/e", CreateMode::EPHEMERAL), "count=3,bytes=3"),
        (set("/a/e", "12"), "count=3,bytes=5"),
        (delete("/a/b"), "count=2,bytes=2"),
        (Request::CloseSession(()), "count=1,bytes=0"),
    ] {
        it.run(id, [request]);
        assert_eq!(it.call(reader, &get(USAGE)).value::<String>(), expected);
    }
}

#[test]
fn only_an_enforced_hard_limit_rejects_a_write() {
    for (is_enforced, limits, expected) in [
        (true, HARD_LIMITS, ErrorCode::QUOTA_EXCEEDED),
        (false, HARD_LIMITS, ErrorCode::OK),
        (true, "count=2,bytes=4", ErrorCode::OK),
        (true, "malformed", ErrorCode::OK),
    ] {
        let mut it = Fixture::with(|settings| settings.enforces_quotas = is_enforced);
        let id = it.connect();
        it.run(id, [create("/a")].into_iter().chain(set_quota(limits)));
        it.run(id, [create("/a/b"), set("/a/b", "1234")]);
        assert_eq!(it.error(id, &create("/a/c")), expected, "{limits}");
        assert_eq!(it.error(id, &set("/a", "5")), expected, "{limits}");
        it.run(id, [delete(LIMITS), create("/a/d")]);
    }
}
