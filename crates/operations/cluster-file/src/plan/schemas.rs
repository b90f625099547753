//! Plans the changes of a schema registry.
//!
//! Schemas are parsed and compared here, because a registry cannot check a schema whose references
//! it does not have yet.
//!
//! Invariant: a version is registered after the earlier versions of its subject, and after the
//! versions that it refers to.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use inspection::topic_owner::TopicOwner;
use schema_formats::{Dependency, Format, Level, Schema};

use super::{Action, Mode, Operation, Planner, transition};
use crate::definitions::{REGISTRY, Reference, Subject, Version};
use crate::ownership::Section;

const KIND: Section = Section::Schemas;
/// A longer chain of references is taken for a cycle.
const DEPTH_MAX: usize = 100;

/// A version to register.
#[derive(Debug)]
pub(crate) struct Registration {
    /// The index of the version in the file.
    pub(crate) index: usize,
    pub(crate) format: Format,
    pub(crate) text: String,
    /// The name, the subject and the version of each reference.
    pub(crate) references: Vec<(String, String, Target)>,
    /// Set for an incompatible version that the file marks as unchecked. The subject has no check
    /// during the registration, and then returns to its own level, or to the default if it has
    /// none.
    pub(crate) level_to_restore: Option<Option<Level>>,
}

/// A version of a subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Target {
    /// The registry's number.
    Registered(i32),
    /// The index in the file of a version that has no number yet.
    Listed(usize),
}

struct Parsed {
    schema: Schema,
    /// The [`Schema::equivalence_key`], with which a registry's own formatting does not count.
    key: String,
    target: Target,
    references: Vec<(String, String, Target)>,
    /// The names and texts of all schemas that it needs, each after its own dependencies.
    dependencies: Vec<(String, String)>,
}

/// The versions that have been parsed, or the reason why a version is invalid.
type Cache = BTreeMap<(String, Target), Result<Rc<Parsed>, String>>;

impl<'a> Planner<'a> {
    pub(super) fn plan_schemas(&mut self) {
        let now = self.state.definitions.schema_compatibility;
        if let Some(level) = self.file.schema_compatibility
            && now != Some(level)
            && self.mode != Mode::CreateMissing
        {
            let details = vec![level_transition(now, level)];
            self.add(
                Action::Update,
                (Section::SchemaCompatibility, REGISTRY, 0),
                details,
                Operation::SetDefaultCompatibility(level),
            );
        }
        for (name, wanted) in self.file.schemas.iter().flatten() {
            let current = self.registered(name);
            let now = current.and_then(|subject| subject.compatibility);
            let level = self.own_level(name);
            let unlisted = Vec::from_iter(level.filter(|_| wanted.compatibility.is_none()));
            self.removals((KIND, name, 0), unlisted, |level| {
                format!("compatibility {}", level.name())
            });
            if level != now && (current.is_none() || self.mode != Mode::CreateMissing) {
                let [before, after] = [now, level].map(|it| it.map(|it| it.name().to_owned()));
                let details = vec![transition("compatibility", before, after)];
                self.add(
                    Action::Update,
                    (KIND, name, 0),
                    details,
                    Operation::SetCompatibility(level),
                );
            }
        }
        let mut cache = Cache::new();
        for (name, wanted) in self.file.schemas.iter().flatten() {
            for (index, version) in wanted.versions.iter().enumerate() {
                if let Err(reason) = self.parsed(&mut cache, name, Target::Listed(index), 0) {
                    self.refuse((KIND, name, version.line), reason);
                    break;
                }
            }
            self.report_later_versions(&cache, name, wanted);
        }
    }

    /// A file may omit the early versions of a subject, but its last version should be the latest.
    fn report_later_versions(&mut self, cache: &Cache, name: &str, wanted: &Subject) {
        let numbers = (0..wanted.versions.len()).map(|index| {
            match cache.get(&(name.to_owned(), Target::Listed(index)))?.as_ref().ok()?.target {
                Target::Registered(number) => Some(number),
                Target::Listed(_) => None,
            }
        });
        let listed = numbers.collect::<Option<Vec<_>>>().and_then(|all| all.into_iter().max());
        let latest = self.registered(name).and_then(|subject| subject.versions.last()?.number);
        if let Some((listed, latest)) = listed.zip(latest)
            && listed < latest
            && self.is_complete(KIND, name)
        {
            self.plan
                .drift
                .push(format!("subject {name} has version {latest}, which the file lacks"));
        }
    }

    /// A deletion is soft, so the records that have these schemas stay readable. A registry deletes
    /// a subject only after the subjects that refer to it.
    pub(super) fn prune_schemas(&mut self) {
        let (listed, existing) =
            (self.file.schemas.as_ref(), self.state.definitions.schemas.as_ref());
        let is_of_streams = |name: &str| {
            name.strip_suffix("-key")
                .or(name.strip_suffix("-value"))
                .and_then(TopicOwner::of)
                .is_some()
        };
        let (of_streams, mut pending): (BTreeSet<&String>, BTreeSet<&String>) = self
            .unlisted(KIND, listed, existing)
            .into_iter()
            .map(|(name, _)| name)
            .partition(|it| is_of_streams(it));
        let mut deleted = BTreeSet::new();
        loop {
            let remaining = listed.into_iter().chain(existing).flatten();
            let referenced =
                remaining.filter(|(name, _)| !deleted.contains(name)).flat_map(|(name, it)| {
                    let references = it.versions.iter().flat_map(|version| &version.references);
                    references
                        .map(|reference| &reference.subject)
                        .filter(move |other| *other != name)
                });
            let referenced = BTreeSet::from_iter(referenced);
            let free = Vec::from_iter(pending.extract_if(.., |name| !referenced.contains(name)));
            if free.is_empty() {
                break;
            }
            for name in free {
                self.add(Action::Delete, (KIND, name, 0), Vec::new(), Operation::DeleteSubject);
                deleted.insert(name);
            }
        }
        let notes = &mut self.plan.notes;
        notes
            .extend(pending.iter().map(|it| format!("the subject {it}, to which a schema refers")));
        notes.extend(
            of_streams.iter().map(|it| format!("the subject {it} of a Streams application")),
        );
    }

    /// The level that a listed subject is to have, or none for the registry's level.
    fn own_level(&self, subject: &str) -> Option<Level> {
        let listed = self.listed(subject)?;
        // A run that was killed while it registered an unchecked version has left NONE behind.
        let is_left_over = |level: &Level| {
            *level == Level::None && listed.versions.iter().any(|it| it.is_unchecked)
        };
        let current = self.registered(subject).and_then(|current| current.compatibility);
        listed
            .compatibility
            .or(current.filter(|level| !is_left_over(level) && !self.is_complete(KIND, subject)))
    }

    /// Parses a version once. For a listed version that the registry lacks, this adds the change.
    fn parsed(
        &mut self,
        cache: &mut Cache,
        subject: &str,
        target: Target,
        depth: usize,
    ) -> Result<Rc<Parsed>, String> {
        let key = (subject.to_owned(), target);
        if let Some(known) = cache.get(&key) {
            return known.clone();
        }
        if depth > DEPTH_MAX {
            return Err("its references form a cycle".to_owned());
        }
        let parsed = self.parse(cache, subject, target, depth + 1).map(Rc::new);
        cache.insert(key, parsed.clone());
        parsed
    }

    fn parse(
        &mut self,
        cache: &mut Cache,
        subject: &str,
        target: Target,
        depth: usize,
    ) -> Result<Parsed, String> {
        let version = self
            .version(subject, target)
            .ok_or_else(|| format!("{subject} lacks the referenced version"))?;
        let (mut references, mut dependencies) = (Vec::new(), Vec::new());
        for reference in &version.references {
            let referenced = self.target_of(reference, target);
            let referenced = self.parsed(cache, &reference.subject, referenced, depth)?;
            let own = (reference.name.clone(), referenced.schema.text().to_owned());
            for dependency in referenced.dependencies.iter().chain([&own]) {
                if !dependencies.contains(dependency) {
                    dependencies.push(dependency.clone());
                }
            }
            references.push((reference.name.clone(), reference.subject.clone(), referenced.target));
        }
        let borrowed =
            Vec::from_iter(dependencies.iter().map(|(name, text)| Dependency::new(name, text)));
        let invalid = |error| format!("the schema is invalid: {error}");
        let schema =
            Schema::parse_stored(version.format, &version.text, &borrowed).map_err(invalid)?;
        let key = schema.equivalence_key().map_err(invalid)?;
        // A registry keeps a flawed schema that it has once accepted, but accepts no new one.
        let is_listed = matches!(target, Target::Listed(_));
        let strict = is_listed.then(|| Schema::parse(version.format, &version.text, &borrowed));
        let flaw = strict.and_then(Result::err).map(invalid);
        let mut parsed = Parsed { schema, key, target, references, dependencies };
        if let Target::Listed(index) = target {
            let history = self.history(cache, subject, index, depth)?;
            let is_equal =
                |it: &&Rc<Parsed>| it.key == parsed.key && it.references == parsed.references;
            let same_text =
                history.iter().filter(is_equal).find(|it| it.schema.text() == parsed.schema.text());
            // Two listed versions may differ only in their order, if a registry has both.
            let is_registered = |it: &&Rc<Parsed>| matches!(it.target, Target::Registered(_));
            match same_text.or_else(|| history.iter().filter(is_registered).find(is_equal)) {
                Some(same) => parsed.target = same.target,
                None => match flaw {
                    Some(flaw) => return Err(flaw),
                    None => self.register(subject, (index, version), &parsed, &history)?,
                },
            }
        }
        Ok(parsed)
    }

    /// The versions that a subject will have before the listed version with this index.
    fn history(
        &mut self,
        cache: &mut Cache,
        subject: &str,
        index: usize,
        depth: usize,
    ) -> Result<Vec<Rc<Parsed>>, String> {
        let mut history = Vec::new();
        for number in self
            .registered(subject)
            .into_iter()
            .flat_map(|it| &it.versions)
            .filter_map(|it| it.number)
        {
            history.push(self.parsed(cache, subject, Target::Registered(number), depth)?);
        }
        for earlier in (0..index).map(Target::Listed) {
            let parsed = self.parsed(cache, subject, earlier, depth)?;
            history.extend(Some(parsed).filter(|parsed| parsed.target == earlier));
        }
        Ok(history)
    }

    fn register(
        &mut self,
        subject: &str,
        (index, version): (usize, &Version),
        parsed: &Parsed,
        history: &[Rc<Parsed>],
    ) -> Result<(), String> {
        if self.registered(subject).is_some_and(|current| current.is_read_only) {
            return Err("it is read-only".to_owned());
        }
        let own_level = self.own_level(subject);
        let default =
            self.file.schema_compatibility.or(self.state.definitions.schema_compatibility);
        let level = own_level.or(default).unwrap_or_default();
        let mut compared = history.iter().rev().take(level.version_count());
        let conflict =
            compared.find_map(|old| level.check(&parsed.schema, &old.schema).into_iter().next());
        let mut details = vec![format!("schema {} of the list", index + 1)];
        if let Some(conflict) = &conflict {
            let reason = format!("not {} compatible", level.name());
            if !version.is_unchecked {
                return Err(format!(
                    "the schema is {reason}: {}. To pass, {}, or add `unchecked: true`",
                    conflict.description, conflict.remedy
                ));
            }
            details.push(format!("although it is {reason}"));
        }
        let registration = Registration {
            index,
            format: version.format,
            text: version.text.clone(),
            references: parsed.references.clone(),
            level_to_restore: conflict.map(|_| own_level),
        };
        self.add(
            Action::Create,
            (KIND, subject, version.line),
            details,
            Operation::Register(registration),
        );
        Ok(())
    }

    /// The version that a reference means. `origin` is the version that has the reference.
    fn target_of(&self, reference: &Reference, origin: Target) -> Target {
        let listed = self.listed(&reference.subject).filter(|it| !it.versions.is_empty());
        if let (Some(listed), Target::Listed(_)) = (listed, origin) {
            let position =
                reference.version.map_or(listed.versions.len(), |it| it.unsigned_abs() as usize);
            return Target::Listed(position - 1);
        }
        let latest = || self.registered(&reference.subject)?.versions.last()?.number;
        Target::Registered(reference.version.or_else(latest).unwrap_or(0))
    }

    fn version(&self, subject: &str, target: Target) -> Option<&'a Version> {
        match target {
            Target::Listed(index) => self.listed(subject)?.versions.get(index),
            Target::Registered(number) => {
                self.registered(subject)?.versions.iter().find(|it| it.number == Some(number))
            }
        }
    }

    fn listed(&self, subject: &str) -> Option<&'a Subject> {
        self.file.schemas.as_ref()?.get(subject)
    }

    fn registered(&self, subject: &str) -> Option<&'a Subject> {
        self.state.definitions.schemas.as_ref()?.get(subject)
    }
}

fn level_transition(before: Option<Level>, after: Level) -> String {
    let name = |level: Level| level.name().to_owned();
    transition("compatibility", before.map(name), Some(name(after)))
}
