//! Configurations of topics, brokers, their loggers, groups and client metrics, which are described
//! and changed value by value.

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail};
use client::admin::{ConfigOp, ConfigResource, ConfigResourceType, ConfigSource};
use client::exception::Exception;
use inspection::administration::Administration;
use inspection::failure;
use metadata::controller::check_topic_name;
use protocol::Collect;
use terminal::measures::join;
use terminal::output::Output;

use super::changes::Changes;
use super::entities::EntityType;
use super::entry;

/// Describes one entity or all of its type: the values that are set for them, or all values.
///
/// # Errors
/// When the cluster refuses.
pub(super) async fn describe(
    cluster: &Administration,
    entity_type: EntityType,
    name: Option<&str>,
    all: bool,
    out: &mut dyn Output,
) -> Result<()> {
    if let Some(name) = name
        && !all
        && !exists(cluster, entity_type, name).await?
    {
        writeln!(
            out,
            "The {} '{name}' doesn't exist and doesn't have dynamic config.",
            entity_type.singular()
        )?;
        return Ok(());
    }
    let names = match name {
        Some(name) => vec![name.to_owned()],
        None => names_of_type(cluster, entity_type).await?,
    };
    for name in names {
        out.heading(&heading(entity_type, &name, all))?;
        let resource = resource(entity_type, &name)?;
        let mut entries = cluster.settings(resource, true).await?;
        let own = own_source(entity_type, &name);
        entries.retain(|entry| all || own.is_none_or(|own| entry.source == own));
        let entity = entity_type.object(&name).finish();
        let rows = entries.iter().map(|entry| entry::object(&entity, entry));
        out.rows(rows, || {
            let lines = entries.iter().map(|entry| entry::line(entry) + "\n");
            lines.collect()
        })?;
    }
    Ok(())
}

/// Changes the configuration of an entity; an empty name is the default of brokers.
///
/// # Errors
/// When the cluster refuses.
pub(super) async fn alter(
    cluster: &Administration,
    entity_type: EntityType,
    name: &str,
    changes: Changes,
) -> Result<()> {
    let resource = resource(entity_type, name)?;
    let deleted = changes.delete.into_iter().map(ConfigOp::delete);
    let set = changes.set.into_iter();
    let set = set.map(|(name, value)| ConfigOp::set(name, value));
    let operations = deleted.chain(set).collect();
    cluster.configure([(resource, operations)]).await
}

/// Changes the levels of loggers, which must exist on the broker.
///
/// # Errors
/// When it has not, or refuses.
pub(super) async fn alter_loggers(
    cluster: &Administration,
    broker: &str,
    changes: Changes,
) -> Result<()> {
    let there = cluster.settings(resource(EntityType::BrokerLogger, broker)?, false).await?;
    let there = there.into_iter().map(|entry| entry.name).collect_set();
    let deleted = changes.delete.iter();
    let missing = deleted.chain(changes.set.keys());
    let missing: Vec<_> = missing.filter(|name| !there.contains(*name)).collect();
    if !missing.is_empty() {
        let message = format!("Invalid broker logger(s): {}", join(missing));
        return Err(Exception::illegal_argument(message).into());
    }
    alter(cluster, EntityType::BrokerLogger, broker, changes).await
}

async fn exists(cluster: &Administration, entity_type: EntityType, name: &str) -> Result<bool> {
    Ok(match entity_type {
        EntityType::Topic => {
            check_topic_name(name)
                .map_err(|error| Exception::illegal_argument(error.message.unwrap_or_default()))?;
            topics(cluster).await?.iter().any(|topic| topic == name)
        }
        EntityType::Broker | EntityType::BrokerLogger => {
            name.is_empty() || cluster.node_ids().await?.iter().any(|id| id.to_string() == name)
        }
        EntityType::Group => {
            groups(cluster).await?.contains(name)
                // Without a list of configured groups, any name may be one.
                || configured_groups(cluster).await?.is_none_or(|groups| groups.contains(name))
        }
        _ => cluster
            .configured_names(ConfigResourceType::ClientMetrics)
            .await?
            .iter()
            .any(|each| each == name),
    })
}

async fn names_of_type(cluster: &Administration, entity_type: EntityType) -> Result<Vec<String>> {
    Ok(match entity_type {
        EntityType::Topic => topics(cluster).await?,
        EntityType::Broker | EntityType::BrokerLogger => {
            let ids = cluster.node_ids().await?.into_iter();
            ids.map(|id| id.to_string()).chain([String::new()]).collect()
        }
        EntityType::Group => {
            let mut names = groups(cluster).await?;
            names.extend(configured_groups(cluster).await?.unwrap_or_default());
            names.into_iter().collect()
        }
        _ => cluster.configured_names(ConfigResourceType::ClientMetrics).await?,
    })
}

async fn topics(cluster: &Administration) -> Result<Vec<String>> {
    Ok(cluster.admin.list_topics().await?.iter().map(|topic| topic.name.to_string()).collect())
}

async fn groups(cluster: &Administration) -> Result<BTreeSet<String>> {
    let groups = cluster.admin.list_groups(&[], &[]).await?;
    Ok(groups.into_iter().map(|group| group.group_id).collect_set())
}

/// Groups with a configuration; none if brokers do not support the request or refuse it (KIP-1142).
async fn configured_groups(cluster: &Administration) -> Result<Option<BTreeSet<String>>> {
    match cluster.configured_names(ConfigResourceType::Group).await {
        Ok(names) => Ok(Some(names.into_iter().collect_set())),
        Err(error) => match failure::find_exception(&error).map_or("", |exception| exception.class)
        {
            "UnsupportedVersionException" | "ClusterAuthorizationException" => Ok(None),
            _ => Err(error),
        },
    }
}

fn resource(entity_type: EntityType, name: &str) -> Result<ConfigResource> {
    let id = || name.parse().context("read broker: its id is not a number");
    Ok(match entity_type {
        EntityType::Topic => ConfigResource::topic(name),
        EntityType::Broker if name.is_empty() => ConfigResource::broker_default(),
        EntityType::Broker => ConfigResource::broker(id()?),
        EntityType::BrokerLogger => ConfigResource::broker_logger(id()?),
        EntityType::Group => ConfigResource::group(name),
        EntityType::ClientMetrics => ConfigResource::client_metrics(name),
        EntityType::Client | EntityType::User | EntityType::Ip => {
            bail!("configure {entity_type}: they have quotas only")
        }
    })
}

/// The source of values that are set for the entity itself; none if all are (KIP-226).
fn own_source(entity_type: EntityType, name: &str) -> Option<ConfigSource> {
    Some(match entity_type {
        EntityType::Topic => ConfigSource::DynamicTopic,
        EntityType::Broker if name.is_empty() => ConfigSource::DynamicDefaultBroker,
        EntityType::Broker => ConfigSource::DynamicBroker,
        EntityType::ClientMetrics => ConfigSource::DynamicClientMetrics,
        EntityType::Group => ConfigSource::DynamicGroup,
        EntityType::BrokerLogger | EntityType::Client | EntityType::User | EntityType::Ip => {
            return None;
        }
    })
}

fn heading(entity_type: EntityType, name: &str, all: bool) -> String {
    if name.is_empty() {
        return format!("Default configs for {entity_type} in the cluster are:");
    }
    let which = if all { "All" } else { "Dynamic" };
    let entity_type = entity_type.singular();
    format!("{which} configs for {entity_type} {name} are:")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entities_have_headings() {
        let check = |entity_type, name, all, expected: &str| {
            assert_eq!(heading(entity_type, name, all), expected);
        };
        let topic = "Dynamic configs for topic t are:";
        check(EntityType::Topic, "t", false, topic);
        let broker = "All configs for broker 1 are:";
        check(EntityType::Broker, "1", true, broker);
        let brokers = "Default configs for brokers in the cluster are:";
        check(EntityType::Broker, "", true, brokers);
    }
}
