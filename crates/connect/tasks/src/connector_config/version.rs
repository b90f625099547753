//! `plugin.version` requirements (KIP-891): one version, or Maven's ranges such as `[3.0,4.0)`.
//!
//! A built-in plugin has a single version. Ranges compare only the numbers of versions.

use connect_api::Plugin;

/// Fails unless the plugin meets the requirement; an empty one is always met.
pub(super) fn check(plugin: &Plugin, requirement: &str) -> Result<(), String> {
    if is_met(plugin.version, requirement.trim()) {
        return Ok(());
    }
    Err(format!(
        "Plugin {} not found that matches the version range {requirement}, available \
         versions: [{}]",
        plugin.class, plugin.version
    ))
}

fn is_met(version: &str, requirement: &str) -> bool {
    let mut ranges = requirement.split_inclusive([']', ')']);
    ["", "latest", version].contains(&requirement)
        || ranges.any(|range| is_in_range(version, range.trim_start_matches([',', ' '])))
}

fn is_in_range(version: &str, range: &str) -> bool {
    let bounds = range.strip_prefix(['[', '(']).and_then(|rest| rest.strip_suffix([']', ')']));
    let Some(bounds) = bounds else { return false };
    let (low, high) = bounds.split_once(',').unwrap_or((bounds, bounds));
    let is_open_ended = high.trim().is_empty();
    let [low, version, high] = [low, version, high].map(numbers);
    (low < version || low == version && range.starts_with('['))
        && (is_open_ended || version < high || version == high && range.ends_with(']'))
}

fn numbers(version: &str) -> [u64; 4] {
    let mut parts = version.trim().split(['.', '-']);
    std::array::from_fn(|_| parts.next().and_then(|part| part.parse().ok()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requirements_are_versions_or_ranges() {
        for met in ["", "latest", "3.7.1.Final", "[3.7.1]", "[3,4)", "(,3.10]", "[1,2),[3.7.1,)"] {
            assert!(is_met("3.7.1.Final", met), "{met}");
        }
        for unmet in ["3.7", "(3.7.1,)", "[3,3.7.1)", "[4,", "]"] {
            assert!(!is_met("3.7.1.Final", unmet), "{unmet}");
        }
    }
}
