//! Defines the features of a cluster (KIP-584, KIP-1022): their levels, the dependencies of each
//! level, and the default levels of each release.
//!
//! This module neither stores a cluster's finalized levels (see [`crate::image`]) nor changes them.
//!
//! Invariant: the feature table equals the table of Apache Kafka 4.4.0, without the levels that
//! Kafka marks as unstable.

mod metadata_version;

use std::collections::BTreeMap;

pub use metadata_version::MetadataVersion;

/// The name of the feature that determines the format of the metadata records.
pub const METADATA_VERSION: &str = "metadata.version";
/// The name of the feature that determines whether the quorum's voters are configured statically
/// (level 0) or stored in the log (level 1, KIP-853).
pub const KRAFT_VERSION: &str = "kraft.version";
/// The name of the feature that determines the format and guarantees of transactions (KIP-890).
pub const TRANSACTION_VERSION: &str = "transaction.version";
/// The name of the feature that enables the consumer group protocol (KIP-848).
pub const GROUP_VERSION: &str = "group.version";
/// The name of the feature that enables eligible leader replicas (KIP-966).
pub const ELIGIBLE_LEADER_REPLICAS_VERSION: &str = "eligible.leader.replicas.version";
/// The name of the feature that enables share groups (KIP-932).
pub const SHARE_VERSION: &str = "share.version";
/// The name of the feature that enables streams groups (KIP-1071).
pub const STREAMS_VERSION: &str = "streams.version";

/// The definition of a feature other than `metadata.version`. Its levels range from 0 to
/// [`Self::level_max`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Feature {
    /// The feature's name, as used in records, requests and tools.
    pub name: &'static str,
    /// The first metadata version at which each level is the default for new clusters, starting
    /// with level 1.
    default_since: &'static [MetadataVersion],
    /// The minimum metadata version, if any, that each level requires, starting with level 1.
    needs: &'static [Option<MetadataVersion>],
}

/// All features except `metadata.version`, sorted by name.
pub const FEATURES: &[Feature] = &[
    Feature {
        name: ELIGIBLE_LEADER_REPLICAS_VERSION,
        default_since: &[MetadataVersion::V4_1_IV0],
        needs: &[Some(MetadataVersion::V4_0_IV1)],
    },
    Feature { name: GROUP_VERSION, default_since: &[MetadataVersion::V4_0_IV0], needs: &[None] },
    Feature { name: KRAFT_VERSION, default_since: &[MetadataVersion::V3_9_IV0], needs: &[None] },
    Feature {
        name: SHARE_VERSION,
        default_since: &[MetadataVersion::V4_2_IV0, MetadataVersion::V4_4_IV0],
        needs: &[None, None],
    },
    Feature { name: STREAMS_VERSION, default_since: &[MetadataVersion::V4_2_IV1], needs: &[None] },
    Feature {
        name: TRANSACTION_VERSION,
        default_since: &[MetadataVersion::V4_0_IV2, MetadataVersion::V4_0_IV2],
        needs: &[None, None],
    },
];

impl Feature {
    /// Returns the feature with the given name, or `None` if the name is unknown or is
    /// `metadata.version`.
    pub fn named(name: &str) -> Option<&'static Self> {
        FEATURES.iter().find(|feature| feature.name == name)
    }

    /// Returns the feature's highest level. The lowest level is 0, which disables the feature.
    pub fn level_max(&self) -> i16 {
        self.default_since.len() as i16
    }

    /// Returns the feature's default level in a new cluster that is formatted at `version`.
    pub fn default_level(&self, version: MetadataVersion) -> i16 {
        let reached = self.default_since.iter();
        reached.take_while(|since| **since <= version).count() as i16
    }

    /// Returns the minimum metadata version that `level` requires, or `None` if the level has no
    /// such requirement.
    pub fn needed_metadata_version(&self, level: i16) -> Option<MetadataVersion> {
        let index = usize::try_from(level).ok()?.checked_sub(1)?;
        self.needs.get(index).copied().flatten()
    }
}

/// Returns the name and default level of each enabled feature in a cluster that is formatted at
/// `version`, as `kafka-storage format` writes them. The list omits `kraft.version`, which is
/// stored in a control record of the log.
pub fn default_levels(version: MetadataVersion) -> Vec<(&'static str, i16)> {
    chosen_levels(version, &[]).expect("a release supports the levels that it begins with")
}

/// Returns the same list as [`default_levels`], except that the features in `overrides` get the
/// given levels.
///
/// # Errors
/// Fails if an override names an unknown feature, `metadata.version` or `kraft.version`, or if its
/// level does not exist or requires a later metadata version.
pub fn chosen_levels(
    version: MetadataVersion,
    overrides: &[(&str, i16)],
) -> Result<Vec<(&'static str, i16)>, LevelError> {
    let mut levels = BTreeMap::<&'static str, i16>::new();
    for feature in FEATURES.iter().filter(|feature| feature.name != KRAFT_VERSION) {
        levels.insert(feature.name, feature.default_level(version));
    }
    for (name, level) in overrides {
        let feature = Feature::named(name).filter(|feature| levels.contains_key(feature.name));
        let feature = feature.ok_or_else(|| LevelError::Unknown((*name).to_owned()))?;
        levels.insert(feature.name, *level);
    }
    for feature in FEATURES {
        let Some(level) = levels.get(feature.name).copied() else {
            continue;
        };
        let name = feature.name;
        if !(0..=feature.level_max()).contains(&level) {
            return Err(LevelError::NoSuchLevel { name, level });
        }
        let needed = feature.needed_metadata_version(level);
        if let Some(needed) = needed.filter(|needed| version < *needed) {
            return Err(LevelError::NeedsVersion { name, level, needed, version });
        }
    }
    levels.retain(|_, level| *level > 0);
    let of_version = (METADATA_VERSION, version.level());
    Ok(std::iter::once(of_version).chain(levels).collect())
}

/// The reasons why a feature level cannot be chosen for a new cluster.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LevelError {
    /// The feature is unknown, or is `metadata.version` or `kraft.version`, whose levels are chosen
    /// separately.
    #[error("choose feature level: unsupported feature {0}")]
    Unknown(String),
    #[error("choose feature level: {name} has no level {level}")]
    NoSuchLevel { name: &'static str, level: i16 },
    #[error("choose feature level: {name} {level} needs metadata.version {needed}, not {version}")]
    NeedsVersion {
        name: &'static str,
        level: i16,
        /// The lowest metadata version that supports the requested level.
        needed: MetadataVersion,
        /// The metadata version of the cluster.
        version: MetadataVersion,
    },
}

/// The feature that a broker registers to announce that it reports its logs for leaderless
/// partitions. The feature is never finalized, so Kafka's controllers accept and ignore it.
pub(crate) const LOG_REPORTS: &str = "klamm.log.reports";

/// The feature that a broker registers to announce that it confirms planned changes of leader (see
/// [`crate::handovers`]). The feature is never finalized.
pub(crate) const HANDOVERS: &str = "klamm.handovers";

/// The feature that a broker registers to announce that it supports recovery from tiered storage.
/// Such a broker checks which cluster owns the data in the object store, and can continue a log
/// after its remote records. The feature is never finalized.
pub const TIER_RECOVERY: &str = "klamm.tier.recovery";

/// The prefix of a feature name with which a broker announces its inter-broker listener. The
/// listener's name follows the prefix. A dedicated controller learns the name this way, because its
/// own configuration may lack the name. The feature is never finalized.
pub const INTER_BROKER_LISTENER: &str = "klamm.inter.broker.listener:";

/// Returns the name, lowest level and highest level of each Kafka feature that this software
/// supports, as sent in registrations.
pub fn supported_ranges() -> Vec<(&'static str, i16, i16)> {
    let version = MetadataVersion::MIN.level()..=MetadataVersion::LATEST.level();
    let others = FEATURES.iter().map(|feature| (feature.name, 0, feature.level_max()));
    let mut ranges: Vec<_> =
        others.chain([(METADATA_VERSION, *version.start(), *version.end())]).collect();
    ranges.sort_unstable();
    ranges
}

/// Returns the feature ranges that every Klamm broker registers: [`supported_ranges`], plus Klamm's
/// own features for handovers, for log reports and for recovery from tiered storage.
pub fn broker_ranges() -> Vec<(&'static str, i16, i16)> {
    let own = [HANDOVERS, LOG_REPORTS, TIER_RECOVERY].map(|name| (name, 0, 1));
    [supported_ranges(), own.to_vec()].concat()
}

/// A name that belongs to no release. The message is that of Kafka's tools.
#[derive(Debug, thiserror::Error)]
#[error("Unknown metadata.version '{name}'. Supported metadata.version are: {supported}")]
pub struct UnknownRelease {
    name: String,
    supported: String,
}

/// The release of this name: `4.3-IV0`, `4.3`, or a patch of it such as `4.3.1`.
pub fn release(name: &str) -> Result<MetadataVersion, UnknownRelease> {
    let second = name.match_indices('.').nth(1);
    let two_numbers = second.map_or(name, |(index, _)| &name[..index]);
    MetadataVersion::from_name(two_numbers).ok_or_else(|| {
        let levels = MetadataVersion::MIN.level()..=MetadataVersion::LATEST.level();
        let names = levels.filter_map(MetadataVersion::from_level);
        let names: Vec<_> = names.map(MetadataVersion::name).collect();
        UnknownRelease { name: name.to_owned(), supported: names.join(", ") }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_starts_as_kafka_of_its_release_formats_it() {
        let levels = |metadata_version, share_version| {
            [
                ("metadata.version", metadata_version),
                ("eligible.leader.replicas.version", 1),
                ("group.version", 1),
                ("share.version", share_version),
                ("streams.version", 1),
                ("transaction.version", 2),
            ]
        };
        assert_eq!(default_levels(MetadataVersion::OF_NEW_CLUSTERS), levels(30, 1));
        assert_eq!(default_levels(MetadataVersion::LATEST), levels(33, 2));
        assert_eq!(default_levels(MetadataVersion::MIN), [("metadata.version", 7)]);
    }

    #[test]
    fn eligible_leader_replicas_need_the_records_that_hold_them() {
        let feature = Feature::named(ELIGIBLE_LEADER_REPLICAS_VERSION).unwrap();
        assert_eq!(feature.needed_metadata_version(1), MetadataVersion::from_level(23));
        assert_eq!(feature.needed_metadata_version(0), None);
        assert_eq!(feature.needed_metadata_version(i16::MAX), None);
        assert_eq!(feature.needed_metadata_version(-1), None);
    }

    #[test]
    fn every_release_supports_its_own_defaults() {
        for level in MetadataVersion::MIN.level()..=MetadataVersion::LATEST.level() {
            let levels = default_levels(MetadataVersion::from_level(level).unwrap());
            assert_eq!(levels[0], (METADATA_VERSION, level));
        }
    }

    #[test]
    fn levels_that_no_release_has_are_refused() {
        let check = |version, overrides: &[(&str, i16)], message: &str| {
            let version = MetadataVersion::from_level(version).unwrap();
            let error = chosen_levels(version, overrides).unwrap_err().to_string();
            assert_eq!(error, format!("choose feature level: {message}"));
        };
        check(30, &[("x", 1)], "unsupported feature x");
        check(30, &[(KRAFT_VERSION, 1)], "unsupported feature kraft.version");
        check(30, &[(GROUP_VERSION, 2)], "group.version has no level 2");
        let overrides = [(ELIGIBLE_LEADER_REPLICAS_VERSION, 1)];
        let error = chosen_levels(MetadataVersion::V4_0_IV0, &overrides);
        assert!(matches!(error, Err(LevelError::NeedsVersion { .. })));
    }

    #[test]
    fn a_feature_that_is_turned_off_is_not_written() {
        let levels = chosen_levels(MetadataVersion::LATEST, &[(SHARE_VERSION, 0)]).unwrap();
        assert!(levels.iter().all(|(name, _)| *name != SHARE_VERSION));
        assert_eq!(levels.len(), 5);
    }

    #[test]
    fn every_feature_has_a_range_that_holds_its_default() {
        for feature in FEATURES {
            let level = feature.default_level(MetadataVersion::LATEST);
            assert_eq!(level, feature.level_max(), "{}", feature.name);
            assert_eq!(feature.default_since.len(), feature.needs.len());
        }
        assert!(supported_ranges().contains(&("metadata.version", 7, 33)));
    }
}
