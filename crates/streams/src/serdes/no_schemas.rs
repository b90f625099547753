//! The interface of `schemas.rs` without the feature `schemas`.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::Header;

use crate::error::Result;

#[derive(Clone, Default)]
pub(crate) struct Schemas(());

impl Schemas {
    pub(crate) fn read(_: &mut BTreeMap<String, String>, _: &str) -> Result<Self> {
        Ok(Self(()))
    }

    pub(crate) fn use_mock(_: &str) {}

    pub(crate) fn run_job<T>(&self, job: impl FnOnce() -> T) -> T {
        job()
    }

    pub(crate) fn stop_retries(&self) {}
}

pub(crate) fn has_failed() -> bool {
    false
}

pub(crate) fn in_store<T>(_: &Arc<str>, _: bool, call: impl FnOnce() -> T) -> T {
    call()
}

pub(crate) fn in_input<T>(_: &Arc<str>, _: bool, _: &[Header], call: impl FnOnce() -> T) -> T {
    call()
}

pub(crate) fn in_output<T>(
    _: &Arc<str>,
    _: bool,
    _: &mut Vec<Header>,
    call: impl FnOnce() -> T,
) -> T {
    call()
}
