//! The configuration of a topic or a broker, overrides first.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::Query;
use client::Address;
use client::admin::{ConfigEntry, ConfigResource, ConfigResourceType, ConfigSource};
use protocol::Collect;
use protocol::generated::DescribeConfigsRequest;
use protocol::generated::describe_configs_request::DescribeConfigsResource;
use serde::{Deserialize, Serialize};

use super::topics::TopicQuery;
use crate::changes::is_restricted;
use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::http::list::{ListQuery, Page};

#[derive(Deserialize)]
pub(super) struct BrokerQuery {
    id: String,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ConfigRow {
    name: String,
    /// None if it is sensitive, whatever the broker has sent.
    value: Option<String>,
    is_sensitive: bool,
    is_editable: bool,
    source: Source,
    /// The value that this one overrides.
    inherited: Option<String>,
}

/// The origin of a value, in the order of precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
enum Source {
    Topic,
    Broker,
    Cluster,
    File,
    Default,
}

pub(super) async fn of_topic(
    caller: Caller,
    Query(TopicQuery { topic }): Query<TopicQuery>,
    Query(list): Query<ListQuery>,
) -> Result<Json<Page<ConfigRow>>> {
    describe(&caller, "--topic", ConfigResource::topic(topic), &BTreeSet::new(), &list).await
}

pub(super) async fn of_broker(
    caller: Caller,
    Query(BrokerQuery { id }): Query<BrokerQuery>,
    Query(list): Query<ListQuery>,
) -> Result<Json<Page<ConfigRow>>> {
    let unknown = || ApiError::not_found(format!("the cluster lists no broker {id}"));
    let id: i32 = id.parse().map_err(|_| unknown())?;
    // The admin client would wait for the broker until its timeout.
    let read_only = match caller.monitor.topology().await?.brokers.get(&id) {
        None => Err(unknown()),
        Some(it) if it.is_fenced => Err(ApiError::unavailable(format!("broker {id} is fenced"))),
        Some(it) => read_only_keys(&caller, id, &it.address).await,
    };
    describe(&caller, "--broker", ConfigResource::broker(id), &read_only?, &list).await
}

/// The keys that change only with a restart. A [`ConfigEntry`] does not have this flag.
async fn read_only_keys(caller: &Caller, id: i32, address: &Address) -> Result<BTreeSet<String>> {
    let resources = vec![DescribeConfigsResource {
        resource_type: ConfigResourceType::Broker as i8,
        resource_name: id.to_string().into(),
        configuration_keys: None,
    }];
    let request = DescribeConfigsRequest { resources, ..Default::default() };
    let response = caller.clients.probe.send(address, &request).await?;
    let entries = response.decode()?.results.into_iter().flat_map(|result| result.configs);
    Ok(entries.filter(|entry| entry.read_only).map(|entry| entry.name.into_owned()).collect_set())
}

async fn describe(
    caller: &Caller,
    option: &str,
    resource: ConfigResource,
    read_only: &BTreeSet<String>,
    list: &ListQuery,
) -> Result<Json<Page<ConfigRow>>> {
    let command =
        caller.settings.command("configs", &["--describe", "--all", option, &resource.name]);
    let described = caller.clients.admin.describe_configs(&[resource], true).await;
    let entries = described.into_values().next().transpose()?.unwrap_or_default();
    let rows = entries.into_iter().filter(|entry| list.matches(&entry.name));
    let rows = rows.map(|entry| ConfigRow::of(entry, read_only));
    let page = list.page(rows.collect(), |a, b| match list.sort.as_str() {
        "name" => a.name.cmp(&b.name),
        _ => (a.source, &a.name).cmp(&(b.source, &b.name)),
    });
    Ok(Json(page.with_command(command)))
}

impl ConfigRow {
    fn of(entry: ConfigEntry, read_only: &BTreeSet<String>) -> Self {
        let ConfigEntry { name, value, is_sensitive, source, synonyms } = entry;
        // Keys without a static form, such as throttle rates, may be reported as read-only.
        let is_dynamic = source == ConfigSource::DynamicBroker || !read_only.contains(&name);
        let overridden = synonyms.into_iter().find(|synonym| synonym.source != source);
        // A synonym such as log.retention.hours has another unit.
        let inherited =
            overridden.filter(|it| it.name.rsplit('.').next() == name.rsplit('.').next());
        Self {
            is_editable: is_dynamic && !is_restricted(&name),
            name,
            value: value.filter(|_| !is_sensitive),
            is_sensitive,
            source: match source {
                ConfigSource::DynamicTopic => Source::Topic,
                ConfigSource::DynamicBroker => Source::Broker,
                ConfigSource::DynamicDefaultBroker => Source::Cluster,
                ConfigSource::StaticBroker => Source::File,
                _ => Source::Default,
            },
            inherited: inherited.and_then(|synonym| synonym.value).filter(|_| !is_sensitive),
        }
    }
}
