//! The connector's configuration, with the combinations of keys checked.

mod bucket;
mod keys;
mod values;

use std::time::Duration;

use connect_api::ConfigMap;
use connect_api::config::{KeyError, ParsedConfig, parse_time_zone};
use connect_plugins::JsonConverter;
use flate2::Compression;
use jiff::tz::TimeZone;
use object_store::path::Path;

use crate::objects::{
    BodyConfig, Buffer, Encoder, Encoding, Naming, Output, Partitioner, PathFormat, RecordPart,
    Rotation, TimeSource, Tombstones,
};
use crate::store::BucketConfig;
use values::{class, invalid, missing, positive, text};

pub(crate) use keys::{config_def, is_known, is_unsupported};

const HOUR_MS: i64 = 3_600_000;

pub(crate) struct SinkConfig {
    pub(crate) bucket: BucketConfig,
    /// An empty buffer with the configured format, names and rotation.
    pub(crate) buffer: Buffer,
    pub(crate) retry_backoff: Duration,
}

impl SinkConfig {
    pub(crate) fn parse(config: &ConfigMap) -> Result<Self, KeyError> {
        let parsed = &config_def().parse(config)?;
        let time_zone = parse_time_zone("timezone", text(parsed, "timezone").unwrap_or("UTC"))?;
        let naming = naming(parsed, &time_zone)?;
        let interval_ms = positive(parsed, "rotate.interval.ms");
        let is_time_based = matches!(naming.partitioner, Partitioner::Time(_));
        let time_source = match parsed.string("timestamp.extractor") {
            _ if !is_time_based && interval_ms.is_none() => TimeSource::Wallclock,
            "Record" => TimeSource::Record,
            "RecordField" => TimeSource::Field(parsed.string("timestamp.field").to_owned()),
            _ => TimeSource::Wallclock,
        };
        let clock_period_ms = match (&naming.partitioner, &time_source) {
            (Partitioner::Time(format), TimeSource::Wallclock) => Some(format.period_ms),
            _ => None,
        };
        let rotation = Rotation {
            records_max: parsed.integer("flush.size"),
            interval_ms,
            is_per_directory: is_time_based
                && interval_ms.is_some()
                && parsed.boolean("rotate.file.on.partition.change"),
            schedule_ms: positive(parsed, "rotate.schedule.interval.ms"),
            clock_period_ms,
            memory_bytes_max: parsed.integer("klamm.buffer.bytes") as usize,
            time_source,
            time_zone,
        };
        Ok(Self {
            bucket: bucket::parse(parsed)?,
            buffer: Buffer::new(encoder(config, parsed)?, naming, rotation),
            retry_backoff: Duration::from_millis(parsed.integer("retry.backoff.ms").unsigned_abs()),
        })
    }
}

fn naming(parsed: &ParsedConfig, time_zone: &TimeZone) -> Result<Naming, KeyError> {
    let directory = |key| {
        let path = Path::parse(parsed.string(key));
        path.map(String::from).map_err(|error| invalid(parsed, key, &error.to_string()))
    };
    let delimiter = |key| match parsed.string(key) {
        // Without a delimiter, objects of different partitions could have the same name.
        text if text.bytes().all(|byte| byte.is_ascii_digit()) || !is_infix(text) => {
            Err(invalid(parsed, key, "not usable as a delimiter"))
        }
        text => Ok(text.to_owned()),
    };
    Ok(Naming {
        prefix: directory("topics.dir")?,
        tombstone_directory: directory("tombstone.encoded.partition")?,
        directory_delimiter: delimiter("directory.delim")?,
        file_delimiter: delimiter("file.delim")?,
        offset_width: parsed.integer("filename.offset.zero.pad.width") as usize,
        partitioner: partitioner(parsed, time_zone)?,
    })
}

fn partitioner(parsed: &ParsedConfig, time_zone: &TimeZone) -> Result<Partitioner, KeyError> {
    let delimiter = parsed.string("directory.delim").replace('\'', "''");
    let daily = format!("'year='YYYY'{delimiter}month='MM'{delimiter}day='dd");
    let (pattern, period_ms) = match class(parsed, "partitioner.class") {
        Some(name @ "FieldPartitioner") => {
            return match parsed.list("partition.field.name") {
                [] => Err(missing("partition.field.name", name)),
                fields => Ok(Partitioner::Fields(fields.to_vec())),
            };
        }
        Some(name @ "TimeBasedPartitioner") => {
            let [format, duration] = ["path.format", "partition.duration.ms"];
            let pattern = parsed.optional_string(format).ok_or_else(|| missing(format, name))?;
            (pattern.to_owned(), positive(parsed, duration).ok_or_else(|| missing(duration, name))?)
        }
        Some("DailyPartitioner") => (daily, 24 * HOUR_MS),
        Some("HourlyPartitioner") => (format!("{daily}'{delimiter}hour='HH"), HOUR_MS),
        _ => return Ok(Partitioner::Default),
    };
    let format = PathFormat::new(&pattern, parsed.string("locale"), period_ms, time_zone.clone());
    format.map(Partitioner::Time).map_err(|reason| invalid(parsed, "path.format", &reason))
}

fn encoder(config: &ConfigMap, parsed: &ParsedConfig) -> Result<Encoder, KeyError> {
    let level = u32::try_from(parsed.integer("s3.compression.level")).map(Compression::new);
    let gzip = (parsed.string("s3.compression.type") == "gzip").then(|| level.unwrap_or_default());
    let extension = parsed.string("format.bytearray.extension");
    if !is_infix(extension) {
        return Err(invalid(parsed, "format.bytearray.extension", "not valid in an object's name"));
    }
    let output = |part, infix: &str, key| {
        let (encoding, extension) = match class(parsed, key) {
            Some("JsonFormat") => (Encoding::Json, ".json"),
            Some("ByteArrayFormat") if part != RecordPart::Headers => (Encoding::Bytes, extension),
            _ => return Err(invalid(parsed, key, "use JsonFormat, or ByteArrayFormat for keys")),
        };
        let suffix = [infix, extension, gzip.map_or("", |_| ".gz")].concat();
        Ok(Output { part, encoding, suffix, encoded: Vec::new() })
    };
    let mut outputs = vec![output(RecordPart::Value, "", "format.class")?];
    if parsed.boolean("store.kafka.keys") {
        outputs.push(output(RecordPart::Key, ".keys", "keys.format.class")?);
    }
    if parsed.boolean("store.kafka.headers") {
        outputs.push(output(RecordPart::Headers, ".headers", "headers.format.class")?);
    }
    let tombstones = match parsed.string("behavior.on.null.values") {
        "write" if parsed.boolean("store.kafka.keys") => Tombstones::Write,
        "write" => return Err(missing("store.kafka.keys", "behavior.on.null.values=write")),
        "ignore" => Tombstones::Ignore,
        _ => Tombstones::Fail,
    };
    let json = [
        ("schemas.enable", "false"),
        ("replace.null.with.default", "false"),
        ("decimal.format", parsed.string("json.decimal.format")),
    ];
    Ok(Encoder {
        outputs,
        tombstones,
        json: JsonConverter::new(&ConfigMap::from_iter(json)).expect("the values were validated"),
        // Not the parsed value, which is trimmed.
        separator: config.get("format.bytearray.separator").unwrap_or("\n").to_owned(),
        body: BodyConfig { gzip, part_bytes: parsed.integer("s3.part.size") as usize },
    })
}

/// Whether `text` may be inside an object's name.
fn is_infix(text: &str) -> bool {
    Path::parse(format!("a{text}a")).is_ok()
}
