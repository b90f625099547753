//! Reports to `klamm cluster health` that a broker refuses records which may be valid, because it
//! cannot check their schemas.
//!
//! Only a refused batch raises the finding, so a registry that no topic needs may be down.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use config::SchemaValidation;
use context::findings::{Finding, Findings, RaisedFinding};
use context::schemas::{SchemaValidator, Verdict};
use net::BoxFuture;
use protocol::health_checks;
use protocol::records::StoredRecords;
use protocol::sync::lock;
use tokio::time::{Instant, sleep_until};

/// The lifetime of a finding. Producers retry much more often, so it lasts as long as they fail.
const DURATION: Duration = Duration::from_secs(30);

/// The finding of each topic, with the time at which it ends.
type Raised = Arc<Mutex<BTreeMap<String, (RaisedFinding, Instant)>>>;

#[derive(Debug)]
struct Reporting {
    /// `None` if the broker has no registry.
    validator: Option<Arc<dyn SchemaValidator>>,
    node_id: i32,
    findings: Findings,
    raised: Raised,
}

pub(super) fn reporting(
    validator: Option<Arc<dyn SchemaValidator>>,
    node_id: i32,
    findings: &Findings,
) -> Arc<dyn SchemaValidator> {
    Arc::new(Reporting {
        validator,
        node_id,
        findings: findings.clone(),
        raised: Raised::default(),
    })
}

impl SchemaValidator for Reporting {
    fn validate<'a>(
        &'a self,
        topic: &'a str,
        rules: SchemaValidation,
        records: StoredRecords<'a>,
    ) -> BoxFuture<'a, Verdict> {
        let validating = self.validator.as_ref().map(|it| it.validate(topic, rules, records));
        Box::pin(async move {
            let verdict = match validating {
                Some(validating) => validating.await,
                None => Err("this broker has no usable confluent.schema.registry.url".to_owned()),
            };
            verdict.inspect_err(|reason| self.report(topic, reason))
        })
    }
}

impl Reporting {
    fn report(&self, topic: &str, reason: &str) {
        let (mut raised, end) = (lock(&self.raised), Instant::now() + DURATION);
        if let Some((_, current_end)) = raised.get_mut(topic) {
            *current_end = end;
            return;
        }
        let next_step = match self.validator {
            Some(_) => "Start the schema registry, and check that the broker can reach it.",
            None => {
                "Set confluent.schema.registry.url on every broker and restart them, or turn \
                     off the topic's confluent.*.schema.validation."
            }
        };
        let finding = self.findings.raise(Finding {
            check: health_checks::SCHEMA_VALIDATION_FAILING,
            is_critical: true,
            message: format!(
                "Broker {} has refused records of {topic} in the last {} s, because it cannot \
                 validate their schemas: {reason}.",
                self.node_id,
                DURATION.as_secs()
            ),
            next_step: next_step.to_owned(),
            partitions: Vec::new(),
        });
        raised.insert(topic.to_owned(), (finding, end));
        net::spawn(withdraw(Arc::clone(&self.raised), topic.to_owned(), end));
    }
}

async fn withdraw(raised: Raised, topic: String, mut end: Instant) {
    loop {
        sleep_until(end).await;
        let mut raised = lock(&raised);
        match raised.get(&topic) {
            Some((_, later)) if *later > end => end = *later,
            _ => return drop(raised.remove(&topic)),
        }
    }
}
