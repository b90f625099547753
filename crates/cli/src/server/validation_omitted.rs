//! The replacement of `validation` in a build without the feature `schemas`.
//!
//! Invariant: a topic that validates its records accepts none on this broker.

use std::pin::Pin;
use std::sync::Arc;

use config::{BrokerConfig, SchemaValidation};
use context::schemas::{SchemaValidator, Verdict};
use protocol::records::StoredRecords;

const REASON: &str = "this broker was built without the feature `schemas`";

#[derive(Debug)]
struct Refusal;

pub(super) fn validator(config: &BrokerConfig) -> Option<Arc<dyn SchemaValidator>> {
    if config.settings().schema_registry().contains_key("schema.registry.url") {
        tracing::warn!("cannot validate schemas: {REASON}");
    }
    Some(Arc::new(Refusal))
}

impl SchemaValidator for Refusal {
    fn validate<'a>(
        &'a self,
        _: &'a str,
        _: SchemaValidation,
        _: StoredRecords<'a>,
    ) -> Pin<Box<dyn Future<Output = Verdict> + Send + 'a>> {
        Box::pin(async { Err(REASON.to_owned()) })
    }
}
