//! `describe`: prints the feature levels that a node supports, and the cluster's finalized levels.

use anyhow::{Result, bail};
use client::admin::FeatureMetadata;
use metadata::features::{METADATA_VERSION, MetadataVersion};
use process::runtime;
use target::Target;
use target::cluster::{self, FirstCall};
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

/// Describes the features of the node `node_id`, or of an arbitrary node if no id is given.
pub(super) fn run(target: &Target, node_id: Option<i32>, out: &mut dyn Output) -> Result<()> {
    if let Some(id) = node_id.filter(|id| *id < 0) {
        bail!("Invalid node id {id}: must be non-negative.");
    }
    let first = FirstCall::new("describeFeatures");
    let features = runtime::run(async {
        Ok(cluster::admin(target, first).await?.describe_features(node_id).await?)
    })?;
    Ok(out.table(&table(&features))?)
}

/// A row for each feature that the node supports.
fn table(features: &FeatureMetadata) -> Table {
    const LEVEL: Width = Width::Fixed(15);
    let rows = features.supported.iter().map(|(name, (lowest, highest))| {
        let level = |level| Cell::with_text(level, level_name(name, level));
        vec![
            Cell::of(name.as_str()),
            level(*lowest),
            level(*highest),
            level(features.finalized.get(name).copied().unwrap_or(0)),
            Cell::of(features.epoch),
        ]
    });
    Table {
        layout: Layout::Labelled { before: "", separator: "  ", wraps: false },
        columns: vec![
            Column::new("feature", "Feature", Width::Fixed(40)).essential(),
            Column::new("supportedMinVersion", "SupportedMinVersion", LEVEL),
            Column::new("supportedMaxVersion", "SupportedMaxVersion", LEVEL),
            Column::new("finalizedVersionLevel", "FinalizedVersionLevel", LEVEL).essential(),
            Column::new("epoch", "Epoch", Width::Fixed(0)),
        ],
        rows: rows.collect(),
    }
}

/// Returns the name of a `metadata.version` level, or the number of any other feature's level.
fn level_name(feature: &str, level: i16) -> String {
    if feature != METADATA_VERSION {
        return level.to_string();
    }
    match MetadataVersion::from_level(level) {
        Some(version) => version.name().to_owned(),
        None => format!("UNKNOWN {level}"),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use terminal::json_line::Object;

    use super::*;

    #[test]
    fn each_feature_has_a_line_with_the_levels_of_the_node_and_of_the_cluster() {
        let features = FeatureMetadata {
            supported: BTreeMap::from([
                (METADATA_VERSION.to_owned(), (7, 99)),
                ("group.version".to_owned(), (0, 1)),
            ]),
            finalized: BTreeMap::from([(METADATA_VERSION.to_owned(), 30)]),
            epoch: Some(1952),
        };
        let expected = "\
Feature: group.version                             SupportedMinVersion: 0                \
SupportedMaxVersion: 1                FinalizedVersionLevel: 0                Epoch: 1952
Feature: metadata.version                          SupportedMinVersion: 3.3-IV3          \
SupportedMaxVersion: UNKNOWN 99       FinalizedVersionLevel: 4.3-IV0          Epoch: 1952
";
        assert_eq!(table(&features).text(), expected);
        let objects: Vec<_> = table(&features).objects().map(Object::finish).collect();
        let metadata = r#"{"feature":"metadata.version","supportedMinVersion":7,"#.to_owned()
            + r#""supportedMaxVersion":99,"finalizedVersionLevel":30,"epoch":1952}"#;
        assert_eq!(objects[1], metadata);
        let unknown = FeatureMetadata { epoch: None, ..features };
        assert!(table(&unknown).text().ends_with("Epoch: -\n"));
    }
}
