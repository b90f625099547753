//! The routes `/config` and `/mode`. A scope is a subject, a context, or the whole registry.

use schema_formats::Level;
use serde_json::{Value, json};

use super::error::{
    ApiError, ApiResult, BAD_REQUEST, CONFIG_NOT_SET, INVALID_COMPATIBILITY_LEVEL, INVALID_MODE,
    INVALID_SUBJECT, MODE_NOT_SET,
};
use super::registration::not_permitted;
use super::{Call, Outcome, respond, respond_after};
use crate::store::{Entry, Key, Mode, Object, Subject};

/// The name of the level in responses and records. Requests call it `compatibility`.
const LEVEL: &str = "compatibilityLevel";

type TypeTest = fn(&Value) -> bool;

/// The other settings, each with the test of its type.
const SETTINGS: [(&str, TypeTest); 11] = [
    ("alias", Value::is_string),
    ("compatibilityGroup", Value::is_string),
    ("compatibilityPolicy", Value::is_string),
    ("defaultMetadata", Value::is_object),
    ("defaultRuleSet", Value::is_object),
    ("normalize", Value::is_boolean),
    ("overrideMetadata", Value::is_object),
    ("overrideRuleSet", Value::is_object),
    ("validateFields", Value::is_boolean),
    ("validateNewSchemas", Value::is_boolean),
    ("validateRules", Value::is_boolean),
];

impl Call<'_> {
    pub(super) fn get_config(&self, scope: &Subject) -> ApiResult<Outcome> {
        match self.store.own_config(scope) {
            _ if self.inherits(scope) => respond(self.effective_config(scope)),
            Some(own) => respond(own.clone()),
            None => Err(ApiError::new(
                CONFIG_NOT_SET,
                format!("Subject '{scope}' does not have subject-level compatibility configured"),
            )),
        }
    }

    /// Changes the settings that the request has, and returns them.
    pub(super) fn put_config(&self, scope: &Subject) -> ApiResult<Outcome> {
        let body = Value::Object(self.request.object()?);
        let mut given = Object::new();
        for (name, has_type) in SETTINGS.into_iter().filter(|(name, _)| !body[name].is_null()) {
            if !has_type(&body[name]) {
                return Err(ApiError::new(BAD_REQUEST, format!("{name} has the wrong type")));
            }
            given.insert(name.to_owned(), body[name].clone());
        }
        let mut config = self.store.own_config(scope).cloned().unwrap_or_default();
        config.extend(given.clone());
        let level = [&body["compatibility"], &body[LEVEL]].into_iter().find(|it| !it.is_null());
        if level.is_some() || given.is_empty() {
            let level =
                level.and_then(Value::as_str).and_then(Level::from_name).ok_or_else(|| {
                    let names = Level::ALL.map(Level::name).join(", ");
                    ApiError::new(
                        INVALID_COMPATIBILITY_LEVEL,
                        format!("Invalid compatibility level. Valid values are {names}"),
                    )
                })?;
            config.insert(LEVEL.to_owned(), level.name().into());
            given.insert("compatibility".to_owned(), level.name().into());
        }
        expect_valid(scope)?;
        self.expect_writable(scope)?;
        respond_after(vec![(Key::Config(scope.clone()), Some(Entry::Config(config)))], given)
    }

    /// Returns the deleted configuration.
    pub(super) fn delete_config(&self, scope: &Subject) -> ApiResult<Outcome> {
        let own = self.store.own_config(scope).cloned();
        let deleted = if is_global(scope) { Some(self.effective_config(scope)) } else { own };
        let deleted = deleted.ok_or_else(|| ApiError::subject_not_found(scope))?;
        self.expect_writable(scope)?;
        respond_after(vec![(Key::Config(scope.clone()), None)], deleted)
    }

    pub(super) fn get_mode(&self, scope: &Subject) -> ApiResult<Outcome> {
        let mode = if self.inherits(scope) {
            Some(self.store.mode(scope))
        } else {
            self.store.own_mode(scope)
        };
        let mode = mode.ok_or_else(|| {
            ApiError::new(
                MODE_NOT_SET,
                format!("Subject '{scope}' does not have subject-level mode configured"),
            )
        })?;
        respond(describe(mode))
    }

    pub(super) fn put_mode(&self, scope: &Subject) -> ApiResult<Outcome> {
        let mode =
            self.request.object()?.get("mode").and_then(Value::as_str).and_then(Mode::from_name);
        let mode = mode.ok_or_else(|| {
            ApiError::new(
                INVALID_MODE,
                "Invalid mode. Valid values are READWRITE, READONLY, READONLY_OVERRIDE and IMPORT.",
            )
        })?;
        expect_valid(scope)?;
        self.expect_mutable_mode()?;
        let is_unchecked = self.request.flag("force") || self.store.mode(scope) == Mode::Import;
        if mode == Mode::Import
            && !is_unchecked
            && self
                .store
                .all_versions()
                .any(|((subject, _), it)| !it.is_deleted && scope.covers(subject))
        {
            return Err(not_permitted(
                "Cannot import since found existing subjects; set force=true".into(),
            ));
        }
        respond_after(vec![(Key::Mode(scope.clone()), Some(Entry::Mode(mode)))], describe(mode))
    }

    /// Returns the deleted mode.
    pub(super) fn delete_mode(&self, scope: &Subject) -> ApiResult<Outcome> {
        let deleted = self.store.own_mode(scope).or(is_global(scope).then_some(Mode::ReadWrite));
        let deleted = deleted.ok_or_else(|| ApiError::subject_not_found(scope))?;
        self.expect_mutable_mode()?;
        respond_after(vec![(Key::Mode(scope.clone()), None)], describe(deleted))
    }

    fn inherits(&self, scope: &Subject) -> bool {
        is_global(scope) || self.request.flag("defaultToGlobal")
    }

    fn effective_config(&self, scope: &Subject) -> Object {
        let mut config = self.store.config(scope);
        config.entry(LEVEL).or_insert_with(|| self.policy.default_level.name().into());
        config
    }

    fn expect_mutable_mode(&self) -> ApiResult<()> {
        let refusal =
            || not_permitted("Mode changes are not allowed; set mode.mutability=true".into());
        self.policy.is_mode_mutable.then_some(()).ok_or_else(refusal)
    }
}

fn is_global(scope: &Subject) -> bool {
    scope.to_string().is_empty()
}

fn expect_valid(scope: &Subject) -> ApiResult<()> {
    let is_valid = scope.is_valid() || scope.name.is_empty() && !scope.context.contains(':');
    let invalid =
        || ApiError::new(INVALID_SUBJECT, format!("The specified subject '{scope}' is not valid."));
    is_valid.then_some(()).ok_or_else(invalid)
}

fn describe(mode: Mode) -> Value {
    json!({"mode": mode.name()})
}
