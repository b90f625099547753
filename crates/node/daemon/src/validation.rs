//! Validates the schemas of produced records on a broker, with a schema registry client.
//!
//! Invariants:
//! - Each topic has at most one registry lookup in flight, and at most 100 lookups per second. Bad
//!   schema ids in one topic therefore do not delay another topic.
//! - After its first invalid record, a batch causes no further lookup.
//! - A lookup continues after its Produce request has ended, so even a slow registry fills the
//!   cache.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use config::{BrokerConfig, SchemaValidation, SubjectRule};
use context::findings::Findings;
use context::schemas::{SchemaValidator, SchemaViolation, Verdict};
use net::BoxFuture;
use protocol::records::{RecordView, StoredRecords};
use protocol::sync::lock;
use schema::formats::Frame;
use schema::{Error, ErrorKind, Format, Part, Registry, SchemaId, SubjectStrategy, Writer};
use tokio::sync::oneshot;
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

const LOOKUP_INTERVAL: Duration = Duration::from_millis(10);
const SLOW_LOOKUP: Duration = Duration::from_secs(2);
/// Payload validation yields at this interval, so that other connections and its timeout can run.
const TIME_SLICE: Duration = Duration::from_millis(20);
/// The most invalid records that a response names.
const VIOLATION_COUNT_MAX: usize = 1000;

#[derive(Debug)]
struct Validator {
    registry: Registry,
    /// A lock for each topic that has a lookup in flight.
    turns: Mutex<HashMap<String, Weak<tokio::sync::Mutex<()>>>>,
    is_failing: Arc<AtomicBool>,
    time_slice: Duration,
}

/// The validation of the keys or of the values of one batch.
struct PartCheck<'a> {
    registry: &'a Registry,
    topic: &'a str,
    part: Part,
    strategy: SubjectStrategy,
    checks_payload: bool,
    /// The last valid schema, with the indexes of its Protobuf message.
    accepted: Option<(Arc<Writer>, Vec<usize>)>,
    /// The schema id that the last lookup has refused, and the reason.
    refused: Option<(SchemaId, Error)>,
}

/// Returns `None` if the registry's URL is missing or its settings are invalid. Invalid settings do
/// not prevent the start, because only topics with validation need the registry.
pub(super) fn validator(config: &BrokerConfig, _: &Findings) -> Option<Arc<dyn SchemaValidator>> {
    let settings = config.settings().schema_registry();
    settings.get("schema.registry.url")?;
    let registry = Registry::new(settings.iter());
    let registry = registry.inspect_err(|error| warn!("cannot validate schemas: {error}")).ok()?;
    Some(Arc::new(Validator::new(registry, TIME_SLICE)))
}

impl SchemaValidator for Validator {
    fn validate<'a>(
        &'a self,
        topic: &'a str,
        rules: SchemaValidation,
        records: StoredRecords<'a>,
    ) -> BoxFuture<'a, Verdict> {
        let mut checks =
            [(Part::Key, rules.key), (Part::Value, rules.value)].map(|(part, rule)| {
                Some(PartCheck {
                    registry: &self.registry,
                    topic,
                    part,
                    strategy: match rule? {
                        SubjectRule::Topic => SubjectStrategy::TopicName,
                        SubjectRule::Record => SubjectStrategy::RecordName,
                        SubjectRule::TopicAndRecord => SubjectStrategy::TopicRecordName,
                    },
                    checks_payload: rules.checks_payload,
                    accepted: None,
                    refused: None,
                })
            });
        Box::pin(async move {
            let (mut violations, mut yielded_at) = (Vec::new(), Instant::now());
            // A malformed record ends the loop, because the append refuses such a batch anyway.
            for (batch_index, record) in (0..).zip(records.map_while(Result::ok)) {
                for check in checks.iter_mut().flatten() {
                    let mut checked = check.check(&record);
                    if is_unresolved(&checked) {
                        if !violations.is_empty() {
                            continue;
                        }
                        checked = Box::pin(self.look_up(check, &record)).await?;
                    }
                    if let Err(error) = checked {
                        let part = check.part;
                        let message = format!("Topic {topic} refuses the {part}: {error}");
                        violations.push(SchemaViolation { batch_index, message });
                        break;
                    }
                }
                if violations.len() == VIOLATION_COUNT_MAX {
                    break;
                }
                if rules.checks_payload && yielded_at.elapsed() >= self.time_slice {
                    yield_now().await;
                    yielded_at = Instant::now();
                }
            }
            Ok(violations)
        })
    }
}

impl Validator {
    fn new(registry: Registry, time_slice: Duration) -> Self {
        Self { registry, turns: Mutex::default(), is_failing: Arc::default(), time_slice }
    }

    /// Looks up schemas until the check can complete from the cache. Fails if the registry fails.
    async fn look_up(
        &self,
        check: &mut PartCheck<'_>,
        record: &RecordView<'_>,
    ) -> Result<schema::Result<()>, String> {
        loop {
            let turn = self.turn_of(check.topic).lock_owned().await;
            let missing = match check.check(record) {
                Err(error) if error.kind() == ErrorKind::Unresolved => error,
                checked => return Ok(checked),
            };
            let (registry, is_failing) = (self.registry.clone(), Arc::clone(&self.is_failing));
            let (sender, resolved) = oneshot::channel();
            net::spawn(async move {
                let mut resolving = pin!(registry.resolve(missing));
                let result = match timeout(SLOW_LOOKUP, &mut resolving).await {
                    Ok(result) => result,
                    Err(_) => {
                        warn!("the schema registry is slow, so records with new schemas wait");
                        resolving.await
                    }
                };
                log_change(&is_failing, result.as_ref().err());
                drop(sender.send(result));
                sleep(LOOKUP_INTERVAL).await;
                drop(turn);
            });
            match resolved.await.map_err(|_| "the broker is stopping")? {
                Ok(()) => match check.check(record) {
                    checked if is_unresolved(&checked) => {}
                    checked => return Ok(checked),
                },
                Err(error) if error.kind() == ErrorKind::Data => {
                    let frame = check.frame(record).and_then(Result::ok);
                    check.refused = frame.map(|frame| (frame.id, error.clone()));
                    return Ok(Err(error));
                }
                // The details are for the operator, not for every producer.
                Err(_) => return Err("the schema registry has failed; see the broker's log".into()),
            }
        }
    }

    fn turn_of(&self, topic: &str) -> Arc<tokio::sync::Mutex<()>> {
        let mut turns = lock(&self.turns);
        turns.get(topic).and_then(Weak::upgrade).unwrap_or_else(|| {
            let turn = Arc::default();
            turns.retain(|_, it| it.strong_count() > 0);
            turns.insert(topic.to_owned(), Arc::downgrade(&turn));
            turn
        })
    }
}

impl PartCheck<'_> {
    /// Parses the key or the value. Returns `None` if that part of the record is null.
    fn frame<'r>(&self, record: &RecordView<'r>) -> Option<schema::Result<Frame<'r>>> {
        let bytes = self.part.choose(record.key, record.value)?;
        Some(Frame::parse(bytes, self.part.id_in_view(record)).map_err(Error::from))
    }

    fn check(&mut self, record: &RecordView<'_>) -> schema::Result<()> {
        let Some(frame) = self.frame(record).transpose()? else { return Ok(()) };
        if let Some((writer, message)) = self.accepted.as_ref().filter(|it| it.0.id == frame.id) {
            let schema = writer.definition.schema();
            let payload = frame.payload(schema.format())?;
            if payload.message == *message {
                return if self.checks_payload { Ok(schema.validate(&payload)?) } else { Ok(()) };
            }
        }
        self.accepted = Some(self.find(&frame).map_err(|error| match &self.refused {
            Some((id, refusal)) if *id == frame.id => refusal.clone(),
            _ => error,
        })?);
        self.check(record)
    }

    /// Returns the schema of a frame, if the schema is registered under the right subject.
    fn find(&self, frame: &Frame<'_>) -> schema::Result<(Arc<Writer>, Vec<usize>)> {
        let writer = self.registry.schema(frame.id, None)?;
        let schema = writer.definition.schema();
        let message = frame.payload(schema.format())?.message;
        if schema.format() == Format::Protobuf {
            schema.message(&message)?;
        }
        let name = schema.record_name(&message);
        let subject = self.strategy.subject(self.topic, self.part, name.as_deref());
        let subject = subject.ok_or_else(|| {
            Error::new(ErrorKind::Data, format!("the schema {} has no record name", frame.id))
        })?;
        self.registry.schema(frame.id, Some(&subject))?;
        Ok((writer, message))
    }
}

fn is_unresolved(checked: &schema::Result<()>) -> bool {
    checked.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unresolved)
}

/// Logs the start and the end of an outage.
fn log_change(is_failing: &AtomicBool, error: Option<&Error>) {
    let failure = error.filter(|it| it.kind() != ErrorKind::Data);
    match (is_failing.swap(failure.is_some(), Ordering::Relaxed), failure) {
        (false, Some(error)) => warn!("records with new schemas are refused for now: {error}"),
        (true, None) => info!("the schema registry is available again"),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use protocol::compression::{Compressor, Decompressor};
    use protocol::records::{BatchBuilder, BatchTemplate, NewRecord, StoredBatch};
    use schema::{Avro, AvroType};

    use super::*;

    #[derive(serde::Serialize)]
    struct Count(i64);

    impl AvroType for Count {
        const SCHEMA: &str = r#""long""#;
    }

    #[tokio::test]
    async fn the_validation_of_payloads_yields_after_its_time_slice() {
        let registry = Registry::new([("schema.registry.url", "mock://")]).unwrap();
        let mut value = Vec::new();
        let encode = || registry.encode(("t", Part::Value), &Avro(Count(1)), false, &mut value);
        registry.resolving(encode).await.unwrap();
        let mut builder = BatchBuilder::new(BatchTemplate::new(0));
        let record = NewRecord { timestamp_ms: 0, key: None, value: Some(&value), headers: &[] };
        builder.append(&record).unwrap();
        let bytes = builder.finish(&mut Compressor::default()).unwrap();
        let batch = StoredBatch::parse(&bytes, 0).unwrap();
        let rules =
            SchemaValidation { key: None, value: Some(SubjectRule::Topic), checks_payload: true };
        let validator = Validator::new(registry, Duration::ZERO);
        let mut decompressor = Decompressor::default();

        // The first validation fills the cache, so the second has nothing else to wait for.
        let records = batch.records(&mut decompressor, usize::MAX).unwrap();
        assert!(validator.validate("t", rules, records).await.unwrap().is_empty());
        let records = batch.records(&mut decompressor, usize::MAX).unwrap();
        let mut validation = validator.validate("t", rules, records);
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(validation.as_mut().poll(&mut context).is_pending());
        assert!(validation.await.unwrap().is_empty());
    }
}
