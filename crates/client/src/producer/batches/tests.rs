//! Tests without sockets of when and how often batches are sent, and of how records complete.

use std::sync::Mutex;

use protocol::compression::Compressor;

use super::*;

pub(in crate::producer) const EVER: u32 = u32::MAX;
pub(in crate::producer) const PRODUCER: ProducerEpoch = ProducerEpoch { id: 7, epoch: 0 };

pub(in crate::producer) fn rules(retry_count: u32, mode: Mode) -> Rules {
    Rules {
        batch_bytes: 100,
        request_bytes_max: 250,
        compression: Compression::NONE,
        linger: Duration::from_millis(5),
        delivery_timeout: Duration::from_secs(2),
        retry_count,
        backoff: RetryBackoff::EXACT,
        in_flight_max: 5,
        mode,
    }
}

/// Calls `append` with a record for topic `t` whose value is its number.
pub(in crate::producer) fn append_number<T>(
    number: u32,
    partition: i32,
    bytes: usize,
    append: impl FnOnce(&Entry<'_>) -> T,
) -> T {
    let value = number.to_string();
    let value = Some(value.as_bytes());
    let record = NewRecord { timestamp_ms: 0, key: None, value, headers: &[] };
    append(&Entry { topic: &"t".into(), partition, record, bytes, buffer_bytes: bytes })
}

pub(in crate::producer) fn seal(request: &mut Request) {
    for part in &mut request.parts {
        part.content.seal(part.producer, &mut Compressor::new()).unwrap();
    }
}

pub(in crate::producer) fn acknowledged(result: Result<i64, ErrorCode>) -> Result<Acknowledgement> {
    let base_offset = result.map_err(|code| Error::broker(code, None))?;
    Ok(Acknowledgement { base_offset, ..Acknowledgement::UNKNOWN })
}

/// A producer whose partitions are all led by node 1.
struct Scene {
    batches: Batches,
    now: Instant,
    count: u32,
    is_exhausted: bool,
    /// The numbers of the records whose callbacks were just called.
    reported: Arc<Mutex<Vec<u32>>>,
}

/// The numbers of each completed batch's records, with its offset or error.
type Outcomes = Vec<(Vec<u32>, Result<i64, String>)>;

impl Scene {
    fn new(rules: Rules) -> Self {
        let now = Instant::now();
        let mut batches = Batches::new(rules, now);
        batches.set_producer(Some(PRODUCER).filter(|_| batches.rules.mode != Mode::Plain));
        Self { batches, now, count: 0, is_exhausted: false, reported: Arc::default() }
    }

    /// Appends a record of so many bytes, numbered from 1 on. Returns whether the sender is woken.
    fn append(&mut self, partition: i32, bytes: usize) -> bool {
        self.count += 1;
        let (number, now, reported) = (self.count, self.now, Arc::clone(&self.reported));
        append_number(number, partition, bytes, |entry| {
            let appended = self.batches.append(entry, || now).unwrap();
            let callback = Box::new(move |_| reported.lock().unwrap().push(number));
            appended.completion.add_callback(appended.slot, callback);
            appended.is_due_earlier
        })
    }

    fn requests(&mut self) -> Vec<Request> {
        self.requests_for(Leader::Ready(1)).0
    }

    fn requests_for(&mut self, leader: Leader) -> (Vec<Request>, Vec<String>) {
        let (mut requests, topics) = self.batches.requests(self.now, self.is_exhausted, |_| leader);
        requests.iter_mut().for_each(seal);
        (requests, topics)
    }

    /// The only request, once it is due.
    fn request(&mut self) -> Request {
        loop {
            if let Some(request) = self.requests().pop() {
                return request;
            }
            self.wait();
        }
    }

    /// Responds to a request.
    fn end(&mut self, request: Request, result: Result<i64, ErrorCode>) -> Outcomes {
        let response = request.response(&acknowledged(result));
        let completed = self.batches.handle_response(request, response, self.now).completed;
        self.report(completed)
    }

    fn expire(&mut self) -> Outcomes {
        let completed = self.batches.expire(self.now);
        self.report(completed)
    }

    fn report(&mut self, completed: Vec<Completed>) -> Outcomes {
        let outcomes = completed.into_iter().map(|batch| {
            batch.report();
            self.batches.forget(&batch);
            let result = batch.result.map(|it| it.base_offset).map_err(|it| it.to_string());
            (std::mem::take(&mut *self.reported.lock().unwrap()), result)
        });
        outcomes.collect()
    }

    /// Advances to when something is due.
    fn wait(&mut self) {
        self.now = self.batches.next_due(self.now).unwrap();
    }
}

/// The sizes of the batches of a request, in records.
fn sizes(request: &Request) -> Vec<usize> {
    request.parts.iter().map(|part| part.record_count).collect()
}

#[test]
fn a_batch_waits_for_more_records_until_it_is_full_or_old_or_flushed() {
    let mut scene = Scene::new(rules(EVER, Mode::Plain));
    scene.append(0, 40);
    scene.append(0, 40);
    assert!(scene.requests().is_empty());
    scene.append(0, 40);
    let request = scene.request();
    assert_eq!(sizes(&request), [2]);
    // The next one waits for the response, however full.
    scene.append(0, 100);
    assert!(scene.requests().is_empty());
    assert_eq!(scene.end(request, Ok(5)), [(vec![1, 2], Ok(5))]);
    for (number, offset) in [(3, 7), (4, 8)] {
        let request = scene.request();
        assert_eq!(scene.end(request, Ok(offset)), [(vec![number], Ok(offset))]);
    }
    let before = scene.now;
    scene.append(0, 1);
    let request = scene.request();
    assert_eq!(scene.now - before, Duration::from_millis(5));
    assert_eq!(scene.end(request, Ok(9)), [(vec![5], Ok(9))]);
    scene.append(0, 1);
    scene.batches.flush();
    assert_eq!(scene.requests().len(), 1);
}

#[test]
fn flushes_behind_a_request_in_flight_share_one_batch() {
    let mut scene = Scene::new(rules(EVER, Mode::Plain));
    scene.append(0, 10);
    let request = scene.request();
    let flushes = [10, 20, 30].map(|bytes| {
        scene.append(0, bytes);
        scene.batches.flush()
    });
    scene.end(request, Ok(0));
    assert_eq!(flushes.map(|flush| scene.batches.is_flushed(flush)), [false; 3]);
    let request = scene.request();
    assert_eq!(scene.end(request, Ok(1)), [(vec![2, 3, 4], Ok(1))]);
    assert_eq!(flushes.map(|flush| scene.batches.is_flushed(flush)), [true; 3]);
}

#[test]
fn a_full_buffer_is_sent_at_once_and_closes_no_batch() {
    let mut scene = Scene::new(rules(EVER, Mode::Plain));
    scene.append(0, 10);
    assert!(scene.requests().is_empty());
    scene.is_exhausted = true;
    let request = scene.requests().pop().unwrap();
    for _ in 0..2 {
        scene.append(0, 10);
        assert!(scene.requests().is_empty());
    }
    scene.end(request, Ok(0));
    assert_eq!(sizes(&scene.requests()[0]), [2]);
}

#[test]
fn without_retries_a_record_is_sent_once_whatever_happens() {
    for code in [ErrorCode::NETWORK_EXCEPTION, ErrorCode::NOT_LEADER_OR_FOLLOWER] {
        let mut scene = Scene::new(rules(0, Mode::Plain));
        scene.append(0, 1);
        let request = scene.request();
        let ended = scene.end(request, Err(code));
        assert!(matches!(&ended[..], [(numbers, Err(_))] if numbers == &[1]), "{ended:?}");
        assert_eq!(scene.batches.next_due(scene.now), None);
        assert!(scene.requests().is_empty());
    }
}

#[test]
fn a_batch_waits_for_a_leader_that_is_connected() {
    let mut scene = Scene::new(rules(0, Mode::Plain));
    scene.append(0, 1);
    scene.wait();
    let refreshed = |scene: &mut Scene, leader| {
        let (requests, topics) = scene.requests_for(leader);
        assert!(requests.is_empty());
        topics.len()
    };
    assert_eq!(refreshed(&mut scene, Leader::NotReady), 0);
    assert_eq!(refreshed(&mut scene, Leader::Unknown), 1);
    assert_eq!(refreshed(&mut scene, Leader::Unknown), 0);
    let request = scene.requests().pop().unwrap();
    assert_eq!(scene.end(request, Ok(0)), [(vec![1], Ok(0))]);
}

#[test]
fn a_new_leader_gets_a_rejected_batch_at_once() {
    let mut scene = Scene::new(rules(EVER, Mode::Plain));
    scene.append(0, 1);
    let request = scene.request();
    assert_eq!(scene.end(request, Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)), []);
    assert!(scene.requests().is_empty());
    let (requests, _) = scene.requests_for(Leader::Ready(2));
    assert_eq!(requests[0].node, 2);
}

#[test]
fn leaders_are_refreshed_only_while_a_topic_is_in_use() {
    let mut scene = Scene::new(rules(EVER, Mode::Plain));
    let start = scene.now;
    scene.append(0, 1);
    let request = scene.request();
    assert_eq!(scene.batches.topics(scene.now), ["t"]);
    scene.end(request, Ok(0));
    assert_eq!(scene.batches.topics(start), ["t"]);
    assert!(scene.batches.topics(scene.now).is_empty());
}

#[test]
fn a_record_is_sent_again_so_many_times_with_a_growing_backoff() {
    let mut scene = Scene::new(rules(2, Mode::Plain));
    scene.append(0, 1);
    let mut backoffs = Vec::new();
    for is_last in [false, false, true] {
        let before = scene.now;
        let request = scene.request();
        backoffs.push((scene.now - before).as_millis());
        let ended = scene.end(request, Err(ErrorCode::NOT_ENOUGH_REPLICAS));
        assert_eq!(!ended.is_empty(), is_last);
    }
    assert_eq!(backoffs, [5, 100, 200]);
}

#[test]
fn a_record_that_is_sent_again_does_not_wait_for_others() {
    let mut scene =
        Scene::new(Rules { linger: Duration::from_secs(1), ..rules(EVER, Mode::Plain) });
    scene.append(0, 1);
    scene.batches.flush();
    let request = scene.request();
    scene.end(request, Err(ErrorCode::NOT_ENOUGH_REPLICAS));
    let before = scene.now;
    scene.request();
    assert_eq!(scene.now - before, Duration::from_millis(100));
}

#[test]
fn the_delivery_timeout_ends_records_wherever_they_are() {
    let expired = |numbers: &[u32]| {
        let message = format!(
            "Expiring {} record(s) for t-0:2000 ms has passed since batch creation. The request \
             has not been sent, or no server response has been received yet.",
            numbers.len()
        );
        [(numbers.to_vec(), Err(message))]
    };
    let mut scene = Scene::new(rules(EVER, Mode::Plain));
    scene.append(0, 1);
    // Sent again and again.
    let ended = loop {
        let ended = scene.expire();
        if !ended.is_empty() {
            break ended;
        }
        for request in scene.requests() {
            assert_eq!(scene.end(request, Err(ErrorCode::LEADER_NOT_AVAILABLE)), []);
        }
        scene.wait();
    };
    assert_eq!(ended, expired(&[1]));
    // Never sent.
    scene.append(0, 1);
    scene.append(0, 1);
    scene.now += Duration::from_secs(2);
    let (requests, leaderless) = scene.requests_for(Leader::Unknown);
    assert_eq!((requests.len(), leaderless), (0, vec!["t".to_owned()]));
    assert_eq!(scene.expire(), expired(&[2, 3]));
    // Rejected after the timeout.
    let begun = scene.now;
    scene.append(0, 1);
    let request = scene.request();
    scene.now = begun + Duration::from_secs(2);
    assert_eq!(scene.end(request, Err(ErrorCode::KAFKA_STORAGE_ERROR)), expired(&[4]));
    // In flight. A later response is ignored.
    scene.append(0, 1);
    scene.append(1, 1);
    let request = scene.request();
    scene.now += Duration::from_millis(1_995);
    assert_eq!(scene.expire().len(), 2);
    scene.append(0, 1);
    assert_eq!(scene.end(request, Ok(0)), []);
    let request = scene.request();
    assert_eq!(scene.end(request, Ok(1)), [(vec![7], Ok(1))]);
}

#[test]
fn an_idempotent_batch_keeps_its_sequence_until_it_has_ended() {
    let mut scene = Scene::new(rules(EVER, Mode::Idempotent));
    scene.append(0, 50);
    scene.append(0, 50);
    for _ in 0..2 {
        let request = scene.request();
        assert_eq!(request.parts[0].producer, producer(0, 0));
        scene.end(request, Err(ErrorCode::REQUEST_TIMED_OUT));
    }
    // No later record joins a batch that has its sequence.
    scene.append(0, 0);
    let request = scene.request();
    let written = scene.end(request, Err(ErrorCode::DUPLICATE_SEQUENCE_NUMBER));
    assert_eq!(written, [(vec![1, 2], Ok(-1))]);
    let request = scene.request();
    assert_eq!(request.parts[0].producer, producer(0, 2));
    assert_eq!(scene.end(request, Err(ErrorCode::INVALID_RECORD)).len(), 1);
    // Nothing can follow a sequence that is missing, so the next epoch begins.
    scene.append(0, 1);
    let request = scene.request();
    assert_eq!(request.parts[0].producer, producer(1, 0));
}

#[test]
fn idempotent_batches_follow_each_other_without_waiting_for_responses() {
    let mut scene = Scene::new(rules(EVER, Mode::Idempotent));
    for _ in 0..7 {
        scene.append(0, 100);
    }
    // A broker that does not know the producer would accept the second batch without the first.
    let first = scene.request();
    assert!(scene.requests().is_empty());
    scene.end(first, Ok(0));
    let mut sent: Vec<_> = std::iter::from_fn(|| scene.requests().pop()).collect();
    assert_eq!(sent.len(), 5);
    for (request, sequence) in sent.iter().zip(1..) {
        assert_eq!(request.parts[0].producer, producer(0, sequence));
    }
    // The first is rejected, and so are those behind it, which follow it again.
    scene.end(sent.remove(0), Err(ErrorCode::NOT_ENOUGH_REPLICAS));
    for request in sent {
        assert_eq!(scene.end(request, Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)), []);
    }
    for sequence in 1..7 {
        let request = scene.request();
        assert_eq!(request.parts[0].producer, producer(0, sequence));
        assert_eq!(scene.end(request, Ok(0)).len(), 1);
    }
}

#[test]
fn a_node_that_has_lost_the_sequence_gets_the_batch_in_the_next_epoch() {
    let mut scene = Scene::new(rules(EVER, Mode::Idempotent));
    scene.append(0, 1);
    scene.append(1, 1);
    let request = scene.request();
    assert_eq!(scene.end(request, Ok(0)).len(), 2);
    for epoch in [0, 1] {
        scene.append(0, 1);
        let request = scene.request();
        assert_eq!(request.parts[0].producer, producer(epoch, 1));
        assert_eq!(scene.end(request, Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)), []);
        let request = scene.request();
        assert_eq!(request.parts[0].producer, producer(epoch + 1, 0));
        assert_eq!(scene.end(request, Ok(1)).len(), 1);
    }
    // Other partitions follow when they have new records.
    scene.append(1, 1);
    assert_eq!(scene.request().parts[0].producer, producer(2, 0));
}

const fn producer(epoch: i16, base_sequence: i32) -> Option<ProducerFields> {
    Some(ProducerFields { id: 7, epoch, base_sequence })
}

#[test]
fn a_producer_that_may_not_be_idempotent_has_its_records_fail() {
    let mut scene = Scene::new(rules(EVER, Mode::Idempotent));
    scene.batches.identity = Identity::Due(scene.now);
    assert!(!scene.batches.wants_producer_id(scene.now));
    scene.append(0, 1);
    assert!(scene.batches.wants_producer_id(scene.now));
    assert!(!scene.batches.wants_producer_id(scene.now));
    let retriable = Error::broker(ErrorCode::COORDINATOR_NOT_AVAILABLE, None);
    assert!(scene.batches.handle_producer_id(Err(retriable), scene.now).is_empty());
    scene.now += Duration::from_millis(100);
    assert!(scene.batches.wants_producer_id(scene.now));
    let rejected = Error::broker(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, None);
    let failed = scene.batches.handle_producer_id(Err(rejected), scene.now);
    let ended = scene.report(failed);
    let words = "The producer is not authorized to do idempotent sends";
    assert_eq!(ended, [(vec![1], Err(words.to_owned()))]);
}

#[test]
fn a_batch_that_the_node_finds_too_large_is_sent_in_halves() {
    let mut scene = Scene::new(rules(0, Mode::Idempotent));
    for _ in 0..3 {
        scene.append(0, 30);
    }
    let flush = scene.batches.flush();
    let request = scene.request();
    assert_eq!(scene.end(request, Err(ErrorCode::MESSAGE_TOO_LARGE)), []);
    for (expected, base_sequence) in [(vec![1], 0), (vec![2, 3], 1)] {
        assert!(!scene.batches.is_flushed(flush));
        let request = scene.request();
        assert_eq!(request.parts[0].producer, producer(0, base_sequence));
        assert_eq!(scene.end(request, Ok(0)), [(expected, Ok(0))]);
    }
    assert!(scene.batches.is_flushed(flush));
}

#[test]
fn an_isolated_invalid_record_does_not_fail_the_rest_of_its_batch() {
    for code in [ErrorCode::INVALID_RECORD, ErrorCode::INVALID_TIMESTAMP] {
        let mut scene = Scene::new(rules(0, Mode::Idempotent));
        scene.batches.isolates_invalid_records = true;
        for _ in 0..3 {
            scene.append(0, 30);
        }
        scene.batches.flush();
        let request = scene.request();
        assert_eq!(scene.end(request, Err(code)), []);
        let (request, error) = (scene.request(), Error::broker(code, None).to_string());
        assert_eq!(scene.end(request, Err(code)), [(vec![1], Err(error))]);
        let request = scene.request();
        assert_eq!(scene.end(request, Ok(0)), [(vec![2, 3], Ok(0))]);
    }
}

#[test]
fn a_request_has_a_batch_of_each_partition_as_long_as_there_is_room() {
    let mut scene = Scene::new(rules(EVER, Mode::Plain));
    for index in [2, 0, 1] {
        scene.append(index, 100);
        scene.now += Duration::from_millis(1);
    }
    // The oldest go first.
    let parts = |request: Request| request.parts.into_iter().map(|part| part.partition.partition);
    assert!(parts(scene.request()).eq([2, 0]));
    assert!(parts(scene.request()).eq([1]));
}

/// CVE-2026-35554: Kafka's producer reused the buffer of such a batch for another topic's records.
#[test]
fn a_batch_that_expires_in_flight_keeps_its_bytes_and_affects_no_other_batch() {
    let mut scene = Scene::new(rules(EVER, Mode::Idempotent));
    scene.append(0, 100);
    let on_the_wire = scene.request();
    let bytes = on_the_wire.parts[0].content.bytes().to_vec();
    scene.now += Duration::from_secs(2);
    assert_eq!(scene.expire().len(), 1);
    scene.append(0, 100);
    scene.append(1, 100);
    let next = scene.request();
    assert_eq!(on_the_wire.parts[0].content.bytes(), bytes);
    // Its late response neither completes nor replaces a later batch.
    assert_eq!(scene.end(on_the_wire, Ok(0)), []);
    assert_eq!(scene.end(next, Err(ErrorCode::NOT_ENOUGH_REPLICAS)), []);
    let retry = scene.request();
    let numbers: Vec<_> = retry.parts.iter().map(|part| part.content.numbers()).collect();
    assert_eq!(numbers, [[2], [3]]);
}

#[test]
fn the_halves_of_a_batch_get_new_sequences_in_a_new_epoch() {
    let mut scene = Scene::new(rules(EVER, Mode::Idempotent));
    scene.append(0, 50);
    scene.append(0, 50);
    for code in [ErrorCode::MESSAGE_TOO_LARGE, ErrorCode::UNKNOWN_PRODUCER_ID] {
        let request = scene.request();
        scene.end(request, Err(code));
    }
    // The first half was rejected once, so nothing follows it until it has a response.
    let first = scene.request();
    assert!(scene.requests().is_empty());
    assert_eq!(scene.end(first, Ok(0)), [(vec![1], Ok(0))]);
    let second = scene.request();
    assert_eq!(second.parts[0].producer, producer(1, 1));
}

#[test]
fn a_transaction_never_restarts_its_sequences() {
    let mut scene = Scene::new(rules(EVER, Mode::Transactional));
    scene.append(0, 1);
    let request = scene.request();
    let failed = scene.end(request, Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
    assert!(matches!(&failed[..], [(_, Err(_))]), "{failed:?}");
    assert_eq!(scene.batches.identity, Identity::Known(PRODUCER));
}

#[test]
fn the_sender_is_woken_only_when_something_is_due_earlier() {
    let mut scene = Scene::new(rules(EVER, Mode::Plain));
    assert!(scene.append(0, 40));
    assert!(scene.batches.next_due(scene.now).is_some());
    assert!(!scene.append(0, 40));
    assert!(!scene.append(1, 40));
    // The first batch is complete.
    assert!(scene.append(0, 40));
    assert!(!scene.append(0, 100));
}
