//! The sequences of coordinator requests, and the severity of each error.

use super::*;
use crate::producer::simulation::group;

/// A producer in its first transaction, and a coordinator.
struct Scene {
    core: Transaction,
    now: Instant,
    version: Version,
    epoch: i16,
}

impl Scene {
    fn new(version: Version) -> Self {
        let mut scene = Self {
            core: Transaction::new(RetryBackoff::EXACT),
            now: Instant::now(),
            version,
            epoch: -1,
        };
        assert!(scene.core.init().is_pending());
        assert_eq!(scene.succeed(), ["init"]);
        assert_eq!(scene.core.init(), Poll::Ready(Ok(())));
        scene.core.begin().unwrap();
        scene
    }

    /// The next request, after any backoff.
    fn request(&mut self) -> Option<Request> {
        self.now = self.core.next_due(self.now).unwrap_or(self.now);
        self.core.next_request(false, self.now)
    }

    /// Lets all due requests succeed, and returns their names and epochs.
    fn succeed(&mut self) -> Vec<String> {
        let mut names = Vec::new();
        while let Some(request) = self.request() {
            let is_bumped = match request.step {
                Step::InitProducerId => true,
                Step::End { .. } => request.version == Version::Two,
                _ => false,
            };
            self.epoch += i16::from(is_bumped);
            let producer = is_bumped.then_some(ProducerEpoch { id: 7, epoch: self.epoch });
            self.core.handle_response(Ok(Response { producer, version: self.version }), self.now);
            names.push(name(&request));
        }
        names
    }

    /// Fails the next request, and returns its name.
    fn fail(&mut self, error: Error) -> String {
        let request = self.request().unwrap();
        self.core.handle_response(Err(error), self.now);
        name(&request)
    }

    fn add_offsets(&mut self) {
        let offsets = [(TopicPartition::new("input", 0), 5.into())].into();
        self.core
            .add_offsets(Offsets { offsets, group: group(), topic_ids: TopicIds::new() })
            .unwrap();
    }

    /// Commits or aborts, and returns the requests including a subsequent epoch bump.
    fn end(&mut self, is_commit: bool) -> Vec<String> {
        assert!(self.core.end(is_commit).is_pending());
        let mut names = self.succeed();
        assert_eq!(self.core.end(is_commit), Poll::Ready(Ok(())));
        names.extend(self.succeed());
        names
    }

    fn error_of_end(&mut self, is_commit: bool) -> (ErrorKind, Severity) {
        let Poll::Ready(Err(error)) = self.core.end(is_commit) else { panic!("{:?}", self.core) };
        (error.kind(), error.severity())
    }
}

fn name(request: &Request) -> String {
    let name = match &request.step {
        Step::InitProducerId => "init".to_owned(),
        Step::AddPartitions(topics) => format!("add {:?}", topics["t"]),
        Step::AddOffsets { .. } => "add group".to_owned(),
        Step::CommitOffsets(_) => "offsets".to_owned(),
        Step::End { is_commit: true } => "commit".to_owned(),
        Step::End { is_commit: false } => "abort".to_owned(),
    };
    request.producer.map_or(name.clone(), |producer| format!("{name} @{}", producer.epoch))
}

fn code(code: ErrorCode) -> Error {
    Error::broker(code, None)
}

fn lost() -> Error {
    Error::new(ErrorKind::Network, "lost")
}

#[test]
fn version_one_adds_each_partition_and_group_once_per_transaction() {
    let mut scene = Scene::new(Version::One);
    for _ in 0..2 {
        assert_eq!(
            [0, 1, 0].map(|index| scene.core.add_partition("t", index)),
            [true, true, false]
        );
        assert!(!scene.core.includes(&TopicPartition::new("t", 0)));
        assert_eq!(scene.succeed(), ["add {0, 1} @0"]);
        assert!(scene.core.includes(&TopicPartition::new("t", 0)));
        scene.add_offsets();
        scene.add_offsets();
        assert!(scene.core.poll_offsets().is_pending());
        assert_eq!(scene.succeed(), ["add group @0", "offsets @0", "offsets @0"]);
        assert_eq!(scene.core.poll_offsets(), Poll::Ready(Ok(())));
        assert_eq!(scene.end(true), ["commit @0"]);
        scene.core.begin().unwrap();
    }
}

#[test]
fn version_two_adds_nothing_and_has_an_epoch_for_each_transaction() {
    let mut scene = Scene::new(Version::Two);
    assert!(!scene.core.add_partition("t", 0));
    scene.add_offsets();
    assert_eq!(scene.end(true), ["offsets @0", "commit @0"]);
    scene.core.begin().unwrap();
    scene.core.add_partition("t", 0);
    scene.core.fail_record(lost());
    assert_eq!(scene.end(false), ["abort @1"]);
    assert_eq!(scene.core.producer().unwrap().epoch, 2);
}

#[test]
fn an_upgrade_takes_effect_with_a_new_epoch_after_the_transaction() {
    let mut scene = Scene::new(Version::One);
    scene.version = Version::Two;
    scene.core.add_partition("t", 0);
    assert_eq!(scene.end(true), ["add {0} @0", "commit @0", "init @0"]);
    scene.core.begin().unwrap();
    scene.core.add_partition("t", 0);
    assert_eq!(scene.end(true), ["commit @1"]);
}

#[test]
fn an_empty_transaction_sends_nothing() {
    for version in [Version::One, Version::Two] {
        let mut scene = Scene::new(version);
        scene
            .core
            .add_offsets(Offsets {
                offsets: BTreeMap::new(),
                group: group(),
                topic_ids: TopicIds::new(),
            })
            .unwrap();
        assert!(scene.end(true).is_empty());
        scene.core.begin().unwrap();
        assert!(scene.end(false).is_empty());
    }
}

#[test]
fn a_commit_waits_for_batches_and_fails_if_one_does() {
    let mut scene = Scene::new(Version::One);
    scene.core.add_partition("t", 0);
    scene.succeed();
    assert!(scene.core.end(true).is_pending());
    assert!(scene.core.next_request(true, scene.now).is_none());
    assert!(scene.core.fail_record(lost()).is_abortable());
    assert!(scene.request().is_none());
    for _ in 0..2 {
        assert_eq!(scene.error_of_end(true), (ErrorKind::Network, Severity::Abortable));
    }
    assert!(scene.core.check_send().unwrap_err().is_abortable());
    assert_eq!(scene.end(false), ["abort @0", "init @0"]);
    assert_eq!(scene.core.producer().unwrap().epoch, 1);
}

#[test]
fn an_interrupted_commit_can_only_be_repeated() {
    let mut scene = Scene::new(Version::Two);
    scene.core.add_partition("t", 0);
    assert!(scene.core.end(true).is_pending());
    assert_eq!(scene.fail(lost()), "commit @0");
    for expected in [&["commit @0"][..], &[]] {
        assert_eq!(scene.error_of_end(false).0, ErrorKind::IllegalState);
        assert_eq!(scene.core.begin().unwrap_err().kind(), ErrorKind::IllegalState);
        assert_eq!(scene.core.check_send().unwrap_err().kind(), ErrorKind::IllegalState);
        assert_eq!(scene.succeed(), expected);
    }
    assert_eq!(scene.core.end(true), Poll::Ready(Ok(())));
    assert_eq!(scene.error_of_end(true).0, ErrorKind::IllegalState);
}

#[test]
fn a_lost_response_bumps_the_epoch_without_endangering_the_commit() {
    let mut scene = Scene::new(Version::One);
    scene.core.add_partition("t", 0);
    scene.fail(lost());
    assert!(scene.core.end(true).is_pending());
    assert_eq!(scene.succeed(), ["add {0} @0", "commit @0"]);
    assert_eq!(scene.core.end(true), Poll::Ready(Ok(())));
    assert_eq!(scene.core.producer(), None);
    assert_eq!(scene.fail(code(ErrorCode::PRODUCER_FENCED)), "init @0");
    assert!(scene.core.begin().unwrap_err().is_fatal());
}

#[test]
fn an_abort_first_finds_out_whether_the_transaction_has_started() {
    let mut scene = Scene::new(Version::One);
    scene.core.add_partition("t", 0);
    scene.fail(code(ErrorCode::COORDINATOR_NOT_AVAILABLE));
    assert_eq!(scene.end(false), ["add {0} @0", "abort @0"]);
    scene.core.begin().unwrap();
    scene.core.add_partition("t", 0);
    scene.fail(code(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    assert!(scene.end(false).is_empty());
}

#[test]
fn the_backoff_is_short_while_markers_are_written() {
    let backoffs = |error_code| {
        let mut scene = Scene::new(Version::One);
        scene.core.add_partition("t", 0);
        [(); 3].map(|()| {
            scene.fail(code(error_code));
            assert!(scene.core.next_request(false, scene.now).is_none());
            (scene.core.next_due(scene.now).unwrap() - scene.now).as_millis()
        })
    };
    assert_eq!(backoffs(ErrorCode::CONCURRENT_TRANSACTIONS), [2, 4, 8]);
    assert_eq!(backoffs(ErrorCode::NOT_COORDINATOR), [100, 200, 400]);
}

#[test]
fn errors_have_the_severity_that_they_have_in_kafkas_producer() {
    use Severity::{Abortable, Fatal};
    // The request that fails: AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit, EndTxn.
    for (position, error_code, severity) in [
        (0, ErrorCode::TOPIC_AUTHORIZATION_FAILED, Abortable),
        (0, ErrorCode::INVALID_PRODUCER_ID_MAPPING, Fatal),
        (0, ErrorCode::PRODUCER_FENCED, Fatal),
        (1, ErrorCode::GROUP_AUTHORIZATION_FAILED, Abortable),
        (1, ErrorCode::INVALID_TXN_STATE, Fatal),
        (2, ErrorCode::ILLEGAL_GENERATION, Abortable),
        (2, ErrorCode::FENCED_INSTANCE_ID, Abortable),
        (2, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, Fatal),
        (3, ErrorCode::TRANSACTION_ABORTABLE, Abortable),
        (3, ErrorCode::UNKNOWN_PRODUCER_ID, Abortable),
        (3, ErrorCode::INVALID_TXN_STATE, Fatal),
    ] {
        let mut scene = Scene::new(Version::One);
        scene.core.add_partition("t", 0);
        scene.add_offsets();
        assert!(scene.core.end(true).is_pending());
        for _ in 0..position {
            scene.request().unwrap();
            let response = Response { producer: None, version: Version::One };
            scene.core.handle_response(Ok(response), scene.now);
        }
        scene.fail(code(error_code));
        assert_eq!(scene.error_of_end(true), (ErrorKind::Broker(error_code), severity));
        if severity == Abortable {
            scene.end(false);
        }
        assert_eq!(scene.core.begin().is_ok(), severity == Abortable);
    }
}

#[test]
fn a_failed_abort_is_fatal_and_an_old_epoch_means_fencing() {
    for (error_code, expected) in [
        (ErrorCode::INVALID_PRODUCER_EPOCH, ErrorCode::PRODUCER_FENCED),
        (ErrorCode::TRANSACTION_ABORTABLE, ErrorCode::TRANSACTION_ABORTABLE),
    ] {
        let mut scene = Scene::new(Version::Two);
        scene.core.add_partition("t", 0);
        assert!(scene.core.fail_record(code(error_code)).is_abortable());
        assert!(scene.core.end(false).is_pending());
        scene.fail(code(error_code));
        assert_eq!(scene.error_of_end(false), (ErrorKind::Broker(expected), Severity::Fatal));
        assert!(scene.request().is_none());
    }
}

#[test]
fn nothing_works_before_initialization() {
    let mut core = Transaction::new(RetryBackoff::EXACT);
    let expected = "Cannot begin a transaction: init_transactions has not completed.";
    assert_eq!(core.begin().unwrap_err().message(), expected);
    assert!(core.check_send().is_err());
    assert!(core.next_request(false, Instant::now()).is_none());
}

#[test]
fn an_unknown_topic_is_retried_only_for_bare_offsets() {
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let mut scene = Scene::new(Version::Two);
    scene.add_offsets();
    scene.fail(code(unknown));
    assert_eq!(scene.succeed().len(), 1);

    let partition = TopicPartition::new("input", 0);
    let topic_ids = [(partition.clone(), protocol::Uuid::from_u128(1))].into();
    let offsets = [(partition, 5.into())].into();
    scene.core.add_offsets(Offsets { offsets, group: group(), topic_ids }).unwrap();
    scene.fail(code(unknown));
    assert_eq!(scene.error_of_end(true), (ErrorKind::Broker(unknown), Severity::Abortable));
}
