//! The permission that each request needs, and the schemes of ACLs.

use security::Secret;
use znode::acl::{self, ADMIN, ALL, CREATE, DELETE, READ, WRITE};
use znode::wire::{Acl, AuthPacket, ErrorCode, Id, Request};

use crate::fixture::Fixture;
use crate::packets::{children, create, delete, exists, get, set, set_acl, watching};

pub(crate) fn grant(scheme: &str, id: &str) -> Vec<Acl> {
    vec![Acl { permissions: ALL, id: Id::new(scheme, id) }]
}

fn log_in(credentials: &str) -> Request {
    let credentials = Secret::new(credentials);
    Request::Auth(AuthPacket { kind: 0, scheme: "digest".into(), credentials })
}

#[test]
fn each_request_needs_exactly_its_permission() {
    for (request, sufficient) in [
        (get("/a"), READ),
        (children("/a"), READ),
        (Request::GetAllChildrenNumber("/a".into()), READ),
        (Request::GetAcl("/a".into()), READ | ADMIN),
        (set("/a", "x"), WRITE),
        (create("/a/c"), CREATE),
        (delete("/a/b"), DELETE),
        (set_acl("/a", acl::world(ALL)), ADMIN),
    ] {
        for granted in [READ, WRITE, CREATE, DELETE, ADMIN] {
            let mut it = Fixture::new();
            let id = it.connect();
            it.run(id, [create("/a"), create("/a/b"), set_acl("/a", acl::world(granted))]);
            let expected =
                if granted & sufficient == 0 { ErrorCode::NO_AUTH } else { ErrorCode::OK };
            assert_eq!(it.error(id, &request), expected, "{request:?} with {granted}");
        }
    }
}

#[test]
fn exists_needs_read() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.run(id, [create("/a"), set_acl("/a", acl::world(ALL & !READ))]);
    assert_eq!(it.error(id, &watching(exists("/a"))), ErrorCode::NO_AUTH);
    assert_eq!(it.server.watches().iter().count(), 0);
}

#[test]
fn the_acl_is_checked_again_when_a_watch_fires() {
    let mut it = Fixture::new();
    let [writer, alice, other] = [(); 3].map(|()| it.connect());
    it.run(alice, [log_in("alice:secret"), create("/a"), watching(get("/a"))]);
    it.run(other, [watching(get("/a"))]);
    it.run(writer, [log_in("alice:secret"), set_acl("/a", grant("auth", "")), set("/a", "x")]);
    assert_eq!(it.events(alice), ["changed /a"]);
    assert_eq!(it.replies(other), []);
}

#[test]
fn an_entry_matches_only_its_identities() {
    for (scheme, owner, expected) in [
        ("ip", "192.0.2.1", ErrorCode::OK),
        ("ip", "192.0.3.0/23", ErrorCode::OK),
        ("ip", "192.0.3.0/24", ErrorCode::NO_AUTH),
        ("digest", "super:D/InIHSb7yEEbrWz8b9l71RjZJU=", ErrorCode::OK),
        ("digest", "super:other", ErrorCode::NO_AUTH),
    ] {
        let mut it = Fixture::new();
        let id = it.connect();
        it.run(id, [log_in("super:test"), set_acl("/", grant(scheme, owner))]);
        assert_eq!(it.error(id, &get("/")), expected, "{owner}");
    }
}

#[test]
fn an_invalid_acl_is_rejected() {
    let mut it = Fixture::new();
    let id = it.connect();
    let entries = [("world", "x"), ("auth", ""), ("digest", "x"), ("ip", "1.1.1.1/33"), ("x", "x")];
    for acl in entries.map(|(scheme, id)| grant(scheme, id)).into_iter().chain([Vec::new()]) {
        assert_eq!(it.error(id, &set_acl("/", acl.clone())), ErrorCode::INVALID_ACL, "{acl:?}");
    }
}

#[test]
fn only_an_administrator_sees_the_hashes_of_an_acl() {
    let mut it = Fixture::new();
    let (alice, other) = (it.connect(), it.connect());
    let acl = [grant("auth", ""), acl::world(READ)].concat();
    it.run(alice, [log_in("alice:secret"), set_acl("/", acl)]);
    let mut shown = |id| it.call(id, &Request::GetAcl("/".into())).value::<Vec<Acl>>().remove(0).id;
    assert_eq!(shown(alice), Id::digest("alice:secret"));
    assert_eq!(shown(other), Id::new("digest", "alice:x"));
}

#[test]
fn the_super_user_and_skip_acl_bypass_acls() {
    let digest = Secret::new(Id::digest("root:secret").id);
    let with_super_user = Fixture::with(|settings| settings.super_digest = Some(digest));
    for mut it in [with_super_user, Fixture::with(|settings| settings.skips_acls = true)] {
        let id = it.connect();
        it.run(id, [log_in("root:secret"), set_acl("/", acl::world(0)), get("/"), create("/a")]);
    }
}

#[test]
fn a_waiting_read_does_not_get_a_later_identity() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.send(id, &set_acl("/", grant("digest", &Id::digest("a:b").id)));
    for request in [get("/"), log_in("a:b"), get("/")] {
        it.send(id, &request);
    }
    it.commit();
    let errors = Vec::from_iter(it.replies(id).iter().map(|reply| reply.header.error));
    assert_eq!(errors[2..], [ErrorCode::NO_AUTH, ErrorCode::OK]);
}

#[test]
fn reconfig_needs_an_ensemble_and_the_write_permission_of_the_config_znode() {
    let request = Request::Reconfig(Default::default());
    for (membership, expected) in
        [("", ErrorCode::UNIMPLEMENTED), ("version=0", ErrorCode::NO_AUTH)]
    {
        let mut it = Fixture::with(|settings| {
            (settings.allows_reconfig, settings.membership) = (true, membership.to_owned());
        });
        let id = it.connect();
        assert_eq!(it.error(id, &request), expected);
    }
}
