//! The replacements of `decoding` and `encoding` in a build without the feature `schemas`.

use std::borrow::Cow;

use anyhow::{Error, Result, ensure};
use client::{ConsumerRecord, Properties, Record};

use super::Format;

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
