//! Reads the cluster-wide defaults, and the settings of groups and of metrics subscriptions.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use client::admin::{ConfigEntry, ConfigResource, ConfigSource};
use client::{Admin, ErrorCode, ErrorKind};
use inspection::topic_settings::{broker_settings, with_units};
use protocol::Collect;

use super::State;
use crate::definitions::Configured;
use crate::ownership::Section;
use crate::settings::{self, DEFAULTS};

const RESOURCES_PER_REQUEST: usize = 1000;

/// Fills in one section of `state`: the objects in `names`, and with `needs_others` all others.
pub(super) async fn read(
    admin: &Admin,
    state: &mut State,
    (section, mut names): (Section, BTreeSet<String>),
    needs_others: bool,
) -> Result<()> {
    if section == Section::Defaults {
        names.insert(DEFAULTS.to_owned());
        state.broker_settings = broker_settings(admin, None).await?;
    } else if needs_others {
        match admin.list_config_resources(section.resource_type()).await {
            Err(error) if error.kind() == ErrorKind::UnsupportedVersion => {
                let kind = section.kind();
                state
                    .omissions
                    .push(format!("These brokers cannot list the {kind}s that have settings."));
                if names.is_empty() {
                    return Ok(());
                }
            }
            listed => names.extend(listed?),
        }
    }
    let described = describe(admin, section, &Vec::from_iter(&names), false).await?;
    let holders = described.into_iter().filter_map(|(name, entries)| {
        let config = Some(settings::own(&entries, section)).filter(|config| !config.is_empty())?;
        Some((name, Configured { line: 0, config }))
    });
    state.definitions.settings.insert(section, holders.collect_map());
    Ok(())
}

/// Returns the settings of objects in one section, by name.
pub(super) async fn describe(
    admin: &Admin,
    section: Section,
    names: &[&String],
    with_synonyms: bool,
) -> Result<BTreeMap<String, Vec<ConfigEntry>>> {
    let mut settings = BTreeMap::new();
    for batch in names.chunks(RESOURCES_PER_REQUEST) {
        let resources = Vec::from_iter(batch.iter().map(|name| section.resource(name)));
        let mut described = admin.describe_configs(&resources, with_synonyms).await;
        for (name, resource) in batch.iter().zip(&resources) {
            match described.remove(resource).context("a broker has omitted a resource")? {
                // This broker has not learned of a new topic yet, so its settings count as unknown.
                Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
                entries => _ = settings.insert((*name).clone(), entries.context((*name).clone())?),
            }
        }
    }
    Ok(settings)
}

/// Names the settings that belong to single brokers. A file cannot hold them, because the brokers
/// of another cluster have their own ids and their own properties files.
pub(super) async fn note_settings_of_brokers(admin: &Admin, state: &mut State) -> Result<()> {
    let metadata = admin.cluster().metadata();
    let brokers =
        Vec::from_iter(metadata.nodes().iter().map(|node| ConfigResource::broker(node.id)));
    for (ConfigResource { name, .. }, entries) in admin.describe_configs(&brokers, false).await {
        let entries = entries.with_context(|| format!("broker {name}"))?.into_iter();
        let own = entries.filter(|it| {
            it.source == ConfigSource::DynamicBroker && !settings::is_transient(&it.name)
        });
        let keys = Vec::from_iter(own.map(|entry| entry.name)).join(", ");
        if !keys.is_empty() {
            state.omissions.push(format!("Broker {name} has dynamic settings of its own: {keys}."));
        }
    }
    let inherited = state.topic_settings.values().flatten().filter(|entry| {
        matches!(entry.source, ConfigSource::StaticBroker | ConfigSource::DynamicBroker)
    });
    let inherited = inherited
        .filter_map(|it| Some(format!("{}={}", it.name, with_units(&it.name, it.value.as_ref()?))));
    // A topic does not show that its retention comes from a broker's hours or minutes.
    let in_other_units = state.broker_settings.iter().filter(|entry| {
        let is_in_hours = ["log.retention.hours", "log.retention.minutes", "log.roll.hours"]
            .contains(&&*entry.name);
        is_in_hours && entry.source == ConfigSource::StaticBroker
    });
    let in_other_units =
        in_other_units.filter_map(|it| Some(format!("{}={}", it.name, it.value.as_ref()?)));
    let inherited = Vec::from_iter(inherited.chain(in_other_units).collect_set()).join(", ");
    if !inherited.is_empty() {
        state.omissions.push(format!(
            "The topics inherit from the configuration of their brokers: {inherited}."
        ));
    }
    Ok(())
}
