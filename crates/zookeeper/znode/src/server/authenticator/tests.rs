//! Authentication and ACLs as a client sees them, on a server that is its own leader.

use std::collections::VecDeque;
use std::sync::Arc;

use protocol::time::Now;
use security::Secret;

use crate::digest_md5::{Login, Service};
use crate::kerberos::Step;
use crate::wire::{
    Acl, AuthPacket, ConnectRequest, ConnectResponse, ConnectionId, CreateRequest, ErrorCode, Id,
    Jute, PathAndVersion, ReadRequest, ReplyHeader, Request, RequestHeader, SetData, WatchRequest,
};
use crate::{Authentication, DigestHash, Leader, Server, Settings, acl};

const NOW: Now = Now { monotonic_ms: 0, wall_ms: 0 };

struct Standalone {
    server: Server,
    leader: Leader,
}

impl Standalone {
    /// The users `alice`, `bob` and `super` have the password `secret`.
    fn new(change: impl FnOnce(&mut Authentication)) -> Self {
        let mut settings = Settings::default();
        let users = ["alice", "bob", "super"].map(|user| (user.to_owned(), Secret::new("secret")));
        settings.authentication.sasl_users = Some(users.into());
        settings.authentication.schemes.extend(["sasl", "x509"]);
        change(&mut settings.authentication);
        let settings = Arc::new(settings);
        let server = Server::new(Arc::clone(&settings), 0);
        Self { leader: Leader::new(settings, server.state(), 0, NOW), server }
    }

    fn handshake(&mut self, request: &ConnectRequest) -> (ConnectionId, ConnectResponse) {
        let id = self.server.connect("[::1]:1".parse().unwrap(), NOW);
        self.server.offer_sasl(id, format!("nonce{}", id.0));
        (id, Jute::decode(&mut &self.exchange(id, &request.to_bytes())[..]).unwrap())
    }

    fn connect(&mut self) -> ConnectionId {
        self.handshake(&ConnectRequest::default()).0
    }

    fn connect_as(&mut self, user: &str) -> ConnectionId {
        let id = self.connect();
        assert_eq!(self.log_in(id, user, "secret"), ErrorCode::OK);
        id
    }

    fn log_in(&mut self, id: ConnectionId, user: &str, password: &str) -> ErrorCode {
        let login = Login { user: user.to_owned(), password: Secret::new(password) };
        let challenge = self.call(id, &Request::Sasl(Secret::default())).1;
        let Ok((token, _)) = login.respond(Service::CLIENTS, &challenge[4..], "c") else {
            return ErrorCode::MARSHALLING_ERROR;
        };
        self.call(id, &Request::Sasl(Secret::new(token))).0
    }

    fn add_auth(&mut self, id: ConnectionId, scheme: &str, credentials: &str) -> ErrorCode {
        let (scheme, credentials) = (scheme.to_owned(), Secret::new(credentials));
        self.call(id, &Request::Auth(AuthPacket { kind: 0, scheme, credentials })).0
    }

    /// Creates a znode that grants everything to `owner`, which is `SCHEME:ID`.
    fn create(&mut self, id: ConnectionId, path: &str, owner: &str) -> ErrorCode {
        let request = CreateRequest { path: path.into(), acl: grant(owner), ..Default::default() };
        self.call(id, &Request::Create(request)).0
    }

    fn read(&mut self, id: ConnectionId, path: &str) -> ErrorCode {
        self.call(id, &Request::Exists(ReadRequest { path: path.into(), watch: false })).0
    }

    fn call(&mut self, id: ConnectionId, request: &Request) -> (ErrorCode, Vec<u8>) {
        let mut reply = &self.exchange(id, &packet(request))[..];
        (ReplyHeader::decode(&mut reply).unwrap().error, reply.to_vec())
    }

    fn exchange(&mut self, id: ConnectionId, packet: &[u8]) -> Vec<u8> {
        assert!(self.server.receive(id, packet, NOW));
        self.leader.submit(self.server.take_submission(), NOW);
        for record in self.leader.next_batch(self.server.state().clone(), NOW).records {
            self.server.apply(&record, NOW).unwrap();
        }
        self.take_output(id).split_off(4)
    }

    fn take_output(&mut self, id: ConnectionId) -> Vec<u8> {
        let (mut replies, mut out) = (VecDeque::new(), Vec::new());
        self.server.take_replies(id, &mut replies);
        replies.iter().for_each(|reply| reply.encode(&mut out));
        out
    }

    fn is_closed(&self, id: ConnectionId) -> bool {
        self.server.connections()[&id].close_reason().is_some()
    }
}

fn packet(request: &Request) -> Vec<u8> {
    let mut packet = RequestHeader { xid: 1, opcode: request.opcode() }.to_bytes();
    request.encode(&mut packet);
    packet
}

fn grant(owner: &str) -> Vec<Acl> {
    let (scheme, id) = owner.split_once(':').unwrap();
    vec![Acl { permissions: acl::ALL, id: Id::new(scheme, id) }]
}

#[test]
fn a_resumed_session_must_authenticate_again() {
    let mut it = Standalone::new(|_| {});
    let (first, ConnectResponse { session, password, .. }) = it.handshake(&Default::default());
    it.log_in(first, "alice", "secret");
    assert_eq!(it.create(first, "/a", "auth:"), ErrorCode::OK);
    let second = it.handshake(&ConnectRequest { session, password, ..Default::default() }).0;
    assert_eq!(it.read(second, "/a"), ErrorCode::NO_AUTH);
    it.log_in(second, "alice", "secret");
    assert_eq!(it.read(second, "/a"), ErrorCode::OK);
}

#[test]
fn a_failed_login_closes_the_connection_unless_it_is_tolerated() {
    for (is_allowed, is_required, expected) in [
        (false, false, ErrorCode::AUTH_FAILED),
        (true, true, ErrorCode::AUTH_REQUIRED),
        (true, false, ErrorCode::OK),
    ] {
        let mut it = Standalone::new(|settings| {
            settings.allows_failed_sasl = is_allowed;
            settings.required_schemes.extend(is_required.then_some("sasl"));
        });
        let id = it.connect();
        assert_eq!(it.log_in(id, "alice", "wrong"), expected);
        assert_eq!(it.is_closed(id), expected != ErrorCode::OK);
        if !it.is_closed(id) {
            assert_ne!(it.log_in(id, "alice", "secret"), ErrorCode::OK, "the nonce is used up");
            assert_eq!(it.create(id, "/a", "auth:"), ErrorCode::INVALID_ACL);
        }
    }
}

#[test]
fn any_one_of_the_required_schemes_admits_a_client() {
    let mut it = Standalone::new(|settings| settings.required_schemes = ["sasl", "x509"].into());
    let (alice, certified, other) = (it.connect_as("alice"), it.connect(), it.connect());
    it.server.accept_certificate(certified, "CN=a".into());
    assert_eq!([alice, certified].map(|id| it.read(id, "/")), [ErrorCode::OK; 2]);
    assert_eq!(it.add_auth(other, "digest", "alice:secret"), ErrorCode::OK);
    assert_eq!(it.create(other, "/a", "world:anyone"), ErrorCode::AUTH_REQUIRED);
    assert!(it.is_closed(other));
    assert_eq!(it.read(alice, "/a"), ErrorCode::NO_NODE);
}

#[test]
fn an_auth_packet_cannot_claim_an_identity_without_proof() {
    let mut it = Standalone::new(|settings| _ = settings.schemes.remove("digest"));
    for scheme in ["sasl", "x509", "super", "world", "auth", "digest", "ensemble"] {
        let id = it.connect();
        assert_eq!(it.add_auth(id, scheme, "alice"), ErrorCode::AUTH_FAILED, "{scheme}");
    }
    let id = it.connect();
    assert_eq!(it.add_auth(id, "ip", "192.0.2.1"), ErrorCode::OK);
    assert_eq!(
        it.call(id, &Request::WhoAmI(())).1,
        vec![Id::new("ip", "0:0:0:0:0:0:0:1")].to_bytes()
    );
}

#[test]
fn a_client_that_expects_another_ensemble_is_disconnected_without_a_response() {
    let mut it = Standalone::new(|settings| {
        settings.schemes.insert("ensemble");
        settings.ensemble_names = ["a".into(), "b".into()].into();
    });
    let id = it.connect();
    assert_eq!(["a", "b", ""].map(|name| it.add_auth(id, "ensemble", name)), [ErrorCode::OK; 3]);
    let other = AuthPacket { kind: 0, scheme: "ensemble".into(), credentials: Secret::new("c") };
    assert!(it.server.receive(id, &packet(&Request::Auth(other)), NOW));
    assert!(it.is_closed(id) && it.take_output(id).is_empty());
}

#[test]
fn an_ensemble_without_a_name_accepts_any_name_and_grants_no_identity() {
    let mut it = Standalone::new(|settings| _ = settings.schemes.insert("ensemble"));
    let id = it.connect();
    assert_eq!(it.add_auth(id, "ensemble", "a"), ErrorCode::OK);
    for owner in ["auth:", "ensemble:a"] {
        assert_eq!(it.create(id, "/a", owner), ErrorCode::INVALID_ACL);
    }
}

#[test]
fn super_users_pass_all_acls_but_the_user_named_super_only_those_of_sasl() {
    let mut it = Standalone::new(|settings| {
        settings.sasl_super_users.insert("bob".into());
        settings.x509_super_user = Some("CN=root".into());
        settings.any_sasl_user = Some("all".into());
    });
    let [alice, bob, named] = ["alice", "bob", "super"].map(|user| it.connect_as(user));
    let (root, anonymous) = (it.connect(), it.connect());
    it.server.accept_certificate(root, "CN=root".into());
    for (owner, expected) in [
        ("sasl:carol", [false, true, true, true, false]),
        ("sasl:all", [true, true, true, true, false]),
        ("x509:CN=alice", [false, true, false, true, false]),
    ] {
        let path = format!("/{owner}");
        it.create(alice, &path, owner);
        let reads = [alice, bob, named, root, anonymous].map(|id| it.read(id, &path));
        assert_eq!(reads.map(|error| error == ErrorCode::OK), expected, "{owner}");
    }
}

#[test]
fn a_scheme_without_its_provider_is_invalid_and_grants_nothing() {
    let mut it = Standalone::new(|settings| {
        settings.schemes.remove("sasl");
        settings.initial_acl = grant("sasl:alice");
    });
    let alice = it.connect_as("alice");
    assert_eq!(it.create(alice, "/a", "sasl:alice"), ErrorCode::INVALID_ACL);
    assert_eq!(it.create(alice, "/a", "auth:"), ErrorCode::INVALID_ACL);
    assert_eq!(it.read(alice, "/"), ErrorCode::NO_AUTH);
}

#[test]
fn the_initial_acl_protects_the_tree_before_the_first_session() {
    let mut it = Standalone::new(|settings| settings.initial_acl = grant("sasl:alice"));
    let (anonymous, alice) = (it.connect(), it.connect_as("alice"));
    for path in ["/", "/zookeeper", "/zookeeper/quota"] {
        let reads = [anonymous, alice].map(|id| it.read(id, path));
        assert_eq!(reads, [ErrorCode::NO_AUTH, ErrorCode::OK]);
    }
}

#[test]
fn digests_use_the_configured_hash() {
    let hash = DigestHash::from_name("SHA-256").unwrap();
    let mut it = Standalone::new(|settings| settings.digest_hash = hash);
    let id = it.connect();
    it.add_auth(id, "digest", "super:test");
    it.create(id, "/a", "digest:super:wjySwxg860UATFtciuZ1lpzrCHrPeov6SPu/ZD56uig=");
    assert_eq!(it.read(id, "/a"), ErrorCode::OK);
}

#[test]
fn identities_count_towards_the_backlog_of_a_connection() {
    let mut it = Standalone::new(|_| {});
    let id = it.connect();
    assert_eq!(it.add_auth(id, "digest", &"a".repeat(60_000)), ErrorCode::OK);
    let sync = packet(&Request::Sync("/".into()));
    assert!((0..50).any(|_| !it.server.receive(id, &sync, NOW)));
}

/// CVE-2024-23944.
#[test]
fn a_persistent_watch_reveals_no_path_that_its_client_may_not_read() {
    let mut it = Standalone::new(|_| {});
    let [writer, alice, bob] = ["alice", "alice", "bob"].map(|user| it.connect_as(user));
    for id in [alice, bob] {
        it.call(id, &Request::AddWatch(WatchRequest { path: "/".into(), kind: 1 }));
        it.call(id, &Request::AddWatch(WatchRequest { path: "/a".into(), kind: 0 }));
    }
    let create = |path: &str| {
        let acl = grant("sasl:alice");
        Request::Create(CreateRequest { path: path.into(), acl, ..Default::default() })
    };
    for change in [
        create("/a"),
        create("/a/b"),
        Request::SetData(SetData { path: "/a/b".into(), data: None, version: -1 }),
        Request::Delete(PathAndVersion { path: "/a/b".into(), version: -1 }),
        Request::Delete(PathAndVersion { path: "/a".into(), version: -1 }),
    ] {
        assert_eq!(it.call(writer, &change).0, ErrorCode::OK);
        assert_eq!([alice, bob].map(|id| it.take_output(id).is_empty()), [false, true]);
    }
}

#[test]
fn a_connection_waits_for_the_verification_of_its_kerberos_token() {
    for (step, expected) in [
        (Some(Step::User("alice@HOME".into())), ErrorCode::OK),
        (Some(Step::Challenge(Vec::new())), ErrorCode::AUTH_REQUIRED),
        (None, ErrorCode::AUTH_REQUIRED),
    ] {
        let mut it = Standalone::new(|it| {
            (it.uses_kerberos, it.required_schemes) = (true, ["sasl"].into());
        });
        let (id, is_valid) = (it.connect(), step.is_some());
        assert!(it.server.receive(id, &packet(&Request::Sasl(Secret::new(vec![7]))), NOW));
        assert!(!it.server.receive(id, &packet(&Request::Ping(())), NOW));
        assert_eq!(it.server.connections()[&id].kerberos_token(), Some(&[7][..]));
        it.server.complete_kerberos_step(id, step);
        let mut error = ReplyHeader::decode(&mut &it.take_output(id)[4..]).unwrap().error;
        assert_eq!(it.is_closed(id), !is_valid);
        if is_valid {
            error = it.create(id, "/a", "auth:");
        }
        assert_eq!(error, expected);
    }
}
