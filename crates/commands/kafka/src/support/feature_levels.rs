//! Prints the table of features for the subcommands `version-mapping` and `feature-dependencies` of
//! `klamm storage` and `klamm features`.
//!
//! Kafka also lists the unstable version 4.5-IV0, but the `metadata` crate has only stable
//! versions.

use std::io;

use anyhow::{Context, Result, bail};
use metadata::features::{
    ELIGIBLE_LEADER_REPLICAS_VERSION, Feature, GROUP_VERSION, KRAFT_VERSION, METADATA_VERSION,
    MetadataVersion, SHARE_VERSION, STREAMS_VERSION, TRANSACTION_VERSION,
};
use terminal::json_line::{Object, array};
use terminal::output::Output;

/// The features in the order in which Kafka's tool prints them.
const IN_ORDER: &[&str] = &[
    KRAFT_VERSION,
    TRANSACTION_VERSION,
    GROUP_VERSION,
    ELIGIBLE_LEADER_REPLICAS_VERSION,
    SHARE_VERSION,
    STREAMS_VERSION,
];

/// Prints the default feature levels of a release.
pub fn print_defaults(release: Option<&str>, out: &mut dyn Output) -> Result<()> {
    let release = release.unwrap_or(MetadataVersion::OF_NEW_CLUSTERS.name());
    let version = metadata::features::release(release)?;
    let level = version.level();
    out.rows([object(METADATA_VERSION, level)], || {
        format!("{METADATA_VERSION}={level} ({release})\n")
    })?;
    for feature in IN_ORDER.iter().filter_map(|name| Feature::named(name)) {
        let level = feature.default_level(version);
        out.rows([object(feature.name, level)], || format!("{}={level}\n", feature.name))?;
    }
    Ok(())
}

fn object(feature: &str, level: i16) -> Object {
    Object::new().with("feature", feature).with("level", level)
}

/// Prints the dependencies of levels, given as `feature=level`.
pub fn print_dependencies<'a>(
    given: impl Iterator<Item = &'a str>,
    out: &mut dyn Output,
) -> Result<()> {
    for given in given {
        let Some((name, level)) = given.split_once('=') else {
            bail!(
                "Invalid feature format: {given}. Expected format: 'feature=version' \
                 (e.g. 'group.version=1')"
            );
        };
        let (name, level) = (name.trim(), level.trim());
        let Ok(level) = level.parse::<i16>() else {
            bail!("Invalid version format: {level} for feature {name}");
        };
        let unknown = || format!("Feature level {level} is not supported for feature {name}");
        Dependencies::of(name, level)?.with_context(unknown)?.print(out)?;
    }
    Ok(())
}

#[derive(Debug)]
pub(crate) struct Dependencies<'a> {
    feature: &'a str,
    level: i16,
    needed: Option<MetadataVersion>,
}

impl<'a> Dependencies<'a> {
    /// Looks up a level. Returns `None` if the feature has no such level.
    ///
    /// # Errors
    /// Fails if the feature or the metadata version is unknown.
    pub(crate) fn of(feature: &'a str, level: i16) -> Result<Option<Self>> {
        let needed = if feature == METADATA_VERSION {
            MetadataVersion::from_level(level)
                .with_context(|| format!("Unknown metadata.version {level}"))?;
            None
        } else {
            let known =
                Feature::named(feature).with_context(|| format!("Unknown feature: {feature}"))?;
            if !(0..=known.level_max()).contains(&level) {
                return Ok(None);
            }
            known.needed_metadata_version(level)
        };
        Ok(Some(Self { feature, level, needed }))
    }

    /// # Errors
    /// Fails if the output cannot be written.
    pub(crate) fn print(&self, out: &mut dyn Output) -> io::Result<()> {
        out.rows([self.object()], || self.text())
    }

    fn object(&self) -> Object {
        let needed = self.needed.iter();
        let needed = needed.map(|needed| object(METADATA_VERSION, needed.level()).finish());
        object(self.feature, self.level).with_json("requires", &array(needed))
    }

    fn text(&self) -> String {
        let Self { feature, level, .. } = self;
        match self.needed {
            None => {
                let version = MetadataVersion::from_level(*level);
                let version = version.filter(|_| *feature == METADATA_VERSION);
                let name = version.map_or(String::new(), |version| format!(" ({version})"));
                format!("{feature}={level}{name} has no dependencies.\n")
            }
            Some(needed) => {
                let needed_level = needed.level();
                let needed = format!("{METADATA_VERSION}={needed_level} ({needed})");
                format!("{feature}={level} requires:\n    {needed}\n")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use terminal::output::json_of;

    use super::*;
    use crate::testing::printed;

    #[test]
    fn a_release_is_printed_as_it_was_given_with_all_features() {
        let expected = "metadata.version=21 (3.9)\nkraft.version=1\ntransaction.version=0\n\
                        group.version=0\neligible.leader.replicas.version=0\nshare.version=0\n\
                        streams.version=0\n";
        assert_eq!(printed(|out| print_defaults(Some("3.9"), out)), expected);
        let latest = printed(|out| print_defaults(None, out));
        assert!(latest.starts_with("metadata.version=30 (4.3-IV0)\n"));
        assert_eq!(latest.lines().count(), 1 + metadata::features::FEATURES.len());
    }

    #[test]
    fn in_json_levels_are_numbers() {
        let (defaults, printed) = json_of(|out| print_defaults(Some("3.9"), out));
        printed.unwrap();
        let first = "{\"feature\":\"metadata.version\",\"level\":21}\n";
        assert!(defaults.starts_with(first), "{defaults}");
        let given = "group.version=0,eligible.leader.replicas.version=1".split(',');
        let (needs, printed) = json_of(|out| print_dependencies(given, out));
        printed.unwrap();
        let expected = [
            r#"{"feature":"group.version","level":0,"requires":[]}"#,
            r#"{"feature":"eligible.leader.replicas.version","level":1,"#,
            r#""requires":[{"feature":"metadata.version","level":23}]}"#,
        ];
        let [first, start, end] = expected;
        assert_eq!(needs, format!("{first}\n{start}{end}\n"));
    }

    #[test]
    fn a_level_needs_a_metadata_version_or_nothing() {
        let check = |given: &str, expected: &str| {
            let given = given.split(',');
            assert_eq!(printed(|out| print_dependencies(given, out)), expected);
        };
        check(
            "eligible.leader.replicas.version=1,kraft.version= 1,metadata.version=30",
            "eligible.leader.replicas.version=1 requires:\n    metadata.version=23 (4.0-IV1)\n\
             kraft.version=1 has no dependencies.\n\
             metadata.version=30 (4.3-IV0) has no dependencies.\n",
        );
        check("metadata.version=99", "Unknown metadata.version 99");
        check("x=1", "Unknown feature: x");
        check("group.version=x", "Invalid version format: x for feature group.version");
        check("group.version=7", "Feature level 7 is not supported for feature group.version");
        check(
            "x",
            "Invalid feature format: x. Expected format: 'feature=version' (e.g. \
             'group.version=1')",
        );
    }
}
