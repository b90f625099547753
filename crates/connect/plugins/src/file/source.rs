//! `FileStreamSource`, which follows a file or standard input.
//!
//! The offset `position` counts bytes. Kafka counts characters and then skips as many bytes, so it
//! repeats some text after a restart unless the file is ASCII. The offset also identifies the file,
//! by a checksum of its first bytes.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, ConfigValue, Importance};
use connect_api::data::{Schema, SchemaAndValue, Type, Value};
use connect_api::drops;
use connect_api::source::{OffsetMap, SourceConnector, SourceContext, SourceRecord, SourceTask};
use connect_api::{ConfigMap, Connector, Error, FileAccess, Record, Result, async_trait};
use protocol::Backoff;
use tokio::time::{sleep, timeout};

use super::followed::FollowedFile;
use super::input::Input;
use super::lines::Lines;

const CHECKSUM: &str = "klamm_checksum";

/// Bounds the memory for a file without line terminators.
const LINE_BYTES_MAX: usize = 128 << 20;

/// Bounds the memory for a batch of long lines.
const CHUNKS_MAX: usize = 64;

/// The backoff at the end of the file.
const BACKOFF: Backoff = Backoff::from_millis(10, 500);

pub(super) struct FileSource;

struct FileSourceTask {
    connector: String,
    access: FileAccess,
    /// Empty for standard input.
    path: String,
    /// `None` until the file exists.
    input: Option<Input>,
    lines: Lines,
    partition: OffsetMap,
    /// The bytes before the next line; `None` for standard input.
    position: Option<i64>,
    /// That of a regular file at this position, if it is known.
    checksum: Option<i64>,
    topic: Arc<str>,
    schema: Schema,
    batch_size: usize,
    /// Consecutive reads at the end of the file.
    empty_read_count: u32,
}

pub(super) fn config_def() -> ConfigDef {
    let not_empty = |value: &ConfigValue| match value {
        ConfigValue::String(text) if text.is_empty() => Err("String must be non-empty".into()),
        _ => Ok(()),
    };
    ConfigDef::new([
        ConfigKey::new("file", ConfigType::String, "The file to read; standard input if unset.")
            .importance(Importance::High),
        ConfigKey::new("topic", ConfigType::String, "The topic for the lines.")
            .required()
            .validator(not_empty),
        ConfigKey::new("batch.size", ConfigType::Int, "The most lines in one poll.")
            .default("2000")
            .importance(Importance::Low),
    ])
}

#[async_trait]
impl Connector for FileSource {
    fn task_class(&self) -> &str {
        "org.apache.kafka.connect.file.FileStreamSourceTask"
    }

    async fn task_configs(&self, config: &ConfigMap, _tasks_max: usize) -> Result<Vec<ConfigMap>> {
        Ok(vec![config.clone()])
    }
}

#[async_trait]
impl SourceConnector for FileSource {
    async fn start_task(
        &self,
        config: &ConfigMap,
        context: Arc<dyn SourceContext>,
    ) -> Result<Box<dyn SourceTask>> {
        let parsed = config_def().parse(config)?;
        let path = parsed.optional_string("file");
        let partition = OffsetMap::new([("filename", path.into())]);
        let mut checksum = None;
        let (input, position) = if has_file(config) {
            let offset = context.offset(&partition).await?.unwrap_or_default();
            checksum = offset.get(CHECKSUM).and_then(Value::as_i64);
            match offset.get("position") {
                None | Some(Value::Null) => (None, Some(0)),
                Some(Value::Int64(position @ 0..)) => (None, Some(*position)),
                Some(_) => return Err(Error::failed("Offset position is the incorrect type")),
            }
        } else {
            (Some(Input::Stdin), None)
        };
        Ok(Box::new(FileSourceTask {
            connector: config.get("name").unwrap_or_default().to_owned(),
            access: context.file_access(),
            path: path.unwrap_or_default().to_owned(),
            input,
            lines: Lines::default(),
            partition,
            position,
            checksum,
            topic: parsed.string("topic").into(),
            schema: Schema::required(Type::String),
            batch_size: parsed.integer("batch.size").max(1) as usize,
            empty_read_count: 0,
        }))
    }

    fn supports_exactly_once(&self, config: &ConfigMap) -> bool {
        has_file(config)
    }

    async fn alter_offsets(
        &self,
        config: &ConfigMap,
        offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<bool> {
        if !has_file(config) {
            return Err(Error::failed(
                "Offsets cannot be modified if the 'file' configuration is unspecified. This is \
                 because stdin is used for input and offsets are not tracked.",
            ));
        }
        let invalid = |reason| format!("The value for the 'position' key in the offset {reason}");
        for (partition, offset) in offsets {
            let Some(offset) = offset else { continue };
            return Err(Error::failed(match offset.get("position") {
                Some(Value::Int64(0..)) if partition.get("filename").is_some() => continue,
                Some(Value::Int64(0..)) => {
                    "Partition objects should contain the key 'filename'".into()
                }
                Some(Value::Int64(_)) => invalid("should be a non-negative value"),
                Some(_) => invalid("is expected to be a Long value"),
                None => "Offset objects should either be null or contain the key 'position'".into(),
            }));
        }
        Ok(true)
    }
}

#[async_trait]
impl SourceTask for FileSourceTask {
    async fn poll(&mut self) -> Result<Vec<SourceRecord>> {
        let mut records = Vec::new();
        for _ in 0..CHUNKS_MAX {
            if !self.lines.has_line() {
                let wait = if records.is_empty() { BACKOFF.max } else { Duration::ZERO };
                match timeout(wait, self.read()).await {
                    Ok(Ok(true)) => self.empty_read_count = 0,
                    Ok(Ok(false)) if records.is_empty() => {
                        self.empty_read_count = self.empty_read_count.saturating_add(1);
                        sleep(BACKOFF.delay(self.empty_read_count)).await;
                        break;
                    }
                    Ok(Ok(false)) | Err(_) => break,
                    Ok(Err(error)) => {
                        return Err(Error::failed(format!("read file '{}': {error}", self.path)));
                    }
                }
            }
            self.take_lines(&mut records);
            if records.len() == self.batch_size {
                break;
            }
        }
        Ok(records)
    }
}

impl FileSourceTask {
    /// Reads one chunk. Returns whether there was any.
    async fn read(&mut self) -> std::io::Result<bool> {
        let position = self.position.unwrap_or(0).unsigned_abs();
        if self.lines.partial_bytes() > LINE_BYTES_MAX {
            let reason = format!("the line at position {position} exceeds {LINE_BYTES_MAX} bytes");
            return Err(std::io::Error::other(reason));
        }
        let input = match &mut self.input {
            Some(input) => input,
            None => match Input::open(&self.access, &self.path, position, self.checksum) {
                Err(error) if error.kind() == ErrorKind::NotFound => {
                    if self.empty_read_count == 0 {
                        // Without the path, which a config provider may have supplied.
                        tracing::warn!("{}: waiting for its file to be created", self.connector);
                    }
                    return Ok(false);
                }
                opened => match opened? {
                    Some(input) => self.input.insert(input),
                    None => return Ok(self.on_replaced()),
                },
            },
        };
        let Some(chunk) = input.read().await? else { return Ok(self.on_replaced()) };
        self.lines.push(&chunk);
        Ok(!chunk.is_empty())
    }

    /// Ends the last line of the old file, or else starts the new file. Returns whether there was
    /// such a line.
    fn on_replaced(&mut self) -> bool {
        if self.lines.partial_bytes() > 0 {
            self.lines.push(b"\n");
            return true;
        }
        tracing::warn!(
            "{}: its file was replaced or truncated after position {}; reading it from the start",
            self.connector,
            self.position.unwrap_or(0)
        );
        drops::count("replaced-file", 1);
        (self.input, self.position, self.checksum) = (None, Some(0), None);
        false
    }

    fn take_lines(&mut self, records: &mut Vec<SourceRecord>) {
        let timestamp = UNIX_EPOCH.elapsed().ok().map(|time| time.as_millis() as i64);
        for (line, size) in self.lines.by_ref().take(self.batch_size - records.len()) {
            let start = self.position.unwrap_or(0).unsigned_abs();
            self.position = self.position.map(|position| position.saturating_add(size as i64));
            if let Some(Input::File(file)) = &self.input
                && (self.checksum.is_none() || !FollowedFile::is_checksum_final(start))
            {
                self.checksum = Some(file.checksum(start + size as u64));
            }
            let schema = match line.as_str() {
                Some(_) => self.schema.clone(),
                None => Schema::required(Type::Bytes),
            };
            let value = SchemaAndValue::new(schema, line);
            let record = Record { timestamp, ..Record::new(Arc::clone(&self.topic), value) };
            let position = ("position", self.position.into());
            let offset = match self.checksum {
                Some(checksum) => OffsetMap::new([position, (CHECKSUM, checksum.into())]),
                None => OffsetMap::new([position]),
            };
            records.push(SourceRecord::new(record, self.partition.clone(), offset));
        }
    }
}

fn has_file(config: &ConfigMap) -> bool {
    config.get("file").is_some_and(|path| !path.trim().is_empty())
}
