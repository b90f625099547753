//! Requests the [reports](config::reports) of a Klamm broker about itself, such as its damaged
//! segments. The same request tells whether the broker has a balancer and can validate schemas.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use client::TopicPartition;
use client::exception::Exception;
use client::probe::Probe;
use config::reports::{Report, ReportedFinding, TieredTopic};
use net::transport::Address;
use protocol::generated::DescribeConfigsRequest;
use protocol::generated::describe_configs_request::DescribeConfigsResource;
use protocol::{Collect, ErrorCode};

use super::TierUsage;
use super::findings::{Finding, Severity};

const BROKER: i8 = 4;
const REGISTRY_KEY: &str = "confluent.schema.registry.url";
const BALANCER_KEY: &str = "klamm.balancer.mode";

/// The report of a broker about itself.
pub struct Description {
    pub findings: Vec<Finding>,
    pub has_schema_registry: bool,
    pub has_balancer: bool,
    pub tier_usage: Option<TierUsage>,
    pub remote_bytes: BTreeMap<String, u64>,
}

pub async fn describe(probe: &Probe, (id, address): (i32, &Address)) -> Result<Description> {
    let resource = DescribeConfigsResource {
        resource_type: BROKER,
        resource_name: id.to_string().into(),
        configuration_keys: Some(
            [ReportedFinding::KEY, TierUsage::KEY, TieredTopic::KEY, REGISTRY_KEY, BALANCER_KEY]
                .map(Into::into)
                .into(),
        ),
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let response = probe.send(address, &request).await?;
    let result = response.decode()?.results.pop().context("the response is empty")?;
    if result.error_code != ErrorCode::NONE {
        bail!(Exception::of_code(result.error_code.0, None).message);
    }
    let entries = result.configs.iter().filter(|entry| entry.name == ReportedFinding::KEY);
    let findings = entries.map(|entry| parse(id, entry.value.as_deref()?));
    // A key that is set but unknown has no type.
    let knows = |key| result.configs.iter().any(|it| it.name == key && it.config_type > 0);
    let (has_schema_registry, has_balancer) = (knows(REGISTRY_KEY), knows(BALANCER_KEY));
    let findings = findings.collect::<Option<Vec<_>>>().context("a finding is malformed")?;
    let tier_usage = result.configs.iter().find(|entry| entry.name == TierUsage::KEY);
    let tier_usage = tier_usage.and_then(|entry| TierUsage::parse(entry.value.as_deref()?));
    let topics = result.configs.iter().filter(|entry| entry.name == TieredTopic::KEY);
    let topics = topics.filter_map(|entry| TieredTopic::parse(entry.value.as_deref()?));
    let remote_bytes = topics.map(|it| (it.topic, it.remote_bytes)).collect_map();
    Ok(Description { findings, has_schema_registry, has_balancer, tier_usage, remote_bytes })
}

fn parse(broker_id: i32, json: &str) -> Option<Finding> {
    let reported = ReportedFinding::parse(json)?;
    let printable = |text: &str| text.replace(char::is_control, " ");
    let partitions = reported.partitions.into_iter();
    Some(Finding {
        severity: match (reported.is_critical, Severity::of(&reported.check)) {
            (true, _) => Severity::Critical,
            (false, Severity::Info) => Severity::Info,
            (false, _) => Severity::Warning,
        },
        check: printable(&reported.check),
        message: printable(&reported.message),
        next_step: printable(&reported.next_step),
        command: None,
        nodes: vec![broker_id],
        partitions: partitions.map(|(topic, index)| TopicPartition::new(topic, index)).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_that_is_not_critical_has_the_severity_of_its_check() {
        let severity = |check: &str, is_critical| {
            let json = format!(
                r#"{{"check":"{check}","isCritical":{is_critical},
                    "message":"","nextStep":"","partitions":[]}}"#
            );
            parse(1, &json).unwrap().severity
        };
        assert_eq!(severity("unbalanced", false), Severity::Info);
        assert_eq!(severity("of-a-later-release", false), Severity::Warning);
        assert_eq!(severity("unbalanced", true), Severity::Critical);
    }
}
