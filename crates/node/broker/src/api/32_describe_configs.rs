//! DescribeConfigs (key 32), versions 1 to 4, and 0 for legacy clients: returns the configuration
//! of topics, brokers, groups and client metrics subscriptions, with the source of each value
//! (KIP-133, KIP-226).
//!
//! - Version 0 has an `is_default` flag, which is always false, as in Kafka 3.9.
//! - A broker describes its own configuration and, for an empty resource name, the cluster-wide
//!   broker configuration. The id of another broker gets INVALID_REQUEST.
//! - Controller listeners handle the request in the same way.
//! - The response includes synonyms and documentation only if the request enables them.
//! - A resource that the request lists several times with the same keys is described once, whereas
//!   Kafka describes it each time. Resources beyond the [`Limits`] of one request get
//!   INVALID_REQUEST.
//! - A logger is described only by its effective level (KIP-412).
//! - A broker adds its [`findings`] (problems that only this broker can see) and its tiered storage
//!   usage only if the request lists the corresponding key.
//! - Another broker can request a [`disk_probe`], which checks whether this broker's disks respond.
//!   The probe requires CLUSTER_ACTION on the cluster.

#[cfg(test)]
#[path = "32_describe_configs/tests.rs"]
mod tests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use config::reports::{Report, ReportedFinding, TierUsage, TieredTopic};
use config::{ConfigEntry, ConfigSource, DynamicConfig, Kind};
use context::authorization::{Operation, Resource};
use context::disk_probe::{self, DiskProbe};
use metadata::controller::{ApiError, check_topic_name};
use metadata::image::{ConfigResource, MetadataImage, ResourceKind};
use net::server::Handled;
use protocol::generated::describe_configs_request::DescribeConfigsResource;
use protocol::generated::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use protocol::generated::{DescribeConfigsRequest, DescribeConfigsResponse};
use protocol::{Collect, ErrorCode};

use crate::api::{Call, Unanswerable};
use crate::node_context::NodeContext;

/// The maximum number of times that one request may list the same resource with different keys.
const MENTIONS_MAX: usize = 8;
/// The maximum number of groups and client metrics subscriptions without a stored configuration
/// that one request may describe. The limit is needed because any made-up name gets a full
/// description with the default values.
const UNCONFIGURED_COUNT_MAX: usize = 10_000;

/// The counters that keep the size of a response proportional to the stored configurations. Without
/// limits, a request could cause a huge response, because a request entry of a few bytes yields a
/// description of several kilobytes.
#[derive(Default)]
struct Limits<'a> {
    mentions: BTreeMap<(ResourceKind, &'a str), usize>,
    unconfigured_count: usize,
}

pub(super) async fn handle(node: Arc<NodeContext>, call: Call) -> Result<Handled, Unanswerable> {
    let request: DescribeConfigsRequest<'_> = call.decode()?;
    if DiskProbe::is_requested(&request)
        && node.authorize(&call.context, Operation::ClusterAction, Resource::Cluster)
    {
        let directories = node.config.current().config().node.log_dirs.clone();
        let responds = node.disk_probe.responds(Arc::clone(&node.environment.disk), directories);
        let probed = responds.await.then(Vec::new).ok_or(ApiError::of(disk_probe::SILENT));
        let results = vec![result(&request.resources[0], &request, probed)];
        return call.answer(&DescribeConfigsResponse { throttle_time_ms: 0, results });
    }
    let published = node.metadata.current();
    // Skip repeated entries, because they could otherwise make the response arbitrarily large.
    let mut seen = BTreeSet::new();
    let once = request.resources.iter().filter(|asked| {
        let keys = asked.configuration_keys.as_deref();
        seen.insert((asked.resource_type, &*asked.resource_name, keys))
    });
    let mut limits = Limits::default();
    let results = once.map(|resource| {
        // Authorize before checking the limits, because a limit error would reveal whether a
        // resource has a stored configuration.
        let described = authorize(&node, &call, resource)
            .and_then(|()| limits.admit(resource, &published.image))
            .and_then(|()| describe(&node, resource, &published.image));
        result(resource, &request, described)
    });
    call.answer(&DescribeConfigsResponse {
        throttle_time_ms: call.throttle_time_ms(),
        results: results.collect(),
    })
}

impl<'a> Limits<'a> {
    fn admit(
        &mut self,
        asked: &'a DescribeConfigsResource<'_>,
        image: &MetadataImage,
    ) -> Result<(), ApiError> {
        let (kind, name) = (ResourceKind(asked.resource_type), &*asked.resource_name);
        let mentions = self.mentions.entry((kind, name)).or_default();
        *mentions += 1;
        if *mentions > MENTIONS_MAX {
            return Err(ApiError::invalid("The resource is named too many times."));
        }
        if matches!(kind, ResourceKind::GROUP | ResourceKind::CLIENT_METRICS) {
            let resource = ConfigResource { kind, name: name.to_owned() };
            if image.configs().of(&resource).is_none() {
                self.unconfigured_count += 1;
                if self.unconfigured_count > UNCONFIGURED_COUNT_MAX {
                    return Err(ApiError::invalid("The request names too many resources."));
                }
            }
        }
        Ok(())
    }
}

fn authorize(
    node: &NodeContext,
    call: &Call,
    asked: &DescribeConfigsResource<'_>,
) -> Result<(), ApiError> {
    let name = &*asked.resource_name;
    let (resource, refusal) = match ResourceKind(asked.resource_type) {
        ResourceKind::TOPIC => (Resource::Topic(name), ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        ResourceKind::GROUP => (Resource::Group(name), ErrorCode::GROUP_AUTHORIZATION_FAILED),
        _ => (Resource::Cluster, ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
    };
    if !node.authorize(&call.context, Operation::DescribeConfigs, resource) {
        return Err(ApiError::of(refusal));
    }
    Ok(())
}

fn describe(
    node: &NodeContext,
    asked: &DescribeConfigsResource<'_>,
    image: &MetadataImage,
) -> Result<Vec<ConfigEntry>, ApiError> {
    let (kind, name) = (ResourceKind(asked.resource_type), &*asked.resource_name);
    let config = node.config.current();
    let own = image.configs().of(&ConfigResource { kind, name: name.to_owned() });
    let own = own.into_iter().flatten();
    match kind {
        ResourceKind::TOPIC => {
            check_topic_name(name)?;
            match image.topics().by_name(name) {
                Some(_) => Ok(config.describe_topic(own)),
                None => Err(ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "")),
            }
        }
        ResourceKind::BROKER => describe_broker(node, &config, asked),
        ResourceKind::GROUP if name.is_empty() => {
            Err(ApiError::invalid("Group name must not be empty"))
        }
        ResourceKind::GROUP => Ok(config.describe_group(own)),
        ResourceKind::CLIENT_METRICS if name.is_empty() => {
            Err(ApiError::invalid("Client metrics subscription name must not be empty"))
        }
        ResourceKind::CLIENT_METRICS => Ok(DynamicConfig::describe_client_metrics(own)),
        ResourceKind::BROKER_LOGGER => describe_loggers(node, name),
        _ => Err(ApiError::of(ErrorCode::INVALID_REQUEST)),
    }
}

fn describe_broker(
    node: &NodeContext,
    config: &DynamicConfig,
    asked: &DescribeConfigsResource<'_>,
) -> Result<Vec<ConfigEntry>, ApiError> {
    let name = &*asked.resource_name;
    if name.is_empty() {
        return Ok(config.describe_cluster());
    }
    let own = node.identity.node_id;
    match name.parse::<i32>() {
        Ok(id) if id == own => {
            let mut entries = config.describe_broker();
            let location = config.config().remote_store.iter().flat_map(|store| store.location());
            entries.extend(location.map(|(key, value)| report_entry(key, value)));
            let is_named =
                |key: &str| asked.configuration_keys.iter().flatten().any(|it| it == key);
            if is_named(ReportedFinding::KEY) {
                let values = node.environment.findings.report().into_iter();
                entries.extend(values.map(|value| report_entry(ReportedFinding::KEY, value)));
            }
            if is_named(TierUsage::KEY) {
                let value = node.environment.findings.tier_usage_report();
                entries.extend(value.map(|value| report_entry(TierUsage::KEY, value)));
            }
            if is_named(TieredTopic::KEY) {
                let values = node.environment.findings.tiered_topics_report().into_iter();
                entries.extend(values.map(|value| report_entry(TieredTopic::KEY, value)));
            }
            Ok(entries)
        }
        Ok(_) => Err(ApiError::invalid(format!(
            "Unexpected broker id, expected {own} or empty string, but received {name}"
        ))),
        Err(_) => {
            Err(ApiError::invalid(format!("Broker id must be an integer, but it is: {name}")))
        }
    }
}

fn report_entry(key: &str, value: String) -> ConfigEntry {
    ConfigEntry {
        name: key.to_owned(),
        value: Some(value),
        source: ConfigSource::Default,
        is_sensitive: false,
        is_read_only: true,
        kind: None,
        doc: None,
        synonyms: Vec::new(),
    }
}

fn describe_loggers(node: &NodeContext, name: &str) -> Result<Vec<ConfigEntry>, ApiError> {
    let own = node.identity.node_id;
    match name.parse::<i32>() {
        _ if name.is_empty() => Err(ApiError::invalid("Broker id must not be empty")),
        Ok(id) if id == own => {
            let levels = node.environment.loggers.levels().into_iter();
            let described = levels.map(|(name, level)| ConfigEntry {
                name,
                value: Some(level.name().to_owned()),
                source: ConfigSource::Logger,
                is_sensitive: false,
                is_read_only: false,
                kind: None,
                doc: Some(Cow::Borrowed("")),
                synonyms: Vec::new(),
            });
            Ok(described.collect())
        }
        Ok(_) => Err(ApiError::invalid(format!(
            "Unexpected broker id, expected {own} but received {name}"
        ))),
        Err(_) => {
            Err(ApiError::invalid(format!("Broker id must be an integer, but it is: {name}")))
        }
    }
}

fn result<'a>(
    asked: &DescribeConfigsResource<'a>,
    request: &DescribeConfigsRequest<'_>,
    described: Result<Vec<ConfigEntry>, ApiError>,
) -> DescribeConfigsResult<'a> {
    let result = DescribeConfigsResult {
        resource_type: asked.resource_type,
        resource_name: asked.resource_name.clone(),
        ..DescribeConfigsResult::default()
    };
    let keys = asked.configuration_keys.iter().flatten();
    let keys: BTreeSet<&str> = keys.map(|key| &**key).collect_set();
    // Both a null key list and an empty key list request all keys.
    let is_asked = |name: &str| keys.is_empty() || keys.contains(name);
    match described {
        Ok(entries) => DescribeConfigsResult {
            configs: entries
                .into_iter()
                .filter(|entry| is_asked(&entry.name))
                .map(|entry| described_entry(entry, request))
                .collect(),
            ..result
        },
        Err(error) => DescribeConfigsResult {
            error_code: error.code,
            error_message: error.message.map(Into::into),
            ..result
        },
    }
}

fn described_entry<'a>(
    entry: ConfigEntry,
    request: &DescribeConfigsRequest<'_>,
) -> DescribeConfigsResourceResult<'a> {
    let synonyms = entry.synonyms.into_iter().filter(|_| request.include_synonyms);
    DescribeConfigsResourceResult {
        name: entry.name.into(),
        value: entry.value.map(Into::into),
        read_only: entry.is_read_only,
        config_source: entry.source.code(),
        is_sensitive: entry.is_sensitive,
        synonyms: synonyms
            .map(|synonym| DescribeConfigsSynonym {
                name: synonym.name.into(),
                value: synonym.value.map(Into::into),
                source: synonym.source.code(),
            })
            .collect(),
        is_default: false,
        config_type: entry.kind.map_or(UNKNOWN_TYPE, Kind::code),
        documentation: entry
            .doc
            .filter(|_| request.include_documentation || entry.source == ConfigSource::Logger),
    }
}

const UNKNOWN_TYPE: i8 = 0;
