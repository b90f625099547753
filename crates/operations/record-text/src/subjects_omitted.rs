//! The replacement of `subjects` in a build without the feature `schemas`.

use std::collections::BTreeMap;

use client::{Bytes, Record};

use crate::error::LineError;
use crate::{Content, Field, RegistryError, Stated, WithSchema};

/// Access to a schema registry, which this build cannot have.
#[derive(Debug)]
pub enum Subjects {}

/// The versions of a topic's subject.
#[derive(Debug, Default)]
pub struct Subject;

impl Subject {
    pub(crate) const fn exists(&self) -> bool {
        false
    }

    pub(crate) const fn admit(&self, _: &Record, _: Field) -> Result<(), LineError> {
        Ok(())
    }
}

impl Subjects {
    pub fn new(_: BTreeMap<String, String>) -> Result<Self, RegistryError> {
        let message = "this build omits the feature `schemas`, so it cannot use the registry";
        Err(RegistryError { message: message.to_owned(), has_unknown_ids: false })
    }

    pub fn decode(
        &self,
        _: &str,
        _: &impl Content,
        _: Field,
    ) -> Result<Option<WithSchema>, RegistryError> {
        match *self {}
    }

    pub(crate) fn shown(
        &self,
        _: &str,
        _: &impl Content,
        _: Field,
        _has_dates: bool,
    ) -> Option<(String, String)> {
        match *self {}
    }

    pub(crate) fn failure(&self) -> Option<RegistryError> {
        match *self {}
    }

    pub(crate) async fn subject(
        &self,
        _: &str,
        _: Field,
        _: bool,
    ) -> Result<Subject, RegistryError> {
        match *self {}
    }

    pub(crate) fn reproduces(&self, _: &WithSchema, _: &[u8]) -> bool {
        match *self {}
    }

    pub(crate) fn encode_latest(&self, _: &Subject, _: Field, _: &str) -> Result<Bytes, LineError> {
        match *self {}
    }

    pub(crate) fn copy(
        &self,
        _: &Subject,
        Stated { field, id, hash, json, bytes }: Stated<'_>,
        _: &mut Record,
    ) -> Result<(), LineError> {
        let _ = (field, id, hash, json, bytes);
        match *self {}
    }
}
