//! The problems that a Klamm broker reports about itself, such as a damaged segment.
//!
//! They are the values of two read-only broker keys. Apache Kafka does not know those keys, and
//! returns none. The same request tells whether the broker can validate schemas, and its usage of
//! tiered storage.

use anyhow::{Context, Result, bail};
use client::TopicPartition;
use client::exception::Exception;
use client::probe::Probe;
use net::transport::Address;
use protocol::ErrorCode;
use protocol::generated::DescribeConfigsRequest;
use protocol::generated::describe_configs_request::DescribeConfigsResource;
use serde_json::Value;

use super::TierUsage;
use super::findings::{Finding, Severity};

const BROKER: i8 = 4;
const KEY: &str = "klamm.findings";
const NOTES_KEY: &str = "klamm.notes";
const REGISTRY_KEY: &str = "confluent.schema.registry.url";
const BALANCER_KEY: &str = "klamm.balancer.mode";
const TIER_USAGE_KEY: &str = "klamm.remote.storage.usage";

/// The report of a broker about itself.
pub struct Description {
    pub findings: Vec<Finding>,
    pub has_schema_registry: bool,
    pub has_balancer: bool,
    pub tier_usage: Option<TierUsage>,
}

pub async fn describe(probe: &Probe, (id, address): (i32, &Address)) -> Result<Description> {
    let resource = DescribeConfigsResource {
        resource_type: BROKER,
        resource_name: id.to_string().into(),
        configuration_keys: Some(
            [KEY, NOTES_KEY, REGISTRY_KEY, TIER_USAGE_KEY, BALANCER_KEY].map(Into::into).into(),
        ),
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let response = probe.send(address, &request).await?;
    let result = response.decode()?.results.pop().context("the response is empty")?;
    if result.error_code != ErrorCode::NONE {
        bail!(Exception::of_code(result.error_code.0, None).message);
    }
    let entries =
        result.configs.iter().filter(|entry| entry.name == KEY || entry.name == NOTES_KEY);
    let findings = entries.map(|entry| parse(id, entry.value.as_deref()?, entry.name == NOTES_KEY));
    // A key that is set but unknown has no type.
    let knows = |key| result.configs.iter().any(|it| it.name == key && it.config_type > 0);
    let (has_schema_registry, has_balancer) = (knows(REGISTRY_KEY), knows(BALANCER_KEY));
    let findings = findings.collect::<Option<Vec<_>>>().context("a finding is malformed")?;
    let tier_usage = result.configs.iter().find(|entry| entry.name == TIER_USAGE_KEY);
    let tier_usage = tier_usage.and_then(|entry| TierUsage::parse(entry.value.as_deref()?));
    Ok(Description { findings, has_schema_registry, has_balancer, tier_usage })
}

fn parse(broker_id: i32, json: &str, is_note: bool) -> Option<Finding> {
    let object: Value = serde_json::from_str(json).ok()?;
    let text = |field: &str| Some(object[field].as_str()?.replace(char::is_control, " "));
    let is_critical = object["isCritical"].as_bool()?;
    let pairs: Vec<(String, i32)> = serde_json::from_value(object["partitions"].clone()).ok()?;
    Some(Finding {
        severity: match (is_critical, is_note) {
            (true, _) => Severity::Critical,
            (false, false) => Severity::Warning,
            (false, true) => Severity::Info,
        },
        check: text("check")?,
        message: text("message")?,
        next_step: text("nextStep")?,
        command: None,
        nodes: vec![broker_id],
        partitions: pairs.into_iter().map(|(topic, id)| TopicPartition::new(topic, id)).collect(),
    })
}
