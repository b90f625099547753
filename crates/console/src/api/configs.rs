//! The configuration of a topic or a broker, overrides first.

use axum::Json;
use axum::extract::Query;
use client::admin::{ConfigEntry, ConfigResource, ConfigSource};
use serde::{Deserialize, Serialize};

use super::topics::TopicQuery;
use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::http::list::{ListQuery, Page};

#[derive(Deserialize)]
pub(super) struct BrokerQuery {
    id: i32,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ConfigRow {
    name: String,
    /// None if it is sensitive, whatever the broker has sent.
    value: Option<String>,
    is_sensitive: bool,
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
    describe(&caller, "--topic", ConfigResource::topic(topic), &list).await
}

pub(super) async fn of_broker(
    caller: Caller,
    Query(BrokerQuery { id }): Query<BrokerQuery>,
    Query(list): Query<ListQuery>,
) -> Result<Json<Page<ConfigRow>>> {
    // The admin client would wait for the broker until its timeout.
    match caller.monitor.topology().await?.brokers.get(&id).map(|broker| broker.is_fenced) {
        None => Err(ApiError::not_found(format!("the cluster lists no broker {id}"))),
        Some(true) => Err(ApiError::unavailable(format!("broker {id} is fenced"))),
        Some(false) => describe(&caller, "--broker", ConfigResource::broker(id), &list).await,
    }
}

async fn describe(
    caller: &Caller,
    option: &str,
    resource: ConfigResource,
    list: &ListQuery,
) -> Result<Json<Page<ConfigRow>>> {
    let command =
        caller.settings.command("configs", &["--describe", "--all", option, &resource.name]);
    let described = caller.clients.admin.describe_configs(&[resource], true).await;
    let entries = described.into_values().next().transpose()?.unwrap_or_default();
    let rows = entries.into_iter().filter(|entry| list.matches(&entry.name)).map(ConfigRow::of);
    let page = list.page(rows.collect(), |a, b| match list.sort.as_str() {
        "name" => a.name.cmp(&b.name),
        _ => (a.source, &a.name).cmp(&(b.source, &b.name)),
    });
    Ok(Json(page.with_command(command)))
}

impl ConfigRow {
    fn of(ConfigEntry { name, value, is_sensitive, source, synonyms }: ConfigEntry) -> Self {
        let overridden = synonyms.into_iter().find(|synonym| synonym.source != source);
        // A synonym such as log.retention.hours has another unit.
        let inherited =
            overridden.filter(|it| it.name.rsplit('.').next() == name.rsplit('.').next());
        Self {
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
