//! `FileStreamSink`, which appends each value as a line to a file or to standard output.
//!
//! Unlike in Kafka, a write error fails the task, and the file is fsynced before a commit. After
//! an incomplete line, such as that of a full disk or a crash, a task starts a new line.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::Arc;

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance};
use connect_api::data::Value;
use connect_api::sink::{Offsets, SinkConnector, SinkContext, SinkRecord, SinkTask};
use connect_api::{
    ConfigMap, Connector, Error, FileAccess, Parts, Result, TopicPartition, async_trait,
};
use tokio::task::spawn_blocking;

pub(super) struct FileSink;

struct FileSinkTask {
    name: String,
    file: Arc<File>,
    /// False for a pipe or a terminal, whose reader can block a write indefinitely.
    is_regular: bool,
    needs_sync: bool,
    /// The size of the file before the first write, if its last line had no terminator.
    unterminated_at: Option<u64>,
    buffer: Vec<u8>,
}

pub(super) fn config_def() -> ConfigDef {
    let documentation = "The file to append to; standard output if unset.";
    ConfigDef::new([
        ConfigKey::new("file", ConfigType::String, documentation).importance(Importance::High)
    ])
}

impl Connector for FileSink {
    fn task_class(&self) -> &str {
        "org.apache.kafka.connect.file.FileStreamSinkTask"
    }
}

#[async_trait]
impl SinkConnector for FileSink {
    async fn start_task(
        &self,
        config: &ConfigMap,
        context: Arc<dyn SinkContext>,
    ) -> Result<Box<dyn SinkTask>> {
        let config = config_def().parse(config)?;
        let path = config.optional_string("file").filter(|path| !path.is_empty());
        let name = path.unwrap_or("stdout").to_owned();
        let file = open(context.file_access(), path).await.map_err(|error| {
            let message = format!("Couldn't find or create file '{name}' for FileStreamSinkTask");
            Error::failed(format!("{message}: {error}"))
        })?;
        let is_regular = file.metadata().is_ok_and(|metadata| metadata.is_file());
        let unterminated_at = path.filter(|_| is_regular).and_then(unterminated_size);
        let file = Arc::new(file);
        Ok(Box::new(FileSinkTask {
            name,
            file,
            is_regular,
            needs_sync: false,
            unterminated_at,
            buffer: Vec::new(),
        }))
    }

    async fn alter_offsets(
        &self,
        _config: &ConfigMap,
        _offsets: &std::collections::BTreeMap<TopicPartition, Option<i64>>,
    ) -> Result<bool> {
        Ok(true)
    }
}

#[async_trait]
impl SinkTask for FileSinkTask {
    async fn put(&mut self, records: &[SinkRecord]) -> Result<()> {
        if records.is_empty() {
            self.buffer = Vec::new();
            return Ok(());
        }
        self.write(records).await.map_err(|error| self.failure(&error))
    }

    async fn pre_commit(&mut self, current: Offsets) -> Result<Offsets> {
        self.sync().await.map_err(|error| self.failure(&error))?;
        Ok(current)
    }

    fn inspects(&self) -> Parts {
        Parts::VALUE
    }
}

impl FileSinkTask {
    /// Appends with one write, so that the lines of several tasks do not mix.
    async fn write(&mut self, records: &[SinkRecord]) -> io::Result<()> {
        self.buffer.clear();
        // If the file has grown, another task has ended the line.
        if let Some(size) = self.unterminated_at.take()
            && self.file.metadata()?.len() == size
        {
            self.buffer.push(b'\n');
        }
        for sink_record in records {
            match &sink_record.record.value.value {
                Value::String(text) => self.buffer.extend_from_slice(text.as_bytes()),
                value => write!(self.buffer, "{value}")?,
            }
            self.buffer.push(b'\n');
        }
        if self.is_regular {
            self.needs_sync = true;
            return self.file.write_all(&self.buffer);
        }
        let (mut file, buffer) = (Arc::clone(&self.file), std::mem::take(&mut self.buffer));
        spawn_blocking(move || file.write_all(&buffer)).await?
    }

    async fn sync(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.needs_sync) {
            let file = Arc::clone(&self.file);
            spawn_blocking(move || file.sync_data()).await??;
        }
        Ok(())
    }

    fn failure(&self, error: &io::Error) -> Error {
        Error::failed(format!("write file '{}': {error}", self.name))
    }
}

async fn open(access: FileAccess, path: Option<&str>) -> io::Result<File> {
    let Some(path) = path else {
        return Ok(io::stdout().as_fd().try_clone_to_owned()?.into());
    };
    let path = PathBuf::from(path);
    spawn_blocking(move || access.open(&path, File::options().create(true).append(true))).await?
}

/// The size of a readable file whose last line has no terminator.
fn unterminated_size(path: &str) -> Option<u64> {
    let (file, mut last) = (File::open(path).ok()?, [0]);
    let size = file.metadata().ok()?.len();
    file.read_exact_at(&mut last, size.checked_sub(1)?).ok()?;
    (last != *b"\n").then_some(size)
}
