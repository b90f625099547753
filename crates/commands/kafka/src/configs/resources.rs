//! Describes and incrementally changes the configurations of topics, brokers, broker loggers,
//! groups and client metrics.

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

/// Prints the configuration of the named entity, or of all entities of the type. Unless `all` is
/// true, only the values that are set on the entity itself are printed.
///
/// # Errors
/// Fails if a request fails.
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

/// Changes the configuration of an entity. An empty name selects the default for all brokers.
///
/// # Errors
/// Fails if the cluster rejects the change.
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

/// Changes the levels of a broker's loggers.
///
/// # Errors
/// Fails if a logger does not exist on the broker, or if the broker rejects the change.
pub(super) async fn alter_loggers(
    cluster: &Administration,
    broker: &str,
    changes: Changes,
) -> Result<()> {
    let loggers = cluster.settings(resource(EntityType::BrokerLogger, broker)?, false).await?;
    let loggers = loggers.into_iter().map(|entry| entry.name).collect_set();
    let deleted = changes.delete.iter();
    let missing = deleted.chain(changes.set.keys());
    let missing: Vec<_> = missing.filter(|name| !loggers.contains(*name)).collect();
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
                // If the configured groups cannot be listed, assume that the group exists.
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

/// Lists the groups that have a configuration (KIP-1142). Returns `None` if the brokers do not
/// support the request, or if the user is not authorized.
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

/// Returns the source of the values that are set on the entity itself (KIP-226). `None` means that
/// all values belong to the entity, as for loggers.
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
