//! The replacements of `decoding`, `encoding` and `subjects` in a build without the feature
//! `schemas`.

use std::borrow::Cow;
use std::collections::BTreeMap;

use anyhow::{Error, Result, ensure};
use client::{ConsumerRecord, Properties, Record};

use super::{Decoded, Field, Format};

fn refusal() -> Error {
    process::omitted::error("a record format with a schema", "schemas")
}

#[derive(Debug)]
pub struct Decoder;

#[derive(Debug)]
pub enum GivenSchema {}

pub enum Encoder {}

pub fn is_registry_failure(_: &Error) -> bool {
    false
}

impl Decoder {
    pub fn configure(_: &Properties, has_key: bool, has_value: bool) -> Result<Self> {
        ensure!(!has_key && !has_value, refusal());
        Ok(Self)
    }

    pub fn decode<'a>(&self, record: &'a ConsumerRecord) -> Result<Cow<'a, ConsumerRecord>> {
        Ok(Cow::Borrowed(record))
    }
}

impl GivenSchema {
    pub(crate) fn read_all(_: Format, _: &Properties, _has_key: bool) -> Result<Vec<Self>> {
        Err(refusal())
    }

    pub(crate) async fn into_encoder(self) -> Result<Encoder> {
        match self {}
    }
}

impl Encoder {
    pub async fn encode(&self, _: &mut Record, _number: u64) -> Result<()> {
        match *self {}
    }
}

#[derive(Debug)]
pub enum Subjects {}

impl Subjects {
    pub fn new(_: BTreeMap<String, String>) -> Result<Self> {
        Err(refusal().context("use the cluster's schema registry; --raw skips it"))
    }

    pub fn decode(&self, _: &ConsumerRecord, _: Field) -> Result<Option<Decoded>> {
        match *self {}
    }

    pub async fn ids(&self, _: &str, _: Field, _with_earlier: bool) -> Result<Vec<u32>> {
        match *self {}
    }

    pub fn encode(&self, _: u32, _: &str) -> Result<Result<Vec<u8>, String>> {
        match *self {}
    }
}
