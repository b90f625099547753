//! The definition of a store in a topology, and the typed view that processors get of it.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::Arc;

use super::format::Format;
use super::store::Store;
use crate::engine::Entry;
use crate::error::{Error, ErrorKind, Result};
use crate::record::Origin;
use crate::serdes::type_name;

/// The definition of a store whose view is `S`, for example from
/// [`KeyValueStore::builder`](super::KeyValueStore::builder).
///
/// By default a store is on disk, has a changelog, and does not use the record cache.
#[derive(Debug)]
#[must_use]
pub struct StoreBuilder<S> {
    pub(crate) spec: StoreSpec,
    view: PhantomData<fn() -> S>,
}

/// The typed view of a store, such as [`KeyValueStore`](super::KeyValueStore).
pub trait StoreView: Sized + 'static {
    #[doc(hidden)]
    fn new(access: StoreAccess) -> Self;
}

/// A store, and the record on whose behalf a view writes to it.
#[doc(hidden)]
#[derive(Debug, Clone)]
pub struct StoreAccess {
    pub(crate) store: Store,
    /// None if the view is read-only.
    origin: Option<Origin>,
}

/// The definition of a store, without its types.
#[derive(Debug, Clone)]
pub(crate) struct StoreSpec {
    pub(crate) name: Arc<str>,
    pub(crate) persistence: Persistence,
    pub(crate) format: Arc<dyn Format>,
    pub(crate) changelog: Changelog,
    pub(crate) is_cached: bool,
    /// Whether an uncached write is logged with the headers of its record, as in Java's joins.
    pub(crate) logs_headers: bool,
    view: TypeId,
    view_name: String,
}

/// The engine of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Persistence {
    Disk,
    Memory,
    /// As `default.dsl.store` says.
    DslDefault,
}

/// The topic that a store is restored from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Changelog {
    Disabled,
    /// `<application.id>-<store>-changelog`, with additional topic configuration.
    Internal(BTreeMap<String, String>),
    /// An input topic that the store is a copy of. The store does not write to it.
    Source(String),
}

impl<S: StoreView> StoreBuilder<S> {
    pub(crate) fn new(name: &str, format: impl Format + 'static) -> Self {
        let spec = StoreSpec {
            name: name.into(),
            persistence: Persistence::Disk,
            format: Arc::new(format),
            changelog: Changelog::Internal(BTreeMap::new()),
            is_cached: false,
            logs_headers: false,
            view: TypeId::of::<S>(),
            view_name: type_name::<S>(),
        };
        Self { spec, view: PhantomData }
    }

    /// Keeps the store in memory, so that each start restores its whole changelog.
    pub fn in_memory(mut self) -> Self {
        self.spec.persistence = Persistence::Memory;
        self
    }

    /// Uses the record cache: only the last write of a key before a commit is logged.
    pub fn with_caching_enabled(mut self) -> Self {
        self.spec.is_cached = true;
        self
    }

    /// Gives the store no changelog. Its content is lost when its task moves to another instance.
    pub fn with_logging_disabled(mut self) -> Self {
        self.spec.changelog = Changelog::Disabled;
        self
    }

    /// Sets a configuration of the changelog topic, which applies when the topic is created.
    pub fn with_topic_config(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        if let Changelog::Internal(configs) = &mut self.spec.changelog {
            configs.insert(name.into(), value.into());
        }
        self
    }
}

impl<S> Clone for StoreBuilder<S> {
    fn clone(&self) -> Self {
        Self { spec: self.spec.clone(), view: PhantomData }
    }
}

impl StoreSpec {
    /// The topic that the store is restored from.
    pub(crate) fn changelog_topic(&self, application_id: &str) -> Option<String> {
        match &self.changelog {
            Changelog::Disabled => None,
            Changelog::Internal(_) => Some(format!("{application_id}-{}-changelog", self.name)),
            Changelog::Source(topic) => Some(topic.clone()),
        }
    }

    /// Whether the store is in memory, given `default.dsl.store`.
    pub(crate) fn is_in_memory(&self, is_dsl_in_memory: bool) -> bool {
        match self.persistence {
            Persistence::Disk => false,
            Persistence::Memory => true,
            Persistence::DslDefault => is_dsl_in_memory,
        }
    }

    /// Fails unless the store was defined with the view `S`.
    pub(crate) fn check_view<S: StoreView>(&self) -> Result<()> {
        if self.view == TypeId::of::<S>() {
            return Ok(());
        }
        let (name, defined, requested) = (&self.name, &self.view_name, type_name::<S>());
        let message = format!("store {name} is a {defined}, not a {requested}");
        Err(Error::new(ErrorKind::Topology, message))
    }
}

impl StoreAccess {
    /// A view of the store, which is read-only without an origin.
    pub(crate) fn view<S: StoreView>(store: &Store, origin: Option<Origin>) -> Result<S> {
        store.spec().check_view::<S>()?;
        Ok(S::new(Self { store: store.clone(), origin }))
    }

    pub(crate) fn name(&self) -> &Arc<str> {
        &self.store.spec().name
    }

    /// Writes an entry, or deletes the key.
    pub(crate) fn put(&self, key: Vec<u8>, entry: Option<Entry>) -> Result<()> {
        self.check(&key, entry.as_ref())?;
        self.store.put(key, entry, self.origin()?)
    }

    /// Fails if the changelog would not accept a write.
    pub(super) fn check(&self, key: &[u8], entry: Option<&Entry>) -> Result<()> {
        let origin = self.origin()?;
        let (bytes, timestamp) =
            entry.map_or((0, origin.timestamp), |entry| (entry.value.len(), entry.timestamp));
        self.store.check(key.len() + bytes, timestamp, origin)
    }

    /// The record that is being processed. Fails for a read-only view.
    pub(crate) fn origin(&self) -> Result<&Origin> {
        self.origin.as_ref().ok_or_else(|| {
            let message = format!("store {} is read-only here", self.store.spec().name);
            Error::new(ErrorKind::Topology, message)
        })
    }
}
