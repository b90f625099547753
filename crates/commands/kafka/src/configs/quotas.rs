//! Describes and changes the quotas of users, clients and IP addresses (KIP-546, KIP-612).

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use anyhow::Result;
use client::admin::{ClientQuotaEntity, QuotaMatch, QuotaOp};
use client::exception::Exception;
use inspection::administration::Administration;
use inspection::failure::first_failure;
use java::number as java_number;
use protocol::Collect;
use terminal::json_line::Object;
use terminal::output::Output;

use super::changes::Changes;
use super::credentials::is_mechanism;
use super::entities::{Entities, EntityType};
use crate::refusal;

/// The quota keys of users and clients.
const OF_CLIENTS: [&str; 4] =
    ["producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"];

/// The quota keys of IP addresses.
const OF_ADDRESSES: [&str; 1] = ["connection_creation_rate"];

/// The names of each part of a quota entity in the protocol, in text output and in JSON output.
const PARTS: [(&str, &str, &str); 3] = [
    ("user", "user-principal", "user"),
    ("client-id", "client-id", "clientId"),
    ("ip", "ip", "ip"),
];

type Quotas = BTreeMap<ClientQuotaEntity, BTreeMap<String, f64>>;

/// Prints the quotas of the selected entities. Entities without quotas are omitted.
///
/// # Errors
/// Fails if there are more names than types, or if the cluster rejects the request.
pub(super) async fn describe(
    cluster: &Administration,
    entities: &Entities,
    out: &mut dyn Output,
) -> Result<()> {
    for (entity, quotas) in quotas(cluster, entities).await? {
        out.rows(objects(&entity, &quotas), || line(&entity, &quotas) + "\n")?;
    }
    Ok(())
}

/// Changes the quotas of one entity.
///
/// # Errors
/// Fails if a quota to delete is not set, a value is not a number, or a request fails.
pub(super) async fn alter(
    cluster: &Administration,
    entities: &Entities,
    changes: Changes,
) -> Result<()> {
    let existing = quotas(cluster, entities).await?;
    let existing = existing.into_values().next().unwrap_or_default();
    let deleted = changes.delete.iter().map(String::as_str);
    let missing: Vec<_> = deleted.filter(|name| !existing.contains_key(*name)).collect();
    if !missing.is_empty() {
        return refusal(format!("Invalid config(s): {}", missing.join(",")));
    }
    let parts = entities.types.iter().zip(&entities.names);
    let parts = parts.map(|(entity_type, name)| {
        let name = Some(name.clone()).filter(|name| !name.is_empty());
        Ok((part_of(*entity_type)?, name))
    });
    let entity: ClientQuotaEntity = parts.collect::<Result<Vec<_>>>()?.into_iter().collect();
    let changes = BTreeMap::from([(entity, operations(changes)?)]);
    first_failure(cluster.admin.alter_client_quotas(&changes).await)
}

/// Checks changes for users and clients. Returns true for quotas, and false for credentials.
///
/// # Errors
/// Fails if the changes mix quotas and credentials, or have a key that the entity cannot have.
pub(super) fn check_of_clients(entities: &Entities, changes: &Changes) -> Result<bool, Exception> {
    let is_quota = |name: &str| OF_CLIENTS.contains(&name);
    let is_of_users = entities.types == [EntityType::User];
    let is_known = |name: &str| is_quota(name) || is_of_users && is_mechanism(name);
    let (what, whose) = match is_of_users {
        true => ("quota and SCRAM credential", EntityType::User),
        false => ("quota", EntityType::Client),
    };
    let set = changes.set.keys().map(String::as_str).collect_set();
    let deleted: Vec<_> = changes.delete.iter().map(String::as_str).collect();
    let unknown: Vec<_> = set.into_iter().filter(|name| !is_known(name)).collect();
    if !unknown.is_empty() {
        return refusal(format!(
            "Only {what} configs can be added for '{whose}' using --bootstrap-server. Unexpected \
             config names: Set({})",
            unknown.join(", ")
        ));
    }
    let unknown: Vec<_> = deleted.into_iter().filter(|name| !is_known(name)).collect();
    if !unknown.is_empty() {
        return refusal(format!(
            "Only {what} configs can be deleted for '{whose}' using --bootstrap-server. \
             Unexpected config names: ArrayBuffer({})",
            unknown.join(", ")
        ));
    }
    let has_quotas = changes.names().any(is_quota);
    if changes.names().any(is_mechanism) {
        if entities.has_default() {
            return refusal(
                "The use of --entity-default or --user-defaults is not allowed with User SCRAM \
                 Credentials using --bootstrap-server.",
            );
        }
        if has_quotas {
            return refusal(
                "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' \
                 using --bootstrap-server.",
            );
        }
    }
    Ok(has_quotas)
}

/// Checks changes for IP addresses.
///
/// # Errors
/// Fails on any key other than `connection_creation_rate`.
pub(super) fn check_of_addresses(changes: &Changes) -> Result<(), Exception> {
    let unknown = changes.names().filter(|name| !OF_ADDRESSES.contains(name));
    let unknown: Vec<_> = unknown.collect();
    if unknown.is_empty() {
        return Ok(());
    }
    refusal(format!(
        "Only connection quota configs can be added for 'ips' using --bootstrap-server. \
         Unexpected config names: {}",
        unknown.join(",")
    ))
}

async fn quotas(cluster: &Administration, entities: &Entities) -> Result<Quotas> {
    if entities.names.len() > entities.types.len() {
        return refusal("More entity names specified than entity types");
    }
    let mut filter = Vec::new();
    let mut names = entities.names.iter();
    for entity_type in &entities.types {
        let matching = match names.next() {
            None => QuotaMatch::Any,
            Some(name) if name.is_empty() => QuotaMatch::Default,
            Some(name) => QuotaMatch::Exact(name.clone()),
        };
        filter.push((part_of(*entity_type)?, matching));
    }
    Ok(cluster.admin.describe_client_quotas(&filter, true).await?)
}

fn operations(changes: Changes) -> Result<Vec<QuotaOp>, Exception> {
    let mut operations = Vec::new();
    for (name, value) in changes.set {
        let Ok(number) = value.trim().parse::<f64>() else {
            return refusal(format!("Cannot parse quota configuration value for {name}: {value}"));
        };
        operations.push((name, Some(number)));
    }
    operations.extend(changes.delete.into_iter().map(|name| (name, None)));
    Ok(operations)
}

fn part_of(entity_type: EntityType) -> Result<&'static str, Exception> {
    match entity_type {
        EntityType::User => Ok("user"),
        EntityType::Client => Ok("client-id"),
        EntityType::Ip => Ok("ip"),
        other => refusal(format!("Unexpected entity type {other}")),
    }
}

fn objects(
    entity: &ClientQuotaEntity,
    quotas: &BTreeMap<String, f64>,
) -> impl Iterator<Item = Object> {
    let parts = PARTS.iter();
    let parts = parts.filter_map(|(part, _, called)| Some((called, entity.0.get(*part)?)));
    let entity = parts.fold(Object::new(), |entity, (called, name)| {
        // A null name stands for the default entity.
        entity.with(called, name.as_deref())
    });
    let entity = entity.finish();
    quotas.iter().map(move |(name, value)| {
        let object = Object::new().with_json("entity", &entity);
        object.with("name", name.as_str()).with("value", *value)
    })
}

fn line(entity: &ClientQuotaEntity, quotas: &BTreeMap<String, f64>) -> String {
    let parts = PARTS.iter().filter_map(|(part, called, _)| {
        let name = entity.0.get(*part)?;
        Some(match name {
            Some(name) => format!("{called} '{name}'"),
            None => format!("the default {called}"),
        })
    });
    let parts: Vec<_> = parts.collect();
    let values = quotas.iter();
    let values = values.map(|(name, value)| format!("{name}={}", java_number::double(*value)));
    let values: Vec<_> = values.collect();
    format!("Quota configs for {} are {}", parts.join(", "), values.join(", "))
}
