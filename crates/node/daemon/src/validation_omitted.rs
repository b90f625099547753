//! The replacement of `validation` in a build without the feature `schemas`.
//!
//! Invariant: a topic that validates its records accepts none on this broker.

use std::sync::Arc;

use config::{BrokerConfig, SchemaValidation};
use context::findings::{Finding, Findings, RaisedFinding};
use context::schemas::{SchemaValidator, Verdict};
use net::BoxFuture;
use protocol::health_checks;
use protocol::records::StoredRecords;

const REASON: &str = "this broker was built without the feature `schemas`";

#[derive(Debug)]
struct Refusal {
    _finding: Option<RaisedFinding>,
}

pub(super) fn validator(
    config: &BrokerConfig,
    findings: &Findings,
) -> Option<Arc<dyn SchemaValidator>> {
    // If the URL is set, `cluster health` would otherwise assume that the broker can validate.
    let has_url = config.settings().schema_registry().contains_key("schema.registry.url");
    let finding = has_url.then(|| {
        tracing::warn!("cannot validate schemas: {REASON}");
        findings.raise(Finding {
            check: health_checks::SCHEMA_VALIDATION_OMITTED,
            is_critical: false,
            message: format!(
                "Broker {} was built without the feature `schemas`, so it accepts no record for a \
                 topic that requires schemas.",
                config.node.id
            ),
            next_step: "Install Klamm with that feature on the broker, and restart it.".into(),
            partitions: Vec::new(),
        })
    });
    Some(Arc::new(Refusal { _finding: finding }))
}

impl SchemaValidator for Refusal {
    fn validate<'a>(
        &'a self,
        _: &'a str,
        _: SchemaValidation,
        _: StoredRecords<'a>,
    ) -> BoxFuture<'a, Verdict> {
        Box::pin(async { Err(REASON.to_owned()) })
    }
}
