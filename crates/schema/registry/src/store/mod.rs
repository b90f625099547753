//! The state of a registry, as the replay of its topic. It does no I/O, and a clone is a snapshot
//! that costs nothing.
//!
//! Invariants:
//! - The state is the same whether or not the topic has been compacted.
//! - The highest id of a context never falls.

mod queries;
mod record;
mod schema;
mod subject;

use std::sync::Arc;

use client::state_topic::Claim;
use imbl::{OrdMap, OrdSet};
use serde_json::Value;

pub(crate) use record::{Change, Entry, Key};
pub(crate) use schema::{Content, Digest, Object, StoredSchema, digest_of, integer};
pub(crate) use subject::{Context, DEFAULT_CONTEXT, Subject};

/// A subject and a version number.
pub(crate) type Place = (Subject, i32);

#[derive(Clone, Default)]
pub(crate) struct Store {
    versions: OrdMap<Place, Version>,
    /// The versions that have each id, sorted. If they disagree, the first one decides.
    usages: OrdMap<(Context, i32), Vec<Place>>,
    /// The ids by canonical digest; none for those that another registry has printed.
    by_digest: OrdSet<(Context, Option<Digest>, i32)>,
    by_guid: OrdSet<(Arc<str>, Context, i32)>,
    /// The target of each reference, and the version that has it.
    references: OrdSet<(Place, Place)>,
    configs: OrdMap<Subject, Object>,
    modes: OrdMap<Subject, Mode>,
    contexts: OrdSet<Context>,
    highest_ids: OrdMap<Context, i32>,
    /// As the topic's own records have them.
    recorded_highest_ids: OrdMap<Context, i32>,
    /// The last version of each subject whose record could not be read.
    unreadable: OrdMap<Subject, i32>,
    /// The other ways in which keys were written, as by old versions of Karapace.
    key_variants: OrdMap<Key, Vec<Vec<u8>>>,
    pub(crate) claim: Option<Arc<Claim>>,
    /// The generation since which all claims have come from the same instance.
    pub(crate) tenure_start: u32,
    /// Counts the records that were applied.
    pub(crate) revision: u64,
}

#[derive(Debug, Clone)]
pub(crate) struct Version {
    pub(crate) id: i32,
    pub(crate) schema: Arc<StoredSchema>,
    /// Whether it is soft-deleted.
    pub(crate) is_deleted: bool,
    /// The fields of its record that we do not know, which a soft deletion keeps.
    pub(crate) extras: Option<Arc<Object>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    ReadWrite,
    ReadOnly,
    /// Also overrides the modes of narrower scopes.
    ReadOnlyOverride,
    Import,
}

/// A record as the topic has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RawRecord {
    pub(crate) key: Vec<u8>,
    pub(crate) value: Option<Vec<u8>>,
    /// Whether it has no schema text that another registry has printed.
    pub(crate) is_own: bool,
}

impl Version {
    /// A property of its metadata.
    pub(crate) fn property(&self, name: &str) -> Option<&Value> {
        self.schema.content.property(name)
    }
}

impl Mode {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::ReadWrite => "READWRITE",
            Self::ReadOnly => "READONLY",
            Self::ReadOnlyOverride => "READONLY_OVERRIDE",
            Self::Import => "IMPORT",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        let all = [Self::ReadWrite, Self::ReadOnly, Self::ReadOnlyOverride, Self::Import];
        all.into_iter().find(|mode| mode.name().eq_ignore_ascii_case(name))
    }
}

impl Store {
    /// An empty store for another replay of the same topic.
    pub(crate) fn successor(&self) -> Self {
        Self { highest_ids: self.highest_ids.clone(), revision: self.revision, ..Self::default() }
    }

    /// Applies a record.
    ///
    /// # Errors
    /// When it is garbage and has been skipped, or gives an id a second meaning.
    pub(crate) fn replay(
        &mut self,
        raw_key: &[u8],
        value: Option<&[u8]>,
        is_own: bool,
    ) -> Result<(), String> {
        self.revision += 1;
        let skipped = |cause| format!("{cause}; the record is skipped");
        let key = Key::decode(raw_key).map_err(skipped)?;
        let entry = value.filter(|it| !it.is_empty()).map(|it| Entry::decode(&key, it, is_own));
        let entry =
            entry.transpose().inspect_err(|_| self.reserve(&key, value)).map_err(skipped)?;
        if key != Key::Noop && key.encode().as_bytes() != raw_key {
            let variants = self.key_variants.entry(key.clone()).or_default();
            variants.retain(|variant| variant != raw_key);
            variants.extend(entry.is_some().then(|| raw_key.to_vec()));
        }
        self.apply(key, entry)
    }

    /// The records of these changes. Each is written under all forms of its key.
    pub(crate) fn encode(&self, changes: &[Change]) -> Vec<RawRecord> {
        let mut records = Vec::new();
        for (key, entry) in changes {
            let value = entry.as_ref().map(|entry| entry.encode(key).into_bytes());
            let is_own = match entry {
                Some(Entry::Version(Version { schema, .. })) => schema.foreign_digest.is_none(),
                _ => true,
            };
            let variants = self.key_variants.get(key).into_iter().flatten().cloned();
            let keys = variants.chain([key.encode().into_bytes()]);
            records.extend(keys.map(|key| RawRecord { key, value: value.clone(), is_own }));
        }
        records
    }

    /// The records that keep the highest ids. They precede any tombstone of a version.
    pub(crate) fn unrecorded_highest_ids(&self) -> Vec<Change> {
        let unrecorded = |it: &(&Context, &i32)| self.recorded_highest_ids.get(it.0) != Some(it.1);
        let change = |(context, id): (&Context, &i32)| {
            (Key::HighestId(context.clone()), Some(Entry::Number(*id)))
        };
        self.highest_ids.iter().filter(unrecorded).map(change).collect()
    }

    /// Indexes the schemas of another registry whose canonical digests are known by now. A
    /// registration computes them in the order of their ids, and would otherwise visit all again.
    pub(crate) fn index_digests(&mut self) {
        for context in self.highest_ids.clone().keys() {
            let unindexed = (context.clone(), None, i32::MIN)..=(context.clone(), None, i32::MAX);
            for (_, _, id) in self.by_digest.clone().range(unindexed) {
                let digest = self.schema(context, *id).and_then(|it| it.canonical_digest.get());
                let Some(&digest) = digest else { break };
                self.by_digest.remove(&(context.clone(), None, *id));
                self.by_digest.insert((context.clone(), Some(digest), *id));
            }
        }
    }

    fn apply(&mut self, key: Key, entry: Option<Entry>) -> Result<(), String> {
        match (key, entry) {
            (Key::Schema(subject, number), Some(Entry::Version(version))) => {
                return self.insert((subject, number), version);
            }
            (Key::Schema(subject, number), _) => self.remove(&(subject, number)),
            (Key::Config(scope), Some(Entry::Config(config))) => {
                _ = self.configs.insert(scope, config)
            }
            (Key::Config(scope), _) => _ = self.configs.remove(&scope),
            (Key::Mode(scope), Some(Entry::Mode(mode))) => _ = self.modes.insert(scope, mode),
            (Key::Mode(scope), _) => _ = self.modes.remove(&scope),
            (Key::Context(context), Some(_)) => _ = self.contexts.insert(context),
            (Key::Context(context), None) => _ = self.contexts.remove(&context),
            (Key::DeleteSubject(subject), Some(Entry::Number(last))) => {
                let covered = self.versions_of(&subject).filter(|(number, _)| *number <= last);
                for number in Vec::from_iter(covered.map(|(number, _)| number)) {
                    self.versions[&(subject.clone(), number)].is_deleted = true;
                }
            }
            (Key::ClearSubject(scope), Some(_)) => {
                let cleared = self
                    .versions
                    .iter()
                    .filter(|(place, it)| it.is_deleted && scope.covers(&place.0));
                Vec::from_iter(cleared.map(|(place, _)| place.clone()))
                    .iter()
                    .for_each(|it| self.remove(it));
            }
            (Key::HighestId(context), Some(Entry::Number(id))) => {
                self.raise_highest_id(&context, id);
                self.recorded_highest_ids.insert(context, id);
            }
            (Key::Writer, Some(Entry::Claim(claim))) => {
                if self.claim.as_ref().is_none_or(|last| last.url != claim.url) {
                    self.tenure_start = claim.generation;
                }
                self.claim = Some(Arc::new(claim));
            }
            _ => {}
        }
        Ok(())
    }

    fn insert(&mut self, place: Place, mut version: Version) -> Result<(), String> {
        let (context, id) = (place.0.context.clone(), version.id);
        self.remove(&place);
        self.raise_highest_id(&context, id);
        let first = self.schema(&context, id).cloned();
        let is_conflict = first.as_ref().is_some_and(|it| it.content != version.schema.content);
        version.schema = first.filter(|_| !is_conflict).unwrap_or(version.schema);
        let schema = &version.schema;
        self.by_digest.insert((context.clone(), schema.canonical_digest.get().copied(), id));
        self.by_guid.insert((schema.guid.as_str().into(), context.clone(), id));
        for reference in &schema.content.references {
            self.references.insert((reference.target(&context), place.clone()));
        }
        let usages = self.usages.entry((context, id)).or_default();
        usages.insert(usages.partition_point(|it| *it < place), place.clone());
        self.versions.insert(place, version);
        match is_conflict {
            true => Err(format!("the id {id} has another schema too; the first subject decides")),
            false => Ok(()),
        }
    }

    fn remove(&mut self, place: &Place) {
        let Some(Version { id, schema, .. }) = self.versions.remove(place) else { return };
        let context = &place.0.context;
        for reference in &schema.content.references {
            self.references.remove(&(reference.target(context), place.clone()));
        }
        let usages = self.usages.entry((context.clone(), id)).or_default();
        if let Ok(position) = usages.binary_search(place) {
            usages.remove(position);
        }
        if usages.is_empty() {
            self.usages.remove(&(context.clone(), id));
            self.by_guid.remove(&(schema.guid.as_str().into(), context.clone(), id));
            for digest in [None, schema.canonical_digest.get().copied()] {
                self.by_digest.remove(&(context.clone(), digest, id));
            }
        }
    }

    /// Keeps the id and the number of a version that we cannot read, such as one of another format.
    fn reserve(&mut self, key: &Key, value: Option<&[u8]>) {
        let Key::Schema(subject, number) = key else { return };
        let value: Value = serde_json::from_slice(value.unwrap_or_default()).unwrap_or_default();
        integer(&value["id"])
            .into_iter()
            .for_each(|id| self.raise_highest_id(&subject.context, id));
        let last = self.unreadable.entry(subject.clone()).or_default();
        *last = (*number).max(*last);
    }

    fn raise_highest_id(&mut self, context: &Context, id: i32) {
        let highest = self.highest_ids.entry(context.clone()).or_default();
        *highest = id.max(*highest);
    }
}
