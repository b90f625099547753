//! These tests check that the file `quorum-state` is read and written in Kafka's format.

use protocol::ids::LeaderEpoch;
use quorum::{MalformedQuorumState, QuorumState};
use raft::{ElectionState, KraftVersion};

#[test]
fn kafkas_files_read_and_print_the_same() {
    let one = "{\"leaderId\":1,\"leaderEpoch\":2,\"votedId\":-1,\
               \"votedDirectoryId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"data_version\":1}";
    let zero = "{\"clusterId\":\"\",\"leaderId\":-1,\"leaderEpoch\":7,\"votedId\":3,\
                \"appliedOffset\":0,\"currentVoters\":[{\"voterId\":1},{\"voterId\":3}],\
                \"data_version\":0}";
    let state = QuorumState::decode(one.as_bytes()).unwrap();
    assert_eq!(state.election.leader_id, Some(1));
    assert_eq!(state.election.voted, None);
    assert_eq!(state.encode(), one.as_bytes());
    let state = QuorumState::decode(zero.as_bytes()).unwrap();
    assert_eq!(state.election.epoch, LeaderEpoch(7));
    assert_eq!(state.voter_ids, [1, 3]);
    assert_eq!(state.encode(), zero.as_bytes());
}

#[test]
fn a_recovery_is_stored_in_both_versions() {
    for kraft_version in [KraftVersion::Zero, KraftVersion::One] {
        for is_new in [false, true] {
            let election = ElectionState { is_recovering: !is_new, is_new, ..ElectionState::NONE };
            let state = QuorumState { election, kraft_version, voter_ids: Vec::new() };
            assert_eq!(QuorumState::decode(&state.encode()), Ok(state));
        }
    }
}

#[test]
fn a_former_sole_voter_stays_known_until_its_new_voters_have_a_leader() {
    let election = ElectionState { leader_id: Some(1), ..ElectionState::NONE };
    let alone = QuorumState { election, kraft_version: KraftVersion::Zero, voter_ids: vec![1] };
    let mut state = QuorumState::decode(&alone.encode()).unwrap();
    assert!(state.election.was_sole_voter);

    state.voter_ids = vec![1, 2, 3];
    state.election.leader_id = None;
    assert_eq!(QuorumState::decode(&state.encode()).as_ref(), Ok(&state));
    state.election.leader_id = Some(1);
    assert!(!QuorumState::decode(&state.encode()).unwrap().election.was_sole_voter);
}

#[test]
fn a_malformed_file_is_refused() {
    for (text, message) in [
        ("{\"leaderId\":1,\"data_version\":2}", "data_version 2 is not known"),
        ("{\"leaderId\":1}", "field data_version is missing or of another type"),
        (
            "{\"leaderEpoch\":3000000000,\"data_version\":1}",
            "field leaderEpoch is missing or of another type",
        ),
    ] {
        let error = QuorumState::decode(text.as_bytes()).unwrap_err();
        assert_eq!(error.to_string(), message);
    }
    for text in ["", "[", "\u{0}\u{0}"] {
        let error = QuorumState::decode(text.as_bytes()).unwrap_err();
        assert!(matches!(error, MalformedQuorumState::Json(_)), "{error}");
    }
}
