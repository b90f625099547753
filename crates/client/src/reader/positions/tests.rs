//! The core without sockets: its requests in each situation, and the effects of responses.

use std::time::Duration;

use protocol::records::BatchTemplate;

use super::*;
use crate::backoff::RetryBackoff;
use crate::exception::Exception;
use crate::reader::fetch::Chunk;
use crate::reader::fetched::tests::batch as batch_of;
use crate::reader::messages::{Leader, Lookup};

const UNDEFINED: &str = "Undefined offset with no reset policy for partitions: [t-0]";

const OLD: Uuid = Uuid::from_u128(7);
const NEW: Uuid = Uuid::from_u128(8);

/// A reader of the topic `t` whose clock stands still unless it is moved.
struct Scene {
    positions: Positions,
    decompressor: Decompressor,
    now: Instant,
}

fn partition(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

fn topic(id: Uuid, leaders: &[(i32, i32, i32)]) -> Topics {
    let leaders = leaders.iter();
    let leaders = leaders.map(|(index, node, epoch)| {
        let (node, epoch) = (*node, *epoch);
        (*index, Leader { node, epoch })
    });
    let leaders = leaders.collect();
    Topics::from([("t".to_owned(), Ok(Topic { name: "t".into(), id, leaders }))])
}

fn expected_ids(ids: &[Uuid]) -> ExpectedIds {
    ids.iter().map(|id| ("t".to_owned(), *id)).collect()
}

/// A batch with these values.
fn batch(base_offset: i64, leader_epoch: i32, values: &[&str]) -> Vec<u8> {
    let template = BatchTemplate::new(base_offset);
    batch_of(BatchTemplate { partition_leader_epoch: leader_epoch, ..template }, values)
}

fn records(bytes: Vec<u8>) -> Result<ResponsePart, ErrorCode> {
    Ok(ResponsePart::Records(Chunk {
        batches: bytes.into(),
        high_watermark: 100,
        ..Chunk::default()
    }))
}

fn offset(offset: i64, leader_epoch: i32) -> Result<ResponsePart, ErrorCode> {
    Ok(ResponsePart::Offset(Position { offset, leader_epoch }))
}

impl Scene {
    /// Partitions from 0 on, each led by node 1 in epoch 3.
    fn new(reset: Option<Lookup>, count: i32) -> Self {
        Self::with_reset(reset, false, count)
    }

    fn with_reset(reset: Option<Lookup>, is_reset_unset: bool, count: i32) -> Self {
        let mut scene = Self {
            positions: Positions::new(Rules {
                reset,
                is_reset_unset,
                metadata_age_max: Duration::from_secs(300),
                backoff: RetryBackoff::EXACT,
            }),
            decompressor: Decompressor::new(),
            now: Instant::now(),
        };
        let partitions = (0..count).map(partition).collect();
        scene.positions.assign(&partitions, scene.now);
        scene.positions.initialize(&BTreeMap::new(), &BTreeMap::new());
        assert_eq!(scene.topics_request(), Some(expected_ids(&[Uuid::ZERO])));
        let leaders: Vec<_> = (0..count).map(|index| (index, 1, 3)).collect();
        scene.know(topic(OLD, &leaders));
        scene
    }

    /// One partition that is read from offset 10 on, after a record of epoch 3.
    fn reading() -> Self {
        let mut scene = Self::new(Some(Lookup::Beginning), 1);
        scene.respond_to_next(offset(10, 3));
        scene
    }

    fn topics_request(&mut self) -> Option<ExpectedIds> {
        self.positions.topics_request(self.now)
    }

    fn know(&mut self, topics: Topics) {
        self.positions.on_topics(Ok(topics), self.now);
    }

    /// The only request that is due.
    fn request(&mut self) -> Request {
        let mut requests = self.positions.requests(self.now);
        assert_eq!(requests.len(), 1, "{requests:?}");
        requests.remove(0)
    }

    /// Responds for the first partition.
    fn respond(&mut self, request: Request, part: Result<ResponsePart, ErrorCode>) {
        let partition = request.parts[0].partition.clone();
        let response = Response::from([(partition, part)]);
        self.positions.on_response(request, Ok(response), self.now);
    }

    /// Responds to the only request that is due.
    fn respond_to_next(&mut self, part: Result<ResponsePart, ErrorCode>) {
        let request = self.request();
        self.respond(request, part);
    }

    fn seek(&mut self, index: i32, offset: i64) {
        self.positions.seek(&partition(index), Start::At(Position::at(offset)), self.now);
    }

    fn take(&mut self, count: usize) -> Result<Vec<(i64, String)>> {
        let mut taken = Vec::new();
        self.positions.take(count, &mut self.decompressor, self.now, &mut taken)?;
        let taken = taken.into_iter().map(|record| {
            (record.offset, String::from_utf8(record.value.unwrap().into()).unwrap())
        });
        Ok(taken.collect())
    }

    /// Advances to the next time at which something is due.
    fn sleep(&mut self) {
        self.now = self.positions.next_due(self.now).unwrap();
    }

    fn position(&self) -> Option<Position> {
        self.positions.position(&partition(0))
    }
}

#[test]
fn records_are_taken_in_portions_and_the_next_are_fetched_meanwhile() {
    let mut scene = Scene::reading();
    let fetch = scene.request();
    assert_eq!((fetch.kind, fetch.node), (Kind::Fetch, 1));
    assert_eq!(fetch.parts[0].start, Start::At(Position { offset: 10, leader_epoch: 3 }));
    // The batch begins before the position.
    scene.respond(fetch, records(batch(9, 3, &["no", "a", "b", "c"])));
    assert_eq!(scene.take(2).unwrap(), [(10, "a".to_owned()), (11, "b".to_owned())]);
    assert_eq!(scene.position(), Some(Position { offset: 12, leader_epoch: 3 }));
    assert_eq!(scene.positions.lag(&partition(0)), Some(88));
    let fetch = scene.request();
    assert_eq!(fetch.parts[0].start, Start::At(Position { offset: 13, leader_epoch: 3 }));
    scene.respond(fetch, records(batch(13, 3, &["d", "e"])));
    // Two responses are buffered.
    assert_eq!(scene.positions.requests(scene.now), []);
    assert_eq!(scene.take(2).unwrap(), [(12, "c".to_owned()), (13, "d".to_owned())]);
    assert!(scene.positions.has_changed());
    assert_eq!(scene.request().parts[0].start, Start::At(Position { offset: 15, leader_epoch: 3 }));
}

#[test]
fn a_failed_prefetch_is_repeated_after_the_buffered_records() {
    let mut scene = Scene::reading();
    scene.respond_to_next(records(batch(10, 3, &["a", "b"])));
    scene.respond_to_next(Err(ErrorCode::OFFSET_OUT_OF_RANGE));
    assert_eq!(scene.positions.requests(scene.now), []);
    assert_eq!(scene.take(9).unwrap().len(), 2);
    assert_eq!(scene.request().parts[0].start, Start::At(Position { offset: 12, leader_epoch: 3 }));
}

#[test]
fn a_new_leader_is_checked_for_truncation_after_the_buffered_records() {
    let mut scene = Scene::reading();
    scene.respond_to_next(records(batch(10, 3, &["a"])));
    scene.know(topic(OLD, &[(0, 2, 4)]));
    assert_eq!(scene.positions.requests(scene.now), []);
    assert_eq!(scene.take(9).unwrap().len(), 1);
    assert_eq!(scene.request().kind, Kind::OffsetForLeaderEpoch);
}

#[test]
fn an_idle_partition_is_not_fetched_alone_while_another_has_a_full_buffer() {
    let mut scene = Scene::new(None, 2);
    for index in 0..2 {
        scene.seek(index, 0);
    }
    for offset in 0..2 {
        let fetch = scene.request();
        let busy = (partition(0), records(batch(offset, 3, &["a"])));
        let response = [busy, (partition(1), records(Vec::new()))];
        scene.positions.on_response(fetch, Ok(response.into()), scene.now);
    }
    assert_eq!(scene.positions.requests(scene.now), []);
    scene.positions.set_paused(&partition(0), true);
    let parts = scene.request().parts;
    assert_eq!((parts.len(), &parts[0].partition), (1, &partition(1)));
}

#[test]
fn a_paused_partition_keeps_its_records_and_its_position_until_it_is_resumed() {
    let mut scene = Scene::reading();
    let fetch = scene.request();
    scene.positions.set_paused(&partition(0), true);
    scene.respond(fetch, records(batch(10, 3, &["a"])));
    assert_eq!(scene.take(9).unwrap(), []);
    assert_eq!(scene.positions.requests(scene.now), []);
    assert_eq!(scene.position().unwrap().offset, 10);
    scene.positions.set_paused(&partition(0), false);
    assert_eq!(scene.take(9).unwrap(), [(10, "a".to_owned())]);
}

#[test]
fn a_fetch_that_omits_the_backlog_of_a_paused_partition_is_marked() {
    let mut scene = Scene::new(None, 2);
    for index in [0, 1] {
        scene.seek(index, 10);
    }
    let fetch = scene.request();
    assert!(!fetch.omits_backlog);
    let parts = [(0, batch(10, 3, &["a"])), (1, Vec::new())];
    let response = parts.map(|(index, bytes)| (partition(index), records(bytes)));
    scene.positions.on_response(fetch, Ok(response.into()), scene.now);
    scene.positions.set_paused(&partition(0), true);
    assert!(scene.request().omits_backlog);
}

#[test]
fn a_seek_takes_precedence_over_the_committed_offset() {
    let mut scene = Scene::new(None, 1);
    scene.positions.assign(&[1, 2].map(partition).into(), scene.now);
    scene.seek(1, 3);
    assert_eq!(scene.positions.uninitialized(), [partition(2)].into());
    let committed = [1, 2].map(|index| (partition(index), 7.into())).into();
    scene.positions.initialize(&committed, &BTreeMap::new());
    let offset = |index| scene.positions.position(&partition(index)).map(|it| it.offset);
    assert_eq!([0, 1, 2].map(offset), [None, Some(3), Some(7)]);
}

#[test]
fn a_corrupt_batch_discards_the_prefetched_records() {
    let mut scene = Scene::reading();
    let mut corrupt = batch(10, 3, &["a"]);
    *corrupt.last_mut().unwrap() ^= 1;
    scene.respond_to_next(records(corrupt));
    let prefetch = scene.request();
    assert!(scene.take(9).is_err());
    scene.respond(prefetch, records(batch(11, 3, &["b"])));
    assert_eq!(scene.take(9).unwrap(), []);
    scene.sleep();
    assert_eq!(scene.request().parts[0].start, Start::At(Position { offset: 10, leader_epoch: 3 }));
}

#[test]
fn a_topic_that_was_created_again_is_read_by_the_reset_rule() {
    let mut scene = Scene::reading();
    scene.respond_to_next(Err(ErrorCode::UNKNOWN_TOPIC_ID));
    assert!(scene.topics_request().is_some());
    // Deleted, and not there again yet.
    scene.know(Topics::from([("t".to_owned(), Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))]));
    assert_eq!(scene.positions.requests(scene.now), []);
    scene.sleep();
    assert!(scene.topics_request().is_some());
    scene.know(topic(NEW, &[(0, 1, 0)]));
    let find = scene.request();
    assert_eq!(find.parts[0].start, Start::Lookup(Lookup::Beginning));
    scene.respond(find, offset(0, 0));
    let fetch = scene.request();
    assert_eq!((fetch.parts[0].topic_id, fetch.parts[0].leader_epoch), (NEW, 0));
    scene.respond(fetch, records(batch(0, 0, &["first"])));
    assert_eq!(scene.take(9).unwrap(), [(0, "first".to_owned())]);
}

#[test]
fn retriable_errors_refresh_the_metadata_and_back_off() {
    for code in [
        ErrorCode::NOT_LEADER_OR_FOLLOWER,
        ErrorCode::FENCED_LEADER_EPOCH,
        ErrorCode::UNKNOWN_LEADER_EPOCH,
        ErrorCode::KAFKA_STORAGE_ERROR,
        ErrorCode::OFFSET_NOT_AVAILABLE,
        ErrorCode::INCONSISTENT_TOPIC_ID,
        ErrorCode(-1),
    ] {
        let mut scene = Scene::reading();
        let begun = scene.now;
        for pause in [100, 200, 400, 800, 1_000, 1_000] {
            scene.respond_to_next(Err(code));
            assert!(scene.topics_request().is_some(), "{code}");
            scene.know(topic(OLD, &[(0, 1, 3)]));
            let before = scene.now;
            scene.sleep();
            assert_eq!(scene.now - before, Duration::from_millis(pause), "{code}");
        }
        assert!(scene.now > begun);
        assert_eq!(scene.take(1).unwrap(), []);
    }
}

#[test]
fn a_node_that_does_not_respond_is_left_for_the_new_leader_at_once() {
    let mut scene = Scene::reading();
    let fetch = scene.request();
    scene.positions.on_response(fetch, Err(Error::new(ErrorKind::Network, "")), scene.now);
    assert!(scene.topics_request().is_some());
    scene.know(topic(OLD, &[(0, 2, 4)]));
    // It may lack the record before the position.
    let check = scene.request();
    assert_eq!((check.kind, check.node), (Kind::OffsetForLeaderEpoch, 2));
    scene.respond(check, offset(10, 3));
    assert_eq!(scene.request().kind, Kind::Fetch);
}

#[test]
fn a_truncated_log_is_read_from_where_it_differs() {
    let truncated = |reset, end| {
        let mut scene = Scene::reading();
        scene.positions.set_reset(&partition(0), reset);
        let fetch = scene.request();
        scene.positions.on_response(fetch, Err(Error::new(ErrorKind::Network, "")), scene.now);
        assert!(scene.topics_request().is_some());
        scene.know(topic(OLD, &[(0, 2, 4)]));
        scene.respond_to_next(end);
        scene
    };
    let reset = Some(Lookup::End);
    let mut scene = truncated(reset, offset(8, 2));
    assert_eq!(scene.request().parts[0].start, Start::At(Position { offset: 8, leader_epoch: 2 }));
    assert_eq!(scene.positions.reset_count, 1);
    assert_eq!(truncated(reset, offset(10, 3)).positions.reset_count, 0);
    assert_eq!(truncated(reset, offset(10, 2)).positions.reset_count, 0);
    let scene = truncated(reset, offset(20, 2));
    assert_eq!((scene.positions.reset_count, scene.position().unwrap().offset), (1, 10));
    let mut scene = truncated(reset, offset(-1, -1));
    assert_eq!(scene.request().parts[0].start, Start::Lookup(Lookup::End));
    let mut scene = truncated(None, offset(-1, -1));
    assert_eq!(scene.positions.requests(scene.now), []);
    assert_eq!(scene.take(1).unwrap_err().to_string(), UNDEFINED);
    let error = truncated(None, offset(8, 2)).take(1).unwrap_err().to_string();
    assert!(error.starts_with("Truncation detected for partition t-0 at offset 8"), "{error}");
}

#[test]
fn a_position_of_a_later_epoch_than_the_leaders_is_kept_until_the_metadata_catches_up() {
    let mut scene = Scene::new(Some(Lookup::End), 1);
    let position = Start::At(Position { offset: 500, leader_epoch: 4 });
    let state = scene.positions.partitions.get_mut(&partition(0)).unwrap();
    state.restart(Stage::Started(position), scene.now);
    scene.respond_to_next(offset(-1, -1));
    assert!(scene.topics_request().is_some());
    scene.know(topic(OLD, &[(0, 2, 4)]));
    let check = scene.request();
    assert_eq!((check.node, check.parts[0].start), (2, position));
}

#[test]
fn an_offset_that_is_gone_is_replaced_by_the_reset_rule_or_an_error() {
    let mut scene = Scene::reading();
    scene.respond_to_next(Err(ErrorCode::OFFSET_OUT_OF_RANGE));
    assert_eq!(scene.request().parts[0].start, Start::Lookup(Lookup::Beginning));
    assert_eq!(scene.positions.reset_count, 1);
    let mut scene = Scene::reading();
    scene.positions.set_reset(&partition(0), None);
    scene.respond_to_next(Err(ErrorCode::OFFSET_OUT_OF_RANGE));
    assert!(scene.take(1).is_err());
    // The partition is fetched again after the error.
    scene.sleep();
    assert_eq!(scene.request().kind, Kind::Fetch);
}

#[test]
fn by_default_a_position_that_retention_has_passed_continues_at_the_log_start() {
    let out_of_range = |is_reset_unset| {
        let mut scene = Scene::with_reset(Some(Lookup::End), is_reset_unset, 1);
        scene.seek(0, 10);
        scene.respond_to_next(Err(ErrorCode::OFFSET_OUT_OF_RANGE));
        scene
    };
    assert_eq!(out_of_range(false).request().parts[0].start, Start::Lookup(Lookup::End));
    let retained = Start::At(Position { offset: 11, leader_epoch: 3 });
    for (log_start, expected) in [(11, retained), (10, Start::Lookup(Lookup::End))] {
        let mut scene = out_of_range(true);
        let lookup = scene.request();
        assert_eq!(lookup.parts[0].start, Start::Lookup(Lookup::Beginning));
        scene.respond(lookup, offset(log_start, 3));
        assert_eq!(scene.request().parts[0].start, expected);
    }
    let mut scene = out_of_range(true);
    scene.respond_to_next(offset(11, 3));
    scene.know(topic(NEW, &[(0, 1, 3)]));
    assert_eq!(scene.request().parts[0].start, Start::Lookup(Lookup::Beginning));
}

#[test]
fn without_a_reset_rule_a_partition_needs_a_position() {
    let mut scene = Scene::new(None, 1);
    for _ in 0..2 {
        assert_eq!(scene.positions.requests(scene.now), []);
        let exception = Exception::from(scene.take(1).unwrap_err());
        assert!(exception.class.ends_with(".NoOffsetForPartitionException"), "{exception:?}");
        assert_eq!(exception.message, UNDEFINED);
    }
    let start = Start::At(Position::at(4));
    scene.positions.seek(&partition(0), start, scene.now);
    assert_eq!(scene.request().parts[0].start, start);
}

#[test]
fn a_time_after_the_last_record_is_the_end() {
    let since = Lookup::Since(Duration::from_secs(1));
    let mut scene = Scene::new(Some(since), 1);
    let find = scene.request();
    assert_eq!(find.parts[0].start, Start::Lookup(since));
    scene.respond(find, offset(-1, -1));
    assert_eq!(scene.request().parts[0].start, Start::Lookup(Lookup::End));
}

#[test]
fn a_response_from_before_a_seek_is_ignored() {
    let mut scene = Scene::reading();
    let fetch = scene.request();
    scene.seek(0, 50);
    // The node is busy with the old fetch.
    assert_eq!(scene.positions.requests(scene.now), []);
    scene.respond(fetch, records(batch(10, 3, &["old"])));
    assert_eq!(scene.take(1).unwrap(), []);
    assert_eq!(scene.request().parts[0].start, Start::At(Position::at(50)));
}

#[test]
fn the_partition_that_was_served_last_is_the_last_in_the_next_fetch() {
    let mut scene = Scene::new(Some(Lookup::Beginning), 3);
    let find = scene.request();
    let found = (0..3).map(|index| (partition(index), offset(0, -1)));
    scene.positions.on_response(find, Ok(found.collect()), scene.now);
    let order = |request: &Request| {
        let parts = request.parts.iter();
        parts.map(|part| part.partition.partition).collect::<Vec<_>>()
    };
    let fetch = scene.request();
    assert_eq!(order(&fetch), [0, 1, 2]);
    let empty = || records(Vec::new());
    let response = [
        (partition(0), records(batch(0, 0, &["a"]))),
        (partition(1), empty()),
        (partition(2), empty()),
    ];
    scene.positions.on_response(fetch, Ok(response.into()), scene.now);
    assert_eq!(scene.take(9).unwrap().len(), 1);
    assert_eq!(order(&scene.request()), [1, 2, 0]);
}

#[test]
fn a_follower_is_read_while_it_responds() {
    let mut scene = Scene::reading();
    let prefer =
        |node| Ok(ResponsePart::Records(Chunk { preferred_node: Some(node), ..Chunk::default() }));
    scene.respond_to_next(prefer(5));
    let fetch = scene.request();
    assert_eq!(fetch.node, 5);
    // It lags behind: that is no reason for a reset.
    scene.respond(fetch, Err(ErrorCode::OFFSET_OUT_OF_RANGE));
    let fetch = scene.request();
    assert_eq!((fetch.node, fetch.kind), (1, Kind::Fetch));
}

#[test]
fn a_partition_that_may_not_be_read_is_an_error_and_the_others_continue() {
    let mut scene = Scene::new(Some(Lookup::Beginning), 2);
    let find = scene.request();
    let response =
        [(partition(0), Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)), (partition(1), offset(0, 0))];
    scene.positions.on_response(find, Ok(response.into()), scene.now);
    assert!(scene.take(1).is_err());
    scene.respond_to_next(records(batch(0, 0, &["a"])));
    assert_eq!(scene.take(1).unwrap().len(), 1);
}

#[test]
fn the_error_of_a_denied_topic_has_a_partition_and_its_offset() {
    let mut scene = Scene::reading();
    scene.know(Topics::from([("t".to_owned(), Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED))]));
    let error = scene.take(1).unwrap_err();
    assert_eq!((error.partition(), error.offset()), (Some(&partition(0)), Some(10)));
}

#[test]
fn a_position_within_a_batch_has_the_epoch_of_that_batch() {
    let mut scene = Scene::reading();
    scene.respond_to_next(records(batch(10, 5, &["a", "b"])));
    assert_eq!(scene.take(1).unwrap(), [(10, "a".to_owned())]);
    let expected = Position { offset: 11, leader_epoch: 5 };
    assert_eq!(scene.position(), Some(expected));
}

#[test]
fn a_record_that_the_node_finds_damaged_is_an_error_that_says_where_it_is() {
    let mut scene = Scene::reading();
    scene.respond_to_next(Err(ErrorCode::CORRUPT_MESSAGE));
    let exception = Exception::from(&scene.take(1).unwrap_err());
    assert_eq!(
        exception.with_class(),
        "org.apache.kafka.common.KafkaException: Encountered corrupt message when fetching offset \
         10 for topic-partition t-0. If needed, please seek past the record to continue \
         consumption."
    );
}

#[test]
fn the_error_of_one_partition_precedes_the_backlog_of_another_and_has_its_position() {
    let mut scene = Scene::new(None, 2);
    for index in 0..2 {
        scene.seek(index, 7);
    }
    let (request, backlog) = (scene.request(), records(batch(7, 3, &["a"])));
    let response = [(partition(0), backlog), (partition(1), Err(ErrorCode::OFFSET_OUT_OF_RANGE))];
    scene.positions.on_response(request, Ok(response.into()), scene.now);
    let error = scene.take(1).unwrap_err();
    assert_eq!((error.partition(), error.offset()), (Some(&partition(1)), Some(7)));
    assert_eq!(scene.take(1).unwrap().len(), 1);
}

#[test]
fn a_stored_position_is_reset_only_if_fresh_metadata_names_another_topic() {
    for (stored, current) in [(OLD, OLD), (NEW, OLD), (NEW, NEW)] {
        let mut scene = Scene::reading();
        scene.seek(0, 7);
        scene.positions.set_topic_id(&partition(0), stored);
        if stored != OLD {
            assert!(scene.positions.requests(scene.now).is_empty());
            assert!(scene.topics_request().is_some());
            scene.know(topic(current, &[(0, 1, 3)]));
        }
        let kind = if stored == current { Kind::Fetch } else { Kind::ListOffsets };
        assert_eq!(scene.request().kind, kind);
        assert_eq!(scene.positions.topic_id(&partition(0)), Some(current));
        assert_eq!(scene.positions.reset_count, u64::from(stored != current));
    }
}

#[test]
fn a_position_keeps_its_topic_id_until_another_is_confirmed() {
    let mut scene = Scene::new(Some(Lookup::End), 2);
    scene.positions.partitions.get_mut(&partition(1)).unwrap().stage = Stage::Uninitialized;
    let ids = |first| TopicIds::from([(partition(0), first), (partition(1), NEW)]);
    scene.positions.set_topic_id(&partition(0), OLD);
    scene.positions.initialize(&[(partition(1), 7.into())].into(), &ids(NEW));
    assert_eq!(scene.positions.topic_ids(), ids(OLD));
    scene.know(topic(NEW, &[(0, 1, 0), (1, 1, 0)]));
    assert_eq!(scene.positions.topic_ids(), ids(NEW));
    assert_eq!(scene.positions.position(&partition(0)), None);
    assert_eq!(scene.positions.position(&partition(1)), Some(Position::at(7)));
}

#[test]
fn a_metadata_request_has_the_ids_that_positions_have_or_may_take() {
    let mut scene = Scene::new(None, 2);
    scene.now += Duration::from_secs(3600);
    assert_eq!(scene.topics_request(), Some(expected_ids(&[OLD])));
    scene.know(topic(OLD, &[(0, 1, 3), (1, 1, 3)]));
    scene.now += Duration::from_secs(3600);
    for index in 0..2 {
        scene.seek(index, 7);
    }
    assert_eq!(scene.topics_request(), Some(expected_ids(&[Uuid::ZERO, OLD])));
    scene.positions.set_topic_id(&partition(0), OLD);
    scene.positions.set_topic_id(&partition(1), NEW);
    scene.know(topic(OLD, &[(0, 1, 3), (1, 1, 3)]));
    assert_eq!(scene.topics_request(), Some(expected_ids(&[OLD, NEW])));
}

#[test]
fn metadata_that_was_requested_before_a_seek_resets_no_position() {
    let mut scene = Scene::reading();
    scene.now += Duration::from_secs(3600);
    assert!(scene.topics_request().is_some());
    scene.seek(0, 7);
    scene.positions.set_topic_id(&partition(0), NEW);
    scene.know(topic(OLD, &[(0, 1, 3)]));
    assert!(scene.topics_request().is_some());
    scene.know(topic(NEW, &[(0, 1, 3)]));
    assert_eq!((scene.request().kind, scene.positions.reset_count), (Kind::Fetch, 0));
}

#[test]
fn a_seek_keeps_a_metadata_request_that_has_its_topic_id() {
    let mut scene = Scene::new(None, 2);
    for index in 0..2 {
        scene.seek(index, 7);
        scene.positions.set_topic_id(&partition(index), NEW);
        assert_eq!(scene.topics_request().is_some(), index == 0);
    }
    scene.know(topic(NEW, &[(0, 1, 3), (1, 1, 3)]));
    assert_eq!(scene.request().kind, Kind::Fetch);
}

#[test]
fn a_position_of_an_epoch_that_the_partition_never_reaches_is_an_error() {
    let mut scene = Scene::reading();
    let position = Position { offset: 7, leader_epoch: 9 };
    scene.positions.seek(&partition(0), Start::At(position), scene.now);
    for is_error in [false, true] {
        scene.respond_to_next(offset(-1, -1));
        assert_eq!(scene.take(1).is_err(), is_error);
        scene.now += Duration::from_secs(60);
    }
}
