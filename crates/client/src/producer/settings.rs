//! The properties of Kafka's producer. `cluster` reads the connection's properties.

use std::time::Duration;

use protocol::ErrorCode;
use protocol::compression::{Codec, Compression};
use protocol::records::BatchHeader;
use protocol::wire::varint_size;
use tokio::sync::Semaphore;

use super::batches::{Mode, Rules};
use super::partitioner::{KeyHash, Strategy};
use crate::backoff::RetryBackoff;
use crate::properties::{Properties, PropertyError, invalid};
use crate::{Cluster, Error, Record};

/// The default of `buffer.memory`, in bytes.
pub const DEFAULT_BUFFER_MEMORY: usize = 32 << 20;
/// The default of `max.request.size`, in bytes.
pub const DEFAULT_MAX_REQUEST_SIZE: usize = 1 << 20;

/// Kafka's default of `max.block.ms`.
const BLOCK_MAX: Duration = Duration::from_secs(60);

/// Metadata is not refreshed more often than this.
const METADATA_AGE_MIN: Duration = Duration::from_millis(100);

const IN_FLIGHT_MAX: &str = "max.in.flight.requests.per.connection";

const TRANSACTIONAL_ID: &str = "transactional.id";

const PARTITIONER: &str = "partitioner";

const ADAPTIVE: &str = "partitioner.adaptive.partitioning.enable";

/// The acknowledgement of all in-sync replicas.
const ALL: i16 = -1;

/// Properties of Kafka's producer that have no effect here.
const WITHOUT_MEANING: [&str; 3] =
    ["client.rack", "metadata.max.idle.ms", "partitioner.availability.timeout.ms"];

/// The properties of a producer.
#[derive(Debug, Clone)]
pub(super) struct Settings {
    pub(super) rules: Rules,
    pub(super) acks: i16,
    pub(super) strategy: Strategy,
    /// Whether records without a key prefer partitions with short queues.
    pub(super) is_adaptive: bool,
    pub(super) buffer_bytes: usize,
    pub(super) block_max: Duration,
    pub(super) request_timeout: Duration,
    pub(super) metadata_age_max: Duration,
    pub(super) transactional_id: Option<String>,
    pub(super) transaction_timeout_ms: i32,
}

impl Settings {
    /// Reads the properties; those that are not given have Kafka's defaults.
    pub(super) fn read(properties: &Properties, cluster: &Cluster) -> Result<Self, PropertyError> {
        for name in WITHOUT_MEANING {
            properties.get(name);
        }
        let acks = acks(properties)?;
        let batch_bytes = properties.number("batch.size")?.unwrap_or(16_384);
        let linger = properties.milliseconds_or("linger.ms", 5)?;
        let request_timeout = properties.milliseconds("request.timeout.ms")?;
        let request_timeout = request_timeout.unwrap_or(cluster.request_timeout());
        let metadata_age_max = properties.milliseconds("metadata.max.age.ms")?;
        let metadata_age_max = metadata_age_max.unwrap_or(cluster.metadata_max_age());
        let transactional_id = properties.get(TRANSACTIONAL_ID);
        let retry_count = properties.number("retries")?.unwrap_or(i32::MAX as u32);
        let in_flight_max = properties.number(IN_FLIGHT_MAX)?.unwrap_or(5).max(1);
        let buffer_bytes = properties.number("buffer.memory")?.unwrap_or(DEFAULT_BUFFER_MEMORY);
        let is_idempotent = is_idempotent(properties, acks, retry_count, in_flight_max)?;
        Ok(Self {
            rules: Rules {
                batch_bytes,
                request_bytes_max: properties
                    .number("max.request.size")?
                    .unwrap_or(DEFAULT_MAX_REQUEST_SIZE),
                compression: compression(properties)?,
                linger,
                delivery_timeout: delivery_timeout(properties, linger + request_timeout)?,
                retry_count,
                backoff: RetryBackoff::read(properties, cluster)?,
                in_flight_max,
                mode: mode(transactional_id, is_idempotent)?,
            },
            acks,
            strategy: strategy(properties, batch_bytes)?,
            is_adaptive: properties.boolean(ADAPTIVE)?.unwrap_or(true),
            buffer_bytes: buffer_bytes.min(Semaphore::MAX_PERMITS),
            block_max: block_max(properties)?,
            request_timeout,
            metadata_age_max: metadata_age_max.max(METADATA_AGE_MIN),
            transactional_id: transactional_id.map(str::to_owned),
            transaction_timeout_ms: properties.number("transaction.timeout.ms")?.unwrap_or(60_000),
        })
    }
}

/// The longest time that a record waits for metadata and for room in the buffer (`max.block.ms`).
///
/// # Errors
/// When the property has a value that it does not take.
pub fn block_max(properties: &Properties) -> Result<Duration, PropertyError> {
    let given = properties.milliseconds("max.block.ms")?;
    Ok(given.unwrap_or(BLOCK_MAX))
}

/// As in Kafka, one that is not given is long enough for an attempt, and one that is must be.
fn delivery_timeout(properties: &Properties, least: Duration) -> Result<Duration, PropertyError> {
    let name = "delivery.timeout.ms";
    match properties.milliseconds(name)? {
        None => Ok(Duration::from_secs(120).max(least)),
        Some(given) if given < least => Err(invalid(
            name,
            &given.as_millis().to_string(),
            "delivery.timeout.ms should be equal to or larger than linger.ms + request.timeout.ms",
        )),
        Some(given) => Ok(given),
    }
}

fn mode(transactional_id: Option<&str>, is_idempotent: bool) -> Result<Mode, PropertyError> {
    match (transactional_id, is_idempotent) {
        (None, false) => Ok(Mode::Plain),
        (None, true) => Ok(Mode::Idempotent),
        (Some(""), _) => Err(invalid(TRANSACTIONAL_ID, "", "String must be non-empty")),
        (Some(_), true) => Ok(Mode::Transactional),
        (Some(id), false) => {
            let reason = "Cannot set a transactional.id without also enabling idempotence.";
            Err(invalid(TRANSACTIONAL_ID, id, reason))
        }
    }
}

/// As in Kafka: idempotence is on unless it is switched off, or the acks or retries rule it out.
fn is_idempotent(
    properties: &Properties,
    acks: i16,
    retry_count: u32,
    in_flight_max: usize,
) -> Result<bool, PropertyError> {
    let name = "enable.idempotence";
    let given = properties.boolean(name)?;
    if given == Some(false) {
        return Ok(false);
    }
    if in_flight_max > 5 {
        let reason = "To use the idempotent producer, it must be set to at most 5";
        return Err(invalid(IN_FLIGHT_MAX, &in_flight_max.to_string(), reason));
    }
    let reason = if retry_count == 0 {
        "Must set retries to non-zero when using the idempotent producer."
    } else if acks != ALL {
        "Must set acks to all in order to use the idempotent producer. Otherwise we cannot \
         guarantee idempotence."
    } else {
        return Ok(true);
    };
    match given {
        Some(_) => Err(invalid(name, "true", reason)),
        None => Ok(false),
    }
}

/// Rejects a record of so many bytes that no request or no buffer may hold, counted as Kafka's
/// producer does.
pub(super) fn check_size(
    record_bytes: usize,
    request_bytes_max: usize,
    buffer_bytes: usize,
) -> Result<(), Error> {
    let size = BatchHeader::SIZE + record_bytes;
    let limit = if size > request_bytes_max {
        format!("{request_bytes_max}, which is the value of the max.request.size configuration.")
    } else if size > buffer_bytes {
        "the total memory buffer you have configured with the buffer.memory configuration.".into()
    } else {
        return Ok(());
    };
    let message =
        format!("The message is {size} bytes when serialized which is larger than {limit}");
    Err(Error::broker(ErrorCode::MESSAGE_TOO_LARGE, Some(&message)))
}

/// The largest size that a record may have in a batch, uncompressed.
pub(super) fn record_bytes(record: &Record) -> usize {
    // Of a record whose numbers are the longest that there are.
    const NUMBERS_BYTES: usize = 21;
    let text = |bytes: usize| varint_size(bytes as i32) + bytes;
    let nullable = |bytes: Option<usize>| bytes.map_or(1, text);
    let headers = record.headers.iter().map(|header| {
        let value = header.value.as_ref().map(|value| value.len());
        text(header.key.len()) + nullable(value)
    });
    let headers = varint_size(record.headers.len() as i32) + headers.sum::<usize>();
    let key = record.key.as_ref().map(|key| key.len());
    let value = record.value.as_ref().map(|value| value.len());
    NUMBERS_BYTES + nullable(key) + nullable(value) + headers
}

fn acks(properties: &Properties) -> Result<i16, PropertyError> {
    let name = "acks";
    match properties.get(name) {
        None | Some("-1" | "all") => Ok(ALL),
        Some("0") => Ok(0),
        Some("1") => Ok(1),
        Some(value) => Err(invalid(name, value, "String must be one of: all, -1, 0, 1")),
    }
}

fn compression(properties: &Properties) -> Result<Compression, PropertyError> {
    let name = "compression.type";
    let value = properties.get(name).unwrap_or("none");
    let reason = "it is one of none, gzip, snappy, lz4, zstd";
    let codec = Codec::from_name(value).ok_or_else(|| invalid(name, value, reason))?;
    let name = match codec {
        Codec::None | Codec::Snappy => return Ok(Compression::with_default_level(codec)),
        Codec::Gzip => "compression.gzip.level",
        Codec::Lz4 => "compression.lz4.level",
        Codec::Zstd => "compression.zstd.level",
    };
    let Some(level) = properties.number::<i32>(name)? else {
        return Ok(Compression::with_default_level(codec));
    };
    let compression = Compression::with_level(codec, level);
    compression.map_err(|error| invalid(name, &level.to_string(), error.to_string()))
}

fn strategy(properties: &Properties, batch_bytes: usize) -> Result<Strategy, PropertyError> {
    let name = "partitioner.class";
    let is_keyless = properties.boolean("partitioner.ignore.keys")? == Some(true);
    let partitioner = properties.get(PARTITIONER);
    let class = properties.get(name).filter(|class| !class.is_empty());
    if let Some(partitioner) = partitioner.filter(|_| class.is_some() || is_keyless) {
        let reason = "it cannot be combined with partitioner.class or partitioner.ignore.keys";
        return Err(invalid(PARTITIONER, partitioner, reason));
    }
    match class {
        None if is_keyless => Ok(Strategy::Keyless { batch_bytes }),
        None => librdkafka_strategy(partitioner.unwrap_or("murmur2_random"), batch_bytes),
        Some(class) if class.ends_with("RoundRobinPartitioner") => Ok(Strategy::RoundRobin),
        Some(class) => Err(PropertyError::Unsupported {
            name,
            reason: format!("a class of Java cannot be loaded here: {class}"),
        }),
    }
}

fn librdkafka_strategy(name: &str, batch_bytes: usize) -> Result<Strategy, PropertyError> {
    let keyed = name.strip_suffix("_random");
    let hash = match keyed.unwrap_or(name) {
        "consistent" => KeyHash::Crc32,
        "murmur2" => KeyHash::Murmur2,
        "fnv1a" => KeyHash::Fnv1a,
        _ if name == "random" => return Ok(Strategy::Keyless { batch_bytes }),
        _ => {
            let reason = "it is one of consistent, murmur2 and fnv1a, each also with _random, or \
                          random";
            return Err(invalid(PARTITIONER, name, reason));
        }
    };
    Ok(keyed.map_or(Strategy::Consistent(hash), |_| Strategy::Keyed { hash, batch_bytes }))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::producer::partitioner::Partitioner;

    /// The partitions, of four, that librdkafka chooses; `*` for any.
    #[test]
    fn a_key_has_the_partition_that_librdkafka_gives_it() {
        let keys = ["", "a", "abc", "21", "foobar", "order-7", "customer-12"].map(str::as_bytes);
        for (name, expected) in [
            ("consistent", "00320120"),
            ("consistent_random", "**320120"),
            ("murmur2", "11030212"),
            ("murmur2_random", "*1030212"),
            ("fnv1a", "33030031"),
            ("fnv1a_random", "*3030031"),
            ("random", "********"),
        ] {
            let strategy = strategy(&Properties::from_iter([(PARTITIONER, name)]), 0).unwrap();
            let mut partitioner = Partitioner::new(strategy, false, 0);
            let chosen = [None].into_iter().chain(keys.map(Some)).map(|key| {
                let choices = (0..20).map(|_| partitioner.choose(key, 1, 4, |_| Some(0)));
                match Vec::from_iter(BTreeSet::from_iter(choices))[..] {
                    [partition] => partition.to_string(),
                    _ => "*".to_owned(),
                }
            });
            assert_eq!(chosen.collect::<String>(), expected, "{name}");
        }
        assert!(strategy(&Properties::from_iter([(PARTITIONER, "crc")]), 0).is_err());
    }

    #[test]
    fn a_record_is_as_large_as_kafkas_producer_says() {
        let record = record_bytes(&Record::new("small", vec![b'x'; 100]));
        assert_eq!(check_size(record, 186, 186), Ok(()));
        let refused = check_size(record, 100, 186).unwrap_err();
        let words = "The message is 186 bytes when serialized which is larger than 100, which is \
                     the value of the max.request.size configuration.";
        assert_eq!(refused.message(), words);
        let refused = check_size(record, 186, 100).unwrap_err();
        let words = "The message is 186 bytes when serialized which is larger than the total \
                     memory buffer you have configured with the buffer.memory configuration.";
        assert_eq!(refused.message(), words);
        let sizes = [0, 63, 64, 8191, 8192].map(varint_size);
        assert_eq!(sizes, [1, 1, 2, 2, 3]);
    }

    #[tokio::test]
    async fn idempotence_is_on_unless_something_rules_it_out() {
        let cluster = crate::mock_node::MockCluster::new().builder("node:9092").build().unwrap();
        let read = |pairs: &[(&str, &str)]| {
            let mut properties = Properties::new();
            properties.extend(pairs.iter().copied());
            Settings::read(&properties, &cluster).map(|settings| settings.rules.mode)
        };
        let check = |pairs: &[(&str, &str)], expected| {
            assert_eq!(read(pairs).ok(), expected, "{pairs:?}");
        };
        check(&[], Some(Mode::Idempotent));
        check(&[("transactional.id", "a")], Some(Mode::Transactional));
        check(&[("transactional.id", "a"), ("acks", "1")], None);
        check(&[("transactional.id", "")], None);
        check(&[("acks", "1")], Some(Mode::Plain));
        check(&[("retries", "0")], Some(Mode::Plain));
        check(&[("enable.idempotence", "false")], Some(Mode::Plain));
        check(&[("enable.idempotence", "true"), ("retries", "0")], None);
        check(&[("max.in.flight.requests.per.connection", "6")], None);
        check(&[("delivery.timeout.ms", "30004")], None);
        check(&[("delivery.timeout.ms", "30005")], Some(Mode::Idempotent));
    }
}
