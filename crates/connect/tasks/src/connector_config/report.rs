//! Definitions and validation results in the form of the REST API.
//!
//! Invariant: a result shows neither a password nor a provided value.

use std::collections::{BTreeMap, BTreeSet};

use connect_api::config::{ConfigKey, ConfigType, ConfigValue, KeyError};

use super::definition::Definition;
use crate::catalog::{ALIAS_KEYS, CONVERTER_KEYS};
use crate::host::{ConfigInfo, ConfigInfos, ConfigKeyInfo, ConfigValueInfo};
use crate::variables::Resolved;

pub(super) fn config_infos(
    definition: &Definition<'_>,
    resolved: &Resolved,
    errors: Vec<KeyError>,
) -> ConfigInfos {
    let error_count = errors.len();
    let mut messages = BTreeMap::<String, Vec<String>>::new();
    for error in errors {
        messages.entry(error.key).or_default().push(resolved.redact(&error.message));
    }
    let (mut configs, mut groups) = (Vec::new(), Vec::new());
    for (key, info) in key_infos(definition.keys()) {
        groups.extend(info.group.clone().filter(|_| info.order_in_group == 1));
        let value = ConfigValueInfo {
            name: info.name.clone(),
            value: shown_value(key, resolved),
            recommended_values: recommended_values(definition, key),
            errors: messages.remove(&info.name).unwrap_or_default(),
            visible: true,
        };
        configs.push(ConfigInfo { definition: Some(info), value: Some(value) });
    }
    for (name, errors) in messages {
        let recommended_values = Vec::new();
        let value =
            ConfigValueInfo { name, value: None, recommended_values, errors, visible: true };
        configs.push(ConfigInfo { definition: None, value: Some(value) });
    }
    let name = resolved.original("connector.class").unwrap_or(definition.text("connector.class"));
    ConfigInfos { name: name.to_owned(), error_count, groups, configs }
}

/// Describes the first key of each name.
pub(super) fn key_infos<'a>(
    keys: impl Iterator<Item = &'a ConfigKey>,
) -> Vec<(&'a ConfigKey, ConfigKeyInfo)> {
    let mut names = BTreeSet::new();
    let mut group_sizes = BTreeMap::new();
    let describe = |key: &'a ConfigKey| {
        let order_in_group = key.group.as_ref().map_or(-1, |group| {
            *group_sizes.entry(group).and_modify(|size| *size += 1).or_insert(1)
        });
        let info = ConfigKeyInfo {
            name: key.name.to_string(),
            kind: format!("{:?}", key.kind).to_uppercase(),
            required: key.is_required,
            default_value: key.default.as_deref().map(str::to_owned),
            importance: format!("{:?}", key.importance).to_uppercase(),
            documentation: Some(key.documentation.to_owned()),
            group: key.group.as_deref().map(str::to_owned),
            order_in_group,
            width: "NONE".to_owned(),
            display_name: Some(key.name.to_string()),
            dependents: Vec::new(),
        };
        (key, info)
    };
    keys.filter(|key| names.insert(&key.name)).map(describe).collect()
}

fn shown_value(key: &ConfigKey, resolved: &Resolved) -> Option<String> {
    let text = match key.parse_unvalidated(resolved.config.get(&key.name))? {
        ConfigValue::Null => return None,
        ConfigValue::Password(_) => return Some("[hidden]".to_owned()),
        ConfigValue::Boolean(value) => value.to_string(),
        ConfigValue::Integer(value) => value.to_string(),
        ConfigValue::Double(value) => java::number::double(value),
        ConfigValue::String(text) => text,
        ConfigValue::List(items) => items.join(","),
    };
    Some(resolved.original(&key.name).map_or(text, str::to_owned))
}

/// The choices of a key, or the installed plugins for a key that names a plugin.
fn recommended_values(definition: &Definition<'_>, key: &ConfigKey) -> Vec<Option<String>> {
    let mut plugin_keys = CONVERTER_KEYS.iter().chain(&ALIAS_KEYS);
    let found =
        plugin_keys.find(|(name, _)| key.kind == ConfigType::Class && key.name.starts_with(name));
    let classes =
        found.into_iter().flat_map(|(_, interface)| interface.classes(definition.catalog.infos()));
    let values = classes.chain(key.recommended_values.iter().copied());
    values.map(|value| Some(value.to_owned())).collect()
}
