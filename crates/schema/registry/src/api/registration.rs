//! The routes that take a schema: its registration, its look-up and its compatibility check.
//!
//! Invariants:
//! - Equal schemas have one id in a context, unless they were imported with several.
//! - A new id is above all earlier ones, and a new version above all that the subject has.
//! - A known version is returned before any check.

use std::cell::LazyCell;
use std::sync::{Arc, OnceLock};

use schema_formats::{Format, Level, Schema};
use serde_json::{Value, json};

use super::error::{
    ApiError, ApiResult, ID_DOES_NOT_MATCH, INCOMPATIBLE_SCHEMA, INVALID_SUBJECT,
    OPERATION_NOT_PERMITTED,
};
use super::subjects::{parse_version, schema_not_found};
use super::{Call, Outcome, contracts, respond, respond_after};
use crate::store::{
    Content, DEFAULT_CONTEXT, Digest, Entry, Key, Mode, Object, StoredSchema, Subject, Version,
    digest_of, integer,
};

/// A schema in a request.
struct Candidate {
    /// The Protobuf schema of the request, if it is a descriptor in base64.
    descriptor: Option<String>,
    /// With the canonical text.
    content: Content,
    digest: Digest,
    parsed: Schema,
    is_normalized: bool,
    /// The id and the version that the client asks for.
    id: Option<i32>,
    number: Option<i32>,
    /// The configuration that applies to the subject.
    config: Object,
}

impl<'a> Call<'a> {
    pub(super) fn register(&self, subject: &Subject) -> ApiResult<Outcome> {
        if !subject.is_valid() {
            let message = format!("The specified subject '{subject}' is not valid.");
            return Err(ApiError::new(INVALID_SUBJECT, message));
        }
        let mut candidate = self.read_candidate(subject)?;
        // Python's client caches the response, and its deserializers read only descriptors.
        let descriptor = candidate.descriptor.take();
        let describe = |number, version: &Version| {
            let mut body = self.describe_version(subject, number, version);
            if let Some(descriptor) = descriptor {
                body["schema"] = descriptor.into();
            }
            body
        };
        if let Some((number, version)) = self.find_known(subject, &candidate, false) {
            return respond(describe(number, version));
        }
        let number = match self.expect_writable(subject)? {
            Mode::Import => self.admit_import(subject, &candidate)?,
            _ => self.admit_new(subject, &mut candidate)?,
        };
        let version = self.version_of(subject, candidate)?;
        let body = describe(number, &version);
        let context = &subject.context;
        let is_new_context =
            **context != *DEFAULT_CONTEXT && !self.store.contexts().contains(context);
        let mut changes = Vec::from_iter(
            is_new_context.then(|| (Key::Context(context.clone()), Some(Entry::Marker))),
        );
        changes.push((Key::Schema(subject.clone(), number), Some(Entry::Version(version))));
        respond_after(changes, body)
    }

    pub(super) fn look_up(&self, subject: &Subject) -> ApiResult<Outcome> {
        let includes_deleted = self.request.flag("deleted");
        self.expect_subject(subject, includes_deleted)?;
        let found = self.find_known(subject, &self.read_candidate(subject)?, includes_deleted);
        let (number, version) = found.ok_or_else(schema_not_found)?;
        respond(self.describe_version(subject, number, version))
    }

    /// Against one version, or else against those that a registration would check.
    pub(super) fn check_compatibility(
        &self,
        subject: &Subject,
        version: Option<&str>,
    ) -> ApiResult<Outcome> {
        let is_empty = self.live_versions(subject).next().is_none();
        let only = match version {
            Some(text) if !(is_empty && parse_version(text)?.is_none()) => {
                Some(self.find_version(subject, text, false)?)
            }
            _ => None,
        };
        let mut candidate = self.read_candidate(subject)?;
        let messages = match only {
            Some(only) => self.violations(subject, &candidate, vec![only]),
            None => {
                self.complete(subject, &mut candidate);
                self.violations(subject, &candidate, self.constraining(subject, &candidate))
            }
        };
        let mut body = json!({"is_compatible": messages.is_empty()});
        if self.request.flag("verbose") {
            body["messages"] = messages.into();
        }
        respond(body)
    }

    /// Returns the mode, unless it forbids changes.
    pub(super) fn expect_writable(&self, scope: &Subject) -> ApiResult<Mode> {
        match self.store.mode(scope) {
            Mode::ReadOnly | Mode::ReadOnlyOverride if scope.name.is_empty() => {
                Err(not_permitted(format!("Context {} is in read-only mode", scope.context)))
            }
            Mode::ReadOnly | Mode::ReadOnlyOverride => {
                Err(not_permitted(format!("Subject {scope} is in read-only mode")))
            }
            mode => Ok(mode),
        }
    }

    fn read_candidate(&self, subject: &Subject) -> ApiResult<Candidate> {
        let (mut body, config) = (self.request.object()?, self.store.config(subject));
        let mut content = Content::take_from(&mut body).map_err(ApiError::invalid_schema)?;
        if content.text.trim().is_empty() {
            // A request may change only the metadata or the rules.
            let latest =
                self.live_versions(subject).next_back().map(|(_, it)| it.schema.content.clone());
            let latest =
                latest.filter(|_| content.metadata.is_some() || content.rule_set.is_some());
            let latest = latest.ok_or_else(|| ApiError::invalid_schema("the schema is empty"))?;
            content = Content { metadata: content.metadata, rule_set: content.rule_set, ..latest };
        }
        for reference in content.references.iter_mut().filter(|it| it.version == -1) {
            let latest = self.live_versions(&reference.target(&subject.context).0).next_back();
            reference.version = latest.map_or(-1, |(number, _)| number);
        }
        let is_import = self.store.mode(subject) == Mode::Import;
        let is_lenient =
            is_import || config.get("validateNewSchemas").is_some_and(|it| *it == false);
        let parsed = match is_lenient {
            true => self.store.parse_stored(&subject.context, &content),
            false => self.parse_validated(subject, &content),
        };
        let parsed = parsed.map_err(ApiError::invalid_schema)?;
        let is_normalized = self.request.flag("normalize")
            || !is_import && config.get("normalize").is_some_and(|it| *it == true);
        let given = std::mem::replace(&mut content.text, parsed.text().to_owned());
        let is_descriptor = parsed.format() == Format::Protobuf && !given.contains([';', '{']);
        if is_normalized {
            content.text = parsed.normalized_text().map_err(ApiError::invalid_schema)?;
            content.references.sort();
        }
        let [id, number] =
            ["id", "version"].map(|name| match body.get(name).filter(|it| !it.is_null()) {
                Some(value) => integer(value).ok_or_else(|| {
                    ApiError::invalid_schema(format!("{name} must be from 1 to 2^31-1"))
                }),
                None => Ok(0),
            });
        let (id, number) = (Some(id?).filter(|it| *it > 0), Some(number?).filter(|it| *it > 0));
        Ok(Candidate {
            descriptor: is_descriptor.then_some(given),
            digest: digest_of(&content.text),
            content,
            parsed,
            is_normalized,
            id,
            number,
            config,
        })
    }

    /// Other registries accept faults such as an invalid default. A subject that has such a version
    /// stays as tolerant, because its producers repeat the fault in each new version.
    fn parse_validated(&self, subject: &Subject, content: &Content) -> Result<Schema, String> {
        let (store, context) = (self.store, &subject.context);
        store.parse_new(context, content).or_else(|fault| {
            let parsed = store.parse_stored(context, content).map_err(|_| fault.clone())?;
            let (digest, latest) =
                (digest_of(parsed.text()), self.live_versions(subject).next_back());
            let is_stored =
                |(_, it): (i32, &Version)| store.canonical_digest(context, &it.schema) == digest;
            if latest.is_some_and(|(_, it)| store.parse_new(context, &it.schema.content).is_err())
                || store.versions_of(subject).any(is_stored)
            {
                return Ok(parsed);
            }
            Err(format!("{fault}; to accept that, set \"validateNewSchemas\": false in /config"))
        })
    }

    /// The latest version that equals the candidate in all that the request states. Without one,
    /// a version of another registry counts if that registry may have reordered the candidate.
    fn find_known(
        &self,
        subject: &Subject,
        candidate: &Candidate,
        includes_deleted: bool,
    ) -> Option<(i32, &'a Version)> {
        let mut completed = Content { text: String::new(), ..candidate.content.clone() };
        contracts::complete(&mut completed, None, &candidate.config);
        let is_known = |(number, version): &(i32, &Version)| {
            let (given, stored) = (&candidate.content, &version.schema.content);
            let agrees = |given: &Option<Value>, completed, stored| {
                given.is_none() || given == stored || completed == stored
            };
            (includes_deleted || !version.is_deleted)
                && candidate.id.is_none_or(|id| id == version.id)
                && candidate.number.is_none_or(|it| it == *number)
                && agrees(&given.metadata, &completed.metadata, &stored.metadata)
                && agrees(&given.rule_set, &completed.rule_set, &stored.rule_set)
                && has_same_references(subject, given, stored)
        };
        let digest =
            LazyCell::new(|| candidate.parsed.equivalence_key().ok().map(|it| digest_of(&it)));
        let is_equivalent = |(_, it): &(i32, &Version)| {
            self.store
                .equivalence_digest(&subject.context, &it.schema)
                .is_some_and(|it| Some(it) == *digest)
        };
        let versions = || self.store.versions_of(subject).rev().filter(is_known);
        versions()
            .find(|(_, it)| self.has_same_text(subject, candidate, &it.schema))
            .or_else(|| versions().find(is_equivalent))
    }

    fn has_same_text(
        &self,
        subject: &Subject,
        candidate: &Candidate,
        stored: &StoredSchema,
    ) -> bool {
        let context = &subject.context;
        let is_normalized_alike = || {
            let normalized =
                self.store.parse_stored(context, &stored.content).map(|it| it.normalized_text());
            matches!(normalized, Ok(Ok(text)) if text == candidate.content.text)
        };
        self.store.canonical_digest(context, stored) == candidate.digest
            || candidate.is_normalized && is_normalized_alike()
    }

    /// Returns the number of the version.
    fn admit_new(&self, subject: &Subject, candidate: &mut Candidate) -> ApiResult<i32> {
        if candidate.id.is_some() {
            return Err(not_permitted(format!("Subject {subject} is not in import mode")));
        }
        let number = self.next_number(subject)?;
        if candidate.number.is_some_and(|it| it != number) {
            return Err(ApiError::invalid_schema(format!("the next version is {number}")));
        }
        for (target, number) in
            candidate.content.references.iter().map(|it| it.target(&subject.context))
        {
            if self.store.version(&target, number).is_some_and(|it| it.is_deleted) {
                return Err(ApiError::invalid_schema(format!(
                    "version {number} of {target} is deleted"
                )));
            }
        }
        self.complete(subject, candidate);
        let messages = self.violations(subject, candidate, self.constraining(subject, candidate));
        if messages.is_empty() {
            return Ok(number);
        }
        let message = format!(
            "Schema being registered is incompatible with an earlier schema for subject \
             \"{subject}\", details: [{}]",
            messages.join(", ")
        );
        Err(ApiError::new(INCOMPATIBLE_SCHEMA, message))
    }

    /// An import may restore a soft-deleted version, but replaces none.
    fn admit_import(&self, subject: &Subject, candidate: &Candidate) -> ApiResult<i32> {
        if candidate.id.is_none() {
            return Err(not_permitted(format!(
                "Subject {subject} is in import mode, so the request needs an id"
            )));
        }
        let number = candidate.number.map_or_else(|| self.next_number(subject), Ok)?;
        match self.store.version(subject, number) {
            Some(present) if Some(present.id) != candidate.id => Err(ApiError::new(
                ID_DOES_NOT_MATCH,
                format!(
                    "Version {number} of {subject} is already registered with id {}",
                    present.id
                ),
            )),
            _ => Ok(number),
        }
    }

    /// Finds or allocates the id.
    fn version_of(&self, subject: &Subject, candidate: Candidate) -> ApiResult<Version> {
        let (store, context) = (self.store, &subject.context);
        let is_equal = |stored: &StoredSchema| {
            let (given, content) = (&candidate.content, &stored.content);
            (&given.metadata, &given.rule_set) == (&content.metadata, &content.rule_set)
                && has_same_references(subject, given, content)
                && self.has_same_text(subject, &candidate, stored)
        };
        let find = || {
            let mut ids = store.ids_of_digest(context, candidate.digest).into_iter();
            ids.find(|id| store.schema(context, *id).is_some_and(|it| is_equal(it)))
        };
        let id = candidate.id.or_else(find).or_else(|| store.highest_id(context).checked_add(1));
        let id = id.ok_or_else(|| not_permitted(format!("Context {context} has no id left")))?;
        let schema = match store.schema(context, id) {
            Some(present) if is_equal(present) => Arc::clone(present),
            Some(_) => {
                return Err(not_permitted(format!(
                    "Overwrite new schema with id {id} is not permitted."
                )));
            }
            None => {
                let Candidate { content, digest, id: imported_id, .. } = candidate;
                let targets = content.references.iter().map(|it| it.target(context));
                let targets =
                    targets.filter_map(|(subject, number)| store.version(&subject, number));
                let targets = String::from_iter(targets.map(|it| it.schema.guid.as_str()));
                let guid = self.imported_guid();
                // Our own exports have GUIDs, so an import without one is from another registry.
                let foreign_digest = (imported_id.is_some() && guid.is_none()).then(OnceLock::new);
                let guid = guid.unwrap_or_else(|| content.guid(&targets));
                let canonical_digest = digest.into();
                Arc::new(StoredSchema { content, guid, canonical_digest, foreign_digest })
            }
        };
        Ok(Version { id, schema, is_deleted: false, extras: None })
    }

    /// Records name a schema by the GUID that the source registry gave it.
    fn imported_guid(&self) -> Option<String> {
        let body =
            self.request.object().ok().filter(|it| it.get("id").and_then(integer) > Some(0))?;
        let guid = body.get("guid")?.as_str()?.to_ascii_lowercase();
        (guid.len() == 36 && self.store.ids_of_guid(&guid).is_empty()).then_some(guid)
    }

    fn next_number(&self, subject: &Subject) -> ApiResult<i32> {
        let last = self.store.last_number(subject);
        last.checked_add(1)
            .ok_or_else(|| not_permitted(format!("Subject {subject} has no version left")))
    }

    fn complete(&self, subject: &Subject, candidate: &mut Candidate) {
        let latest = self.live_versions(subject).next_back().map(|(_, it)| &it.schema.content);
        contracts::complete(&mut candidate.content, latest, &candidate.config);
    }

    fn level(&self, config: &Object) -> Level {
        let level = config.get("compatibilityLevel").and_then(Value::as_str);
        level.and_then(Level::from_name).unwrap_or(self.policy.default_level)
    }

    /// The versions that the candidate must be compatible with, latest first.
    fn constraining(&self, subject: &Subject, candidate: &Candidate) -> Vec<(i32, &'a Version)> {
        let group = candidate.config.get("compatibilityGroup").and_then(Value::as_str);
        let is_in_group = |version: &Version| {
            group.is_none_or(|it| version.property(it) == candidate.content.property(it))
        };
        let versions =
            self.live_versions(subject).rev().filter(|(_, version)| is_in_group(version));
        versions.take(self.level(&candidate.config).version_count()).collect()
    }

    /// The messages about the first of these versions with which the candidate is incompatible.
    fn violations(
        &self,
        subject: &Subject,
        candidate: &Candidate,
        versions: Vec<(i32, &Version)>,
    ) -> Vec<String> {
        let level = self.level(&candidate.config);
        for (number, version) in versions.into_iter().filter(|_| level != Level::None) {
            let mut messages = match self
                .store
                .parse_stored(&subject.context, &version.schema.content)
            {
                Ok(old) => {
                    level.check(&candidate.parsed, &old).iter().map(ToString::to_string).collect()
                }
                Err(cause) => {
                    vec![format!("{{errorType:'INVALID_OLD_SCHEMA', description:'{cause}'}}")]
                }
            };
            if !messages.is_empty() {
                messages.push(format!("{{oldSchemaVersion: {number}}}"));
                messages.push(format!("{{compatibility: '{}'}}", level.name()));
                return messages;
            }
        }
        Vec::new()
    }
}

/// Also compares the formats.
fn has_same_references(subject: &Subject, one: &Content, other: &Content) -> bool {
    let targets = |content: &Content| {
        let references = content.references.iter();
        let mut targets =
            Vec::from_iter(references.map(|it| (it.name.clone(), it.target(&subject.context))));
        targets.sort();
        targets
    };
    one.format == other.format && targets(one) == targets(other)
}

pub(super) fn not_permitted(message: String) -> ApiError {
    ApiError::new(OPERATION_NOT_PERMITTED, message)
}
