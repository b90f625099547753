//! The settings of topics as people type them, and the changes of a setting that can lose records.

use anyhow::{Result, bail};
use client::Admin;
use client::admin::{ConfigEntry, ConfigResource, ConfigSource, ConfigSynonym};
use terminal::measures::{parse_bytes, parse_duration_ms};

/// Replaces a unit in the value of a duration or a size with the number that Kafka takes. The key's
/// name tells which of the two it is. Any other value is returned unchanged.
///
/// # Errors
/// When the value of a duration or a size is neither a number nor has a known unit.
pub fn without_units(key: &str, value: &str) -> Result<String> {
    let has_ending = |endings: &[&str]| endings.iter().any(|ending| key.ends_with(ending));
    let (number, examples) = if has_ending(&[".ms"]) {
        (parse_duration_ms(value), "500ms, 30s, 15m, 12h or 7d")
    } else if has_ending(&[".bytes", "_byte_rate"]) {
        (parse_bytes(value), "512KiB, 10MB or 1GiB")
    } else {
        return Ok(value.to_owned());
    };
    match number {
        Some(number) => Ok(number.to_string()),
        None if value.trim().parse::<f64>().is_ok() => Ok(value.trim().to_owned()),
        None if value == "forever" && key.starts_with("retention.") => Ok("-1".to_owned()),
        None => bail!("{key} takes a number, or a value such as {examples}, not `{value}`"),
    }
}

/// The value of a setting with the largest unit that divides it, as [`without_units`] reads it.
pub fn with_units(key: &str, value: &str) -> String {
    let units: &[(&str, i64)] = if lacks_unit(key, value) {
        &[("ms", 1)]
    } else if key.ends_with(".ms") {
        &[("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1000)]
    } else if key.ends_with(".bytes") || key.ends_with("_byte_rate") {
        &[("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)]
    } else {
        &[]
    };
    let number = value.parse::<i64>().ok().filter(|number| *number > 0);
    let short = number.and_then(|number| {
        let (name, size) = units.iter().find(|(_, size)| number % size == 0)?;
        Some(format!("{}{name}", number / size))
    });
    short.unwrap_or_else(|| value.to_owned())
}

/// The value that a key has without the topic's own setting. The entry needs its synonyms.
pub fn inherited_value(entry: &ConfigEntry) -> Option<String> {
    if entry.source != ConfigSource::DynamicTopic {
        return entry.value.clone();
    }
    let synonym = entry.synonyms.iter().find(|synonym| synonym.source != entry.source)?;
    let unit = match synonym.name.rsplit('.').next()? {
        "hours" => 3_600_000,
        "minutes" => 60_000,
        _ => return synonym.value.clone(),
    };
    Some(synonym.value.as_deref()?.parse::<i64>().ok()?.saturating_mul(unit).max(-1).to_string())
}

/// Returns the settings of the broker with this id, or else of any broker. The list is empty if the
/// client knows no broker.
///
/// # Errors
/// When the broker does not respond, or rejects the request.
pub async fn broker_settings(admin: &Admin, id: Option<i32>) -> Result<Vec<ConfigEntry>> {
    let id = id.or_else(|| admin.cluster().metadata().nodes().first().map(|node| node.id));
    let resources = Vec::from_iter(id.map(ConfigResource::broker));
    let described = admin.describe_configs(&resources, false).await;
    Ok(described.into_values().next().transpose()?.unwrap_or_default())
}

/// A broker lists no synonym of `retention.ms` if its own retention is in hours or minutes. This
/// adds that synonym for [`inherited_value`], unless the client may not read a broker's settings.
pub async fn add_inherited_retention(
    admin: &Admin,
    entries: impl Iterator<Item = &mut ConfigEntry>,
) {
    let lacking = entries.filter(|it| it.name == "retention.ms" && inherited_value(it).is_none());
    let lacking = Vec::from_iter(lacking);
    if lacking.is_empty() {
        return;
    }
    let settings = broker_settings(admin, None).await.unwrap_or_default();
    let found = ["ms", "minutes", "hours"].into_iter().find_map(|unit| {
        let name = format!("log.retention.{unit}");
        settings.iter().find(|setting| setting.name == name && setting.value.is_some())
    });
    for entry in lacking {
        entry.synonyms.extend(found.map(|setting| ConfigSynonym {
            name: setting.name.clone(),
            value: setting.value.clone(),
            source: setting.source,
        }));
    }
}

/// Whether a retention is less than a second. Its author has most likely meant days or hours.
pub fn lacks_unit(key: &str, value: &str) -> bool {
    key == "retention.ms" && value.trim().parse().is_ok_and(|ms: i64| (1..1000).contains(&ms))
}

/// Whether retention becomes shorter, or records are removed in another way than before. `key` is a
/// key of a topic or its synonym on a broker. An unknown value is none, and counts as the worst
/// case.
pub fn may_lose_records(key: &str, before: Option<&str>, after: Option<&str>) -> bool {
    let limit = |value: Option<&str>| match value?.trim().parse::<i64>().ok()? {
        ..0 => Some(i64::MAX),
        limit => Some(limit),
    };
    let is =
        |value: Option<&str>, word| value.is_some_and(|it| it.trim().eq_ignore_ascii_case(word));
    if key.contains("retention.") {
        // Local retention removes only segments that the object store has.
        return !key.contains("local.")
            && limit(before).zip(limit(after)).is_none_or(|(before, after)| after < before);
    }
    if key == "remote.storage.enable" {
        return is(before, "true") && !is(after, "true");
    }
    if key.ends_with("cleanup.policy") {
        let had = |policy: &str| before.is_some_and(|before| before.contains(policy.trim()));
        return !after.is_some_and(|after| after.split(',').all(had));
    }
    if key.ends_with("compaction.lag.ms") {
        return limit(before).zip(limit(after)).is_none_or(|(before, after)| after < before);
    }
    let is_risky = key.ends_with("delete.on.disable") || key == "unclean.leader.election.enable";
    is_risky && !is(before, "true") && !is(after, "false")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_are_read_and_printed_only_for_durations_and_sizes() {
        for (key, typed, number) in [
            ("retention.ms", "7d", "604800000"),
            ("segment.bytes", "512MiB", "536870912"),
            ("retention.bytes", "-1", "-1"),
            ("flush.ms", "1500", "1500"),
            ("compression.type", "7d", "7d"),
        ] {
            assert_eq!(without_units(key, typed).unwrap(), number);
            assert_eq!(with_units(key, number), typed);
        }
        assert_eq!(without_units("retention.ms", "forever").unwrap(), "-1");
        assert!(without_units("retention.ms", "1GiB").is_err());
    }

    #[test]
    fn shorter_retention_another_cleanup_policy_and_the_end_of_tiering_lose_records() {
        let check = |key, before, after| may_lose_records(key, Some(before), Some(after));
        assert!(check("retention.ms", "2000", "1000") && check("log.retention.bytes", "-1", "9"));
        assert!(check("retention.ms", "-1", "the default") && check("retention.bytes", "-2", "9"));
        assert!(check("cleanup.policy", "compact", "delete"));
        assert!(check("remote.storage.enable", "true", "FALSE"));
        assert!(!check("remote.storage.enable", "false", "true"));
        assert!(!check("cleanup.policy", "compact,delete", "compact"));
        assert!(!check("retention.ms", "1000", "-1") && !check("segment.ms", "2", "1"));
        assert!(!check("local.retention.ms", "2000", "1000"));
        assert!(!check("unclean.leader.election.enable", "true", "false"));
    }
}
