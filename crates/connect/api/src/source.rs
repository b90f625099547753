//! Source connectors, which copy data into Kafka.

use std::sync::Arc;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::data::{Text, Value};
use crate::{ConfigMap, Connector, FileAccess, Record, Result};

/// The key of a connector's stored commands: a JSON array of objects with ascending numbers as
/// `id`.
pub const SIGNALS_KEY: &str = "klamm.signals";
/// The entry of an offset with the id of the last executed command. The worker removes the executed
/// commands before it modifies offsets, so each command runs once.
pub const LAST_SIGNAL_ENTRY: &str = "klamm_last_signal";
/// The header of an update whose row a copy may lack, because its table still awaits a snapshot.
/// Every sink receives this header.
pub const UNREAD_ROW_HEADER: &str = "__klamm.unread";
/// The header of a truncate event whose source has a router, so that other tables may share its
/// topic. Every sink receives this header.
pub const ROUTED_HEADER: &str = "__klamm.routed";
/// The header of a row that has no placeholder, although one of its texts equals the placeholder.
/// Every sink receives this header.
pub const COMPLETE_ROW_HEADER: &str = "__klamm.complete";

/// A connector whose tasks produce records.
#[async_trait]
pub trait SourceConnector: Connector {
    /// Starts a task with one of the [`Connector::task_configs`].
    async fn start_task(
        &self,
        config: &ConfigMap,
        context: Arc<dyn SourceContext>,
    ) -> Result<Box<dyn SourceTask>>;

    /// Whether a task resumes exactly after its last offset, as KIP-618 requires.
    fn supports_exactly_once(&self, _config: &ConfigMap) -> bool {
        false
    }

    /// Whether tasks set [`SourceRecord::ends_transaction`].
    fn defines_transactions(&self, _config: &ConfigMap) -> bool {
        false
    }

    /// Checks offsets that an operator is about to store, by partition; `None` resets one. Returns
    /// whether the connector implements this method (KIP-875).
    async fn alter_offsets(
        &self,
        _config: &ConfigMap,
        _offsets: &[(OffsetMap, Option<OffsetMap>)],
    ) -> Result<bool> {
        Ok(false)
    }

    /// The resources that would stay in the source system if the connector were deleted.
    async fn resources(&self, _config: &ConfigMap) -> Result<Vec<Resource>> {
        Ok(Vec::new())
    }

    /// Removes one of the [`Self::resources`]. Called only after the tasks have stopped.
    async fn drop_resource(&self, _config: &ConfigMap, _resource: &Resource) -> Result<()> {
        Ok(())
    }
}

/// An object that a connector needs in the source system, such as a replication slot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resource {
    /// Equal for all connectors that use this object, and only for them.
    pub id: String,
    /// The term for the object in the source system, in lower case.
    pub kind: String,
    /// The object's name in the source system.
    pub name: String,
    /// The statement with which an operator can remove the object.
    pub statement: String,
    /// The ids of other objects whose users may need this one too.
    pub related: Vec<String>,
}

/// Reads a part of a source. After the worker has dropped the future of a call, it calls only
/// [`Self::commit`] and [`Self::stop`].
#[async_trait]
pub trait SourceTask: Send {
    /// Returns the next records as soon as there are any, or none after about a second.
    async fn poll(&mut self) -> Result<Vec<SourceRecord>>;

    /// Called between polls after these offsets, and all records before them, are stored in Kafka.
    async fn commit(&mut self, _offsets: &[SourceOffset]) -> Result<()> {
        Ok(())
    }

    /// Whether a restart continues after this offset. Within a snapshot that would start again it
    /// does not, and the worker limits the automatic restarts.
    fn is_resumable(&self, _offset: &SourceOffset) -> bool {
        true
    }

    /// Releases what dropping the task does not.
    async fn stop(&mut self) {}
}

/// The worker's services for a [`SourceTask`].
#[async_trait]
pub trait SourceContext: Send + Sync {
    /// The last committed offset of a source partition. The commits of other running tasks may
    /// appear a second late.
    async fn offset(&self, partition: &OffsetMap) -> Result<Option<OffsetMap>>;

    /// The class or alias of the converter that writes the values of the task's records.
    fn value_converter(&self) -> String {
        String::new()
    }

    /// The worker's rules for a file that the connector's configuration names.
    fn file_access(&self) -> FileAccess {
        FileAccess::default()
    }
}

/// A record and its position in the source.
#[derive(Debug, Clone, PartialEq)]
pub struct SourceRecord {
    /// The record, or `None` to advance the offset without producing anything.
    pub record: Option<Record>,
    /// The offset at which the task resumes after this record.
    pub offset: Option<SourceOffset>,
    /// Ends the transaction after this record, with `transaction.boundary=connector`.
    pub ends_transaction: Option<TransactionEnd>,
}

/// A position in a partition of the source.
#[derive(Debug, Clone, PartialEq)]
pub struct SourceOffset {
    /// Identifies the partition, such as a file or a database.
    pub partition: OffsetMap,
    /// The position in it.
    pub offset: OffsetMap,
}

/// The outcome of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransactionEnd {
    /// Its records and offsets become visible.
    Commit,
    /// Its records are discarded. Its offsets are committed, so the task does not repeat them.
    Abort,
}

/// Named primitive values, stored as a JSON object in this order. Integers are read back as
/// [`Value::Int64`]. Cloning is cheap.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct OffsetMap(Arc<[(Text, Value)]>);

impl SourceRecord {
    /// A record after which the task resumes at `offset` of `partition`.
    pub const fn new(record: Record, partition: OffsetMap, offset: OffsetMap) -> Self {
        let offset = Some(SourceOffset { partition, offset });
        Self { record: Some(record), offset, ends_transaction: None }
    }
}

impl OffsetMap {
    /// A map with constant names.
    pub fn new<const N: usize>(entries: [(&'static str, Value); N]) -> Self {
        Self(entries.map(|(name, value)| (Text::from_static(name), value)).into())
    }

    /// The value of `name`.
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.iter().find(|entry| entry.0 == name).map(|entry| &entry.1)
    }

    /// All names and values.
    pub fn entries(&self) -> &[(Text, Value)] {
        &self.0
    }
}

impl FromIterator<(Text, Value)> for OffsetMap {
    fn from_iter<I: IntoIterator<Item = (Text, Value)>>(entries: I) -> Self {
        Self(entries.into_iter().collect())
    }
}
