//! The files that users of Confluent's and Apache's images edit between the start scripts.
//!
//! Invariant: an edit is applied, or the plan fails.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Result, ensure};

use super::environment::Environment;
use super::node_settings::{NodeSettings, read_properties};
use super::role::Role;

/// Suffix of the unedited copy that `container configure` writes beside its file.
pub const COPY_SUFFIX: &str = ".generated";
/// Set by Confluent's `launch`. Under any other command, the generated file may be stale.
const IS_LAUNCH: &str = "KLAMM_CONFLUENT_LAUNCH";
const NODE_FILE: &str = "/etc/kafka/kafka.properties";

pub(super) fn refuse_unread_files(environment: &Environment<'_>, role: Role) -> Result<()> {
    let (inputs, generated): (&[&str], _) = match role {
        Role::Node => (
            &[
                "/etc/confluent/docker/kafka.properties.template",
                "/etc/kafka/docker/configure",
                "/etc/kafka/docker/configureDefaults",
                "/etc/kafka/docker/server.properties",
            ],
            None,
        ),
        Role::ZooKeeper => (
            &["/etc/confluent/docker/zookeeper.properties.template"],
            Some("/etc/kafka/zookeeper.properties"),
        ),
        Role::Worker => (
            &["/etc/confluent/docker/kafka-connect.properties.template"],
            Some("/etc/kafka-connect/kafka-connect.properties"),
        ),
        Role::Registry => (&["/etc/confluent/docker/schema-registry.properties.template"], None),
        Role::Console => return Ok(()),
    };
    let generated = generated.filter(|_| environment.get(IS_LAUNCH).is_some());
    for path in inputs.iter().copied().chain(generated) {
        ensure!(
            !environment.machine.may_exist(Path::new(path)),
            "{path} would be ignored; move its settings to variables, and remove it"
        );
    }
    Ok(())
}

/// Applies the differences between [`NODE_FILE`] and its copy.
pub(super) fn apply_edits(settings: &mut NodeSettings<'_, '_>) -> Result<()> {
    let (machine, path) = (settings.environment.machine, Path::new(NODE_FILE));
    if settings.environment.take(IS_LAUNCH).is_none() || !machine.may_exist(path) {
        return Ok(());
    }
    let copy = format!("{NODE_FILE}{COPY_SUFFIX}");
    let mut generated = BTreeMap::new();
    if machine.may_exist(Path::new(&copy)) {
        generated = read_properties(machine, Path::new(&copy))?;
    }
    for (key, value) in read_properties(machine, path)? {
        if generated.remove(&key).as_ref() != Some(&value) {
            settings.set(&key, value);
        }
    }
    for deleted in generated.keys() {
        settings.take(deleted);
    }
    Ok(())
}
