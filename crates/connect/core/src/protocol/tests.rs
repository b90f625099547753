//! Compares with the bytes that `IncrementalCooperativeConnectProtocol` of Kafka 4.3.1 writes.

use base64::prelude::{BASE64_STANDARD, Engine};

use super::ConnectProtocol::{Compatible, Sessioned};
use super::*;

const ASSIGNMENT: &str = "\
    AAIAAAADbS0xAA5odHRwOi8vYTo4MDgzLwAAAAAAAAAqAAAAAgABYgAAAAP/////AAAAAAAAAAIAAWEAAAABAAAA\
    AQAAAAIABMOpIC8AAAAB/////wABYQAAAAEAAAAAAAST4A==";
const MISMATCH: &str = "\
    AAEAAQADbS0xAA5odHRwOi8vYTo4MDgzLwAAAAAAAAAqAAAAAAAAAAAAAAAA";
const FIRST_JOIN: &str = "\
    AAIADmh0dHA6Ly9iOjgwODMv////////////////";
const REJOIN: &str = "\
    AAEADmh0dHA6Ly9iOjgwODMvAAAAAAAAACsAAABkAAEAAAADbS0xAA5odHRwOi8vYTo4MDgzLwAAAAAAAAAqAAAA\
    AgABYgAAAAP/////AAAAAAAAAAIAAWEAAAABAAAAAQAAAAIABMOpIC8AAAAB/////wABYQAAAAEAAAAAAAST4A==";

fn bytes(text: &str) -> Vec<u8> {
    BASE64_STANDARD.decode(text).unwrap()
}

fn unchanged() -> Assignment {
    let (leader_id, leader_url) = ("m-1".into(), "http://a:8083/".into());
    Assignment { leader_id, leader_url, config_offset: 42, ..Assignment::default() }
}

fn assignment() -> Assignment {
    let task = |name: &str, task| Job::Task(TaskId { connector: name.into(), task });
    Assignment {
        assigned: [Job::Connector("b".into()), task("a", 1), task("b", 0), task("b", 2)].into(),
        revoked: [Job::Connector("é /".into()), task("a", 0)].into(),
        delay_ms: 300_000,
        ..unchanged()
    }
}

fn subscription(config_offset: i64, assignment: Option<Assignment>) -> Subscription {
    Subscription { url: "http://b:8083/".into(), config_offset, assignment, extension: None }
}

#[test]
fn assignments_equal_those_of_java() {
    let check = |assignment: Assignment, protocol, expect| {
        assert_eq!(assignment.encode(protocol), Ok(bytes(expect)));
        assert_eq!(Assignment::decode(&bytes(expect)), Ok(assignment));
    };
    check(assignment(), Sessioned, ASSIGNMENT);
    check(Assignment { is_config_mismatch: true, ..unchanged() }, Compatible, MISMATCH);
}

#[test]
fn subscriptions_equal_those_of_java() {
    let check = |subscription: Subscription, protocol, expect| {
        assert_eq!(subscription.encode(protocol), Ok(bytes(expect)));
        assert_eq!(Subscription::decode(&bytes(expect)), Ok(subscription));
    };
    check(subscription(-1, None), Sessioned, FIRST_JOIN);
    check(subscription(43, Some(assignment())), Compatible, REJOIN);
}

#[test]
fn the_extension_follows_the_bytes_that_java_reads() {
    for plugins in [None, Some(["a.B".to_owned()].into())] {
        let extension = Some(Extension { join_id: 7, plugins });
        let extended = Subscription { extension, ..subscription(-1, None) };
        let encoded = extended.encode(Sessioned).unwrap();
        assert!(encoded.starts_with(&bytes(FIRST_JOIN)));
        assert_eq!(Subscription::decode(&encoded), Ok(extended));
    }
}

#[test]
fn fields_of_a_later_version_are_ignored() {
    let later = [&[0x00, 0x03], &bytes(FIRST_JOIN)[2..], b"more fields"].concat();
    assert_eq!(Subscription::decode(&later), Ok(subscription(-1, None)));
}

#[test]
fn every_truncation_is_an_error() {
    let (rejoin, assignment) = (bytes(REJOIN), bytes(ASSIGNMENT));
    assert!((0..rejoin.len()).all(|end| Subscription::decode(&rejoin[..end]).is_err()));
    assert!((0..assignment.len()).all(|end| Assignment::decode(&assignment[..end]).is_err()));
}

#[test]
fn the_eager_protocol_is_refused_by_name() {
    assert_eq!("SESSIONED".parse(), Ok(Sessioned));
    let error = "eager".parse::<ConnectProtocol>().unwrap_err();
    assert!(error.to_string().starts_with("connect.protocol=eager is not supported"));
}
