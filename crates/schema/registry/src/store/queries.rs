//! Look-ups in the store, and the parsing of stored schemas with their references.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::Collect;
use schema_formats::references::{self, Link};
use schema_formats::{Dependency, Schema};

use super::{
    Content, Context, DEFAULT_CONTEXT, Digest, Mode, Object, Place, Store, StoredSchema, Subject,
    Version, digest_of,
};

impl Store {
    pub(crate) fn version(&self, subject: &Subject, number: i32) -> Option<&Version> {
        self.versions.get(&(subject.clone(), number))
    }

    /// With the soft-deleted ones, oldest first.
    pub(crate) fn versions_of(
        &self,
        subject: &Subject,
    ) -> impl DoubleEndedIterator<Item = (i32, &Version)> + use<'_> {
        let range = self.versions.range((subject.clone(), i32::MIN)..=(subject.clone(), i32::MAX));
        range.map(|((_, number), version)| (*number, version))
    }

    /// Zero for a subject without versions.
    pub(crate) fn last_number(&self, subject: &Subject) -> i32 {
        let last = self.versions_of(subject).next_back().map(|(number, _)| number);
        last.max(self.unreadable.get(subject).copied()).unwrap_or(0)
    }

    /// In the order of contexts, subjects and numbers.
    pub(crate) fn all_versions(&self) -> impl ExactSizeIterator<Item = (&Place, &Version)> {
        self.versions.iter()
    }

    pub(crate) fn schema_count(&self) -> usize {
        self.usages.len()
    }

    pub(crate) fn schema(&self, context: &Context, id: i32) -> Option<&Arc<StoredSchema>> {
        self.usages(context, id).next().map(|(_, version)| &version.schema)
    }

    pub(crate) fn usages(
        &self,
        context: &Context,
        id: i32,
    ) -> impl Iterator<Item = (&Place, &Version)> + use<'_> {
        let places = self.usages.get(&(context.clone(), id)).into_iter().flatten();
        places.map(|place| (place, &self.versions[place]))
    }

    pub(crate) fn ids_of_guid(&self, guid: &str) -> Vec<(Context, i32)> {
        let from = self.by_guid.range((Arc::from(guid), Arc::from(""), i32::MIN)..);
        let ids = from.take_while(|it| *it.0 == *guid).map(|it| (it.1.clone(), it.2));
        ids.filter(|id| self.usages.contains_key(id)).collect()
    }

    /// The ids in a context whose canonical text has this digest.
    pub(crate) fn ids_of_digest(&self, context: &Context, digest: Digest) -> Vec<i32> {
        let range = |it| {
            self.by_digest.range((context.clone(), it, i32::MIN)..=(context.clone(), it, i32::MAX))
        };
        let has_digest = |id: &i32| {
            self.schema(context, *id).is_some_and(|it| self.canonical_digest(context, it) == digest)
        };
        range(Some(digest)).chain(range(None)).map(|it| it.2).filter(has_digest).collect()
    }

    /// Parses the schemas that another registry has printed, as the first registration would.
    pub(crate) fn compute_digests(&self) {
        for (context, _, id) in self.by_digest.iter().filter(|(_, digest, _)| digest.is_none()) {
            if let Some(schema) = self.schema(context, *id) {
                self.canonical_digest(context, schema);
            }
        }
    }

    /// A schema that does not parse equals only its own text.
    pub(crate) fn canonical_digest(&self, context: &str, schema: &StoredSchema) -> Digest {
        *schema.canonical_digest.get_or_init(|| {
            let parsed = self.parse_stored(context, &schema.content);
            digest_of(parsed.as_ref().map_or(&schema.content.text, Schema::text))
        })
    }

    /// The digest of [`Schema::equivalence_key`], if another registry has printed the schema.
    pub(crate) fn equivalence_digest(
        &self,
        context: &str,
        schema: &StoredSchema,
    ) -> Option<Digest> {
        *schema.foreign_digest.as_ref()?.get_or_init(|| {
            let parsed = self.parse_stored(context, &schema.content).ok()?;
            Some(digest_of(&parsed.equivalence_key().ok()?))
        })
    }

    /// The versions that refer to this one directly.
    pub(crate) fn referrers(&self, target: &Place) -> Vec<(&Place, &Version)> {
        let from = self.references.range((target.clone(), (Subject::of_context(""), i32::MIN))..);
        from.take_while(|it| it.0 == *target).map(|it| (&it.1, &self.versions[&it.1])).collect()
    }

    pub(crate) fn highest_id(&self, context: &Context) -> i32 {
        self.highest_ids.get(context).copied().unwrap_or(0)
    }

    /// By context.
    pub(crate) fn highest_ids(&self) -> Object {
        self.highest_ids.iter().map(|(context, id)| (context.to_string(), (*id).into())).collect()
    }

    /// Those that have a record or a version, and the default one.
    pub(crate) fn contexts(&self) -> BTreeSet<Context> {
        let has_version = |context: &&Context| {
            let mut from = self.versions.range((Subject::of_context(context), i32::MIN)..);
            from.next().is_some_and(|((subject, _), _)| subject.context == **context)
        };
        let used = self.highest_ids.keys().filter(has_version);
        self.contexts.iter().chain(used).cloned().chain([DEFAULT_CONTEXT.into()]).collect_set()
    }

    pub(crate) fn own_config(&self, scope: &Subject) -> Option<&Object> {
        self.configs.get(scope)
    }

    /// The subject that this one is another name for.
    pub(crate) fn alias_target(&self, alias: &Subject) -> Option<Subject> {
        let name = self.own_config(alias)?.get("alias")?.as_str().filter(|it| !it.is_empty())?;
        Some(Subject::parse(name, &alias.context))
    }

    /// The other names of each subject that has some.
    pub(crate) fn aliases(&self) -> BTreeMap<Subject, Vec<String>> {
        let mut aliases: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for alias in self.configs.keys() {
            if let Some(target) = self.alias_target(alias) {
                aliases.entry(target).or_default().push(alias.to_string());
            }
        }
        aliases
    }

    /// Each setting from the most specific scope that has it. An alias is not inherited.
    pub(crate) fn config(&self, subject: &Subject) -> Object {
        let mut config = Object::new();
        for own in subject.scopes().iter().rev().filter_map(|scope| self.configs.get(scope)) {
            config.remove("alias");
            config.extend(own.clone());
        }
        config
    }

    pub(crate) fn own_mode(&self, scope: &Subject) -> Option<Mode> {
        self.modes.get(scope).copied()
    }

    pub(crate) fn mode(&self, subject: &Subject) -> Mode {
        let modes = Vec::from_iter(subject.scopes().iter().filter_map(|it| self.own_mode(it)));
        let overriding = modes.iter().find(|mode| **mode == Mode::ReadOnlyOverride);
        overriding.or(modes.first()).copied().unwrap_or(Mode::ReadWrite)
    }

    pub(crate) fn parse_new(&self, context: &str, content: &Content) -> Result<Schema, String> {
        let dependencies = self.dependencies(context, content)?;
        Schema::parse(content.format, &content.text, &dependencies).map_err(|it| it.to_string())
    }

    pub(crate) fn parse_stored(&self, context: &str, content: &Content) -> Result<Schema, String> {
        let dependencies = self.dependencies(context, content)?;
        Schema::parse_stored(content.format, &content.text, &dependencies)
            .map_err(|it| it.to_string())
    }

    fn dependencies<'a>(
        &'a self,
        context: &'a str,
        content: &'a Content,
    ) -> Result<Vec<Dependency<'a>>, String> {
        let subject = |it: references::Place<'_>| Subject {
            context: it.context.into(),
            name: it.subject.into(),
        };
        let look_up = |place: references::Place<'_>| {
            let target = &self.version(&subject(place), place.version)?.schema.content;
            Some((target.text.as_str(), links(target)))
        };
        references::dependencies(context, links(content), &look_up).map_err(|(place, fault)| {
            format!("the reference to version {} of {} {fault}", place.version, subject(place))
        })
    }
}

fn links(content: &Content) -> Vec<Link<'_>> {
    let all = content.references.iter();
    all.map(|it| Link { name: &it.name, subject: &it.subject, version: it.version }).collect()
}
