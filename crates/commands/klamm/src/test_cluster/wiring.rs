//! Configures the brokers of a test cluster to use its schema registry and its tiered storage.
//!
//! Invariant: a setting that the user has pointed to another registry or store is not changed.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result};
use terminal::arguments::OptionSpec;

use super::directory::{ClusterDirectory, ClusterNode};
use super::parts::Part;
use super::properties::HOST;

pub(super) const TIERED_STORAGE: OptionSpec = OptionSpec::flag(
    "tiered-storage",
    "Let topics move their old segments to the folder `tier` of the cluster.",
);

const REGISTRY_KEY: &str = "confluent.schema.registry.url";
const STORE_KEY: &str = "klamm.remote.storage.url";
/// The prefixes of the keys that all brokers of a cluster must share.
const SHARED_PREFIXES: [&str; 4] = ["confluent.", "klamm.remote.", "remote.log.", "rsm.config."];

/// Adds the registry, and the tier if `adds_tier`, to the files of the brokers. Returns the ids of
/// the brokers whose files have changed.
pub(super) fn configure_brokers(cluster: &ClusterDirectory, adds_tier: bool) -> Result<Vec<u16>> {
    let (registry, login) =
        (Part::Registry.configured_url(cluster)?, Part::Registry.login(cluster)?);
    let mut changed = Vec::new();
    for node in cluster.brokers() {
        let (file, mut settings) = (node.config_file(), Vec::new());
        let current = target::cluster::file(&file.to_string_lossy())?;
        let is_local =
            current.get(REGISTRY_KEY).is_none_or(|url| url.contains(&format!("//{HOST}:")));
        if let Some(url) = registry.clone().filter(|_| is_local) {
            settings.push((REGISTRY_KEY, url));
            settings.extend(
                login.iter().map(|it| ("confluent.basic.auth.user.info", it.reveal().clone())),
            );
        }
        if adds_tier && !current.contains_key(STORE_KEY) {
            let tier = cluster.path.join("tier");
            let created = objects::create_private_directory(&tier);
            created.with_context(|| format!("create {}", tier.display()))?;
            settings.push((STORE_KEY, format!("file://{}", tier.display())));
        }
        if update_file(&file, &settings)? {
            changed.push(node.id);
        }
    }
    Ok(changed)
}

/// Gives a new broker the registry and the tier of an existing broker.
pub(super) fn copy_shared_settings(from: &ClusterNode, to: &ClusterNode) -> Result<()> {
    let all = target::cluster::file(&from.config_file().to_string_lossy())?;
    let shared = all.iter().filter(|(key, _)| SHARED_PREFIXES.iter().any(|it| key.starts_with(it)));
    let settings = Vec::from_iter(shared.map(|(key, value)| (key.as_str(), value.clone())));
    update_file(&to.config_file(), &settings).map(drop)
}

/// Appends the settings that are missing from a properties file or differ there, and returns
/// whether there were any. Appending is enough, because the last line with a key takes effect.
pub(super) fn update_file(file: &Path, settings: &[(&str, String)]) -> Result<bool> {
    let (current, mut text) = (target::cluster::file(&file.to_string_lossy())?, String::new());
    for (key, value) in settings.iter().filter(|(key, value)| current.get(*key) != Some(value)) {
        java::properties::append(&mut text, key, value);
    }
    if !text.is_empty() {
        let written =
            File::options().append(true).open(file).and_then(|mut it| write!(it, "\n{text}"));
        written.with_context(|| format!("write {}", file.display()))?;
    }
    Ok(!text.is_empty())
}
