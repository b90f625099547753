//! Issued session passwords, and their coexistence with derived passwords.

use security::Secret;
use znode::wire::{ConnectRequest, ConnectResponse, Jute, LogRecord, Password};
use znode::{PasswordSupport, State};

use crate::fixture::Fixture;
use crate::packets::{create, new_session, resume};
use crate::stored::{load, replay};

fn issue_passwords(it: &mut Fixture) {
    it.leader.set_password_secret(Some(Secret::new("secret")));
}

/// The handshake of a client that knows only the session's id.
fn guess(granted: &ConnectResponse) -> ConnectRequest {
    let password = Secret::new(Password::derived(granted.session).reveal());
    ConnectRequest { password, ..resume(granted) }
}

/// Every fixture numbers its connections alike, whereas real servers start at a random number.
fn skip_connection_ids(it: &mut Fixture) {
    for _ in 0..10 {
        it.server.connect("192.0.2.2:1".parse().unwrap(), it.now);
    }
}

fn is_admitted(it: &mut Fixture, request: &ConnectRequest) -> bool {
    it.handshake(request).1.timeout_ms > 0
}

#[test]
fn the_id_of_a_session_does_not_give_its_password() {
    let mut it = Fixture::new();
    issue_passwords(&mut it);
    let (owner, granted) = it.handshake(&new_session());
    let other = it.handshake(&new_session()).1;
    assert!(!is_admitted(&mut it, &guess(&granted)));
    assert!(!is_admitted(&mut it, &ConnectRequest { password: other.password, ..guess(&granted) }));
    assert_eq!(it.close_reason(owner), None);
    assert_eq!(it.handshake(&resume(&granted)).1, granted);
}

#[test]
fn sessions_with_both_kinds_of_password_survive_a_restart() {
    let mut before = Fixture::new();
    let old = before.handshake(&new_session()).1;
    issue_passwords(&mut before);
    let new = before.handshake(&new_session()).1;
    let replayed = replay(State::default(), &before.log).unwrap();
    for state in [load(replayed.snapshot_records()).unwrap(), replayed] {
        let mut it = Fixture::new();
        it.server.install(state);
        skip_connection_ids(&mut it);
        it.fail_over();
        assert!(is_admitted(&mut it, &guess(&old)) && !is_admitted(&mut it, &guess(&new)));
        assert_eq!(it.handshake(&resume(&new)).1, new);
        assert!(it.server.state().has_issued_passwords());
    }
}

#[test]
fn the_leader_checks_the_password_for_a_server_that_is_behind() {
    for is_owner in [false, true] {
        let (mut leading, mut behind) = (Fixture::new(), Fixture::new());
        issue_passwords(&mut leading);
        skip_connection_ids(&mut behind);
        let (owner, granted) = leading.handshake(&new_session());
        let id = behind.begin_handshake(&if is_owner { resume(&granted) } else { guess(&granted) });
        leading.leader.submit(behind.server.take_submission(), leading.now);
        leading.commit();
        behind.apply(leading.log.clone());
        let response = ConnectResponse::decode(&mut &behind.packets(id)[0][..]).unwrap();
        assert_eq!(response.timeout_ms > 0, is_owner);
        assert_eq!(leading.close_reason(owner).is_some(), is_owner);
    }
}

#[test]
fn with_derived_passwords_a_resumed_session_gets_the_password_that_zookeeper_expects() {
    let mut before = Fixture::new();
    issue_passwords(&mut before);
    let granted = before.handshake(&new_session()).1;
    let mut it = Fixture::with(|settings| settings.derives_passwords = true);
    it.apply(before.log);
    skip_connection_ids(&mut it);
    it.fail_over();
    issue_passwords(&mut it);
    for request in [resume(&granted), guess(&granted), new_session()] {
        let response = it.handshake(&request).1;
        assert!(response.timeout_ms > 0 && response.password == guess(&response).password);
    }
}

#[test]
fn a_password_only_extends_the_record_that_earlier_releases_read() {
    let mut it = Fixture::new();
    issue_passwords(&mut it);
    it.connect();
    let record = LogRecord::decode(&mut &it.log[0][..]).unwrap();
    let without = LogRecord { password: None, ..record }.to_bytes();
    assert!(it.log[0].starts_with(&without) && it.log[0].len() == without.len() + 16);
}

#[test]
fn passwords_are_issued_only_if_no_voter_may_run_an_earlier_release() {
    let (mut it, mut support) = (Fixture::new(), PasswordSupport::default());
    let is_complete = |support: &PasswordSupport, it: &Fixture| {
        support.is_complete([2, 3].into_iter(), it.server.state())
    };
    assert!(is_complete(&support, &it), "a new ensemble");
    let id = it.connect();
    it.run(id, ["/a", "/b", "/c"].map(create));
    support.note(2, true);
    assert!(!is_complete(&support, &it), "server 3 is down during the upgrade");
    support.note(3, true);
    assert!(is_complete(&support, &it));
    issue_passwords(&mut it);
    it.connect();
    assert!(is_complete(&PasswordSupport::default(), &it), "a restart after the upgrade");
    support.note(3, false);
    assert!(!is_complete(&support, &it), "a rollback");
}
