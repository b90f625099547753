//! The resolved schemas. Beyond its bounds, those that were used least recently are evicted.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

use schema_formats::SchemaId;
use tokio::time::Instant;

use crate::definition::Definition;
use crate::part::Part;
use crate::writer::Writer;

const ENTRY_COUNT_MAX: usize = 10_000;
/// Counts the texts of the schemas.
const BYTES_MAX: usize = 32 << 20;

/// A question to the registry.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Lookup<'a> {
    /// The schema with this id.
    Id(SchemaId),
    /// The schema with this id in the context that has the subject of a topic's keys or values.
    InTopic(u32, Cow<'a, str>, Part),
    /// The schema with this id, provided that the subject has it.
    InSubject(SchemaId, Cow<'a, str>),
    /// The schema with which the application writes to a topic, given its own.
    Writer { topic: Cow<'a, str>, part: Part, own: Option<Definition>, uses_header: bool },
}

#[derive(Default)]
pub(crate) struct Cache(RwLock<Entries>);

#[derive(Default)]
struct Entries {
    map: HashMap<Lookup<'static>, Entry>,
    bytes: usize,
    /// Advances with each insertion, so a hit rarely writes.
    clock: u64,
}

struct Entry {
    writer: Arc<Writer>,
    expires_at: Option<Instant>,
    used_at: AtomicU64,
}

impl<'a> Lookup<'a> {
    /// The schema of a record. A GUID means the same in every context.
    pub(crate) const fn of_record(id: SchemaId, (topic, part): (&'a str, Part)) -> Self {
        match id {
            SchemaId::Number(number) => Self::InTopic(number, Cow::Borrowed(topic), part),
            _ => Self::Id(id),
        }
    }

    pub(crate) fn into_owned(self) -> Lookup<'static> {
        match self {
            Self::Id(id) => Lookup::Id(id),
            Self::InTopic(id, topic, part) => Lookup::InTopic(id, topic.into_owned().into(), part),
            Self::InSubject(id, subject) => Lookup::InSubject(id, subject.into_owned().into()),
            Self::Writer { topic, part, own, uses_header } => {
                Lookup::Writer { topic: topic.into_owned().into(), part, own, uses_header }
            }
        }
    }
}

impl Cache {
    pub(crate) fn get(&self, lookup: &Lookup<'_>) -> Option<Arc<Writer>> {
        let entries = self.0.read().unwrap_or_else(PoisonError::into_inner);
        #[expect(clippy::mutable_key_type, reason = "a definition hashes only its text")]
        let map: &HashMap<Lookup<'_>, Entry> = &entries.map;
        let entry =
            map.get(lookup).filter(|it| it.expires_at.is_none_or(|at| Instant::now() < at))?;
        if entry.used_at.load(Ordering::Relaxed) != entries.clock {
            entry.used_at.store(entries.clock, Ordering::Relaxed);
        }
        Some(Arc::clone(&entry.writer))
    }

    /// The new entry is never evicted, whatever its size.
    pub(crate) fn insert(
        &self,
        lookup: Lookup<'static>,
        writer: Writer,
        expires_at: Option<Instant>,
    ) {
        let mut entries = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let bytes = size_of_text(&writer);
        entries.remove(&lookup);
        while (entries.map.len() >= ENTRY_COUNT_MAX || entries.bytes + bytes > BYTES_MAX)
            && let Some(oldest) = entries.least_recently_used()
        {
            entries.remove(&oldest);
        }
        let entry = Entry { writer: Arc::new(writer), expires_at, used_at: entries.clock.into() };
        entries.map.insert(lookup, entry);
        entries.bytes += bytes;
        entries.clock += 1;
    }
}

impl Entries {
    fn least_recently_used(&self) -> Option<Lookup<'static>> {
        let oldest = self.map.iter().min_by_key(|(_, entry)| entry.used_at.load(Ordering::Relaxed));
        oldest.map(|(lookup, _)| lookup.clone())
    }

    fn remove(&mut self, lookup: &Lookup<'static>) {
        self.bytes -= self.map.remove(lookup).map_or(0, |entry| size_of_text(&entry.writer));
    }
}

fn size_of_text(writer: &Writer) -> usize {
    writer.definition.schema().text().len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Format;

    #[test]
    fn a_schema_in_use_outlasts_a_flood_of_others() {
        let text = format!(r#"{{"description":"{}"}}"#, "a".repeat(BYTES_MAX / 5));
        let (cache, definition) =
            (Cache::default(), Definition::parse(Format::Json, &text).unwrap());
        let has = |number| cache.get(&Lookup::Id(SchemaId::Number(number))).is_some();
        for id in (0..20).map(SchemaId::Number) {
            cache.insert(Lookup::Id(id), Writer { id, definition: definition.clone() }, None);
            assert!(has(0));
        }
        assert_eq!(Vec::from_iter((0..20).filter(|number| has(*number))), [0, 17, 18, 19]);
    }
}
