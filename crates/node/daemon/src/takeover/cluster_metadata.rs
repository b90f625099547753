//! Checks the node's copy of the cluster metadata for feature levels and features that Klamm does
//! not support.

use config::{BrokerConfig, topic_warnings};
use context::metadata_records::MetadataLogError;
use metadata::features::{METADATA_VERSION, supported_ranges};
use metadata::image::{MetadataImage, ResourceKind};
use process::failure::message;
use protocol::Collect;

use super::report::{Area, Report};
use crate::metadata_files::{self, Contradictions};

/// The most topics that one finding names.
const NAMED_MAX: usize = 10;

/// Returns the metadata, if the node has any.
pub(super) fn check(config: &BrokerConfig, report: &mut Report) -> Option<MetadataImage> {
    let area = &mut report.of("metadata");
    match metadata_files::of_directory(&config.node.metadata_log_dir, Contradictions::Fail) {
        Ok(reader) if reader.image().features().metadata_version().is_some() => {
            // A node that is only a controller needs no object store.
            let lacks_store = config.node.roles.broker && config.remote_store.is_none();
            judge(reader.image(), lacks_store, area);
            return Some(reader.image().clone());
        }
        Ok(_) => area.unchecked("the metadata log has no records yet"),
        Err(error) if error.is::<MetadataLogError>() => area.refused(message(&error)),
        // A start may recover the log, or fetch it from the controllers.
        Err(error) => area.unchecked(message(&error)),
    }
    None
}

fn judge(image: &MetadataImage, lacks_store: bool, area: &mut Area<'_>) {
    check_features(image, area);
    check_topics(image, lacks_store, area);
    for broker in image.cluster().brokers().filter(|broker| broker.is_migrating_zk_broker) {
        area.warning(format_args!(
            "broker {} still uses ZooKeeper; finish the migration with Apache Kafka first",
            broker.id
        ));
    }
    let has_ranges = image.features().metadata_version().is_some_and(|it| it.has_cidr_acls());
    if let Some(acl) = image.acls().iter().find(|acl| !has_ranges && acl.host.contains('/')) {
        area.warning(format_args!(
            "ACLs with an address range, such as {} of {}, have no effect on Kafka 4.3, but Klamm \
             enforces them",
            acl.host, acl.principal
        ));
    }
    if let count @ 1.. = image.unknown().count() {
        area.differs(format_args!("records of unknown types are kept, but ignored: {count}"));
    }
    let users = image.scram().iter().map(|(_, user, _)| user).collect_set();
    area.ok(format_args!(
        "topics: {}, SCRAM users: {}, ACLs: {}, delegation tokens: {}",
        image.topics().iter().count(),
        users.len(),
        image.acls().count(),
        image.delegation_tokens().count()
    ));
}

fn check_features(image: &MetadataImage, area: &mut Area<'_>) {
    let (features, ranges) = (image.features(), supported_ranges());
    let mut supported = Vec::new();
    for (name, level) in features.levels() {
        let has_level =
            |(of, min, max): &(&str, i16, i16)| *of == name && (*min..=*max).contains(&level);
        match features.metadata_version().filter(|_| name == METADATA_VERSION) {
            Some(version) => supported.insert(0, format!("{name}={version}")),
            None if ranges.iter().any(has_level) => supported.push(format!("{name}={level}")),
            None => area.refused(format_args!("the feature level {name}={level} is not supported")),
        }
    }
    area.ok(format_args!("feature levels: {}", supported.join(", ")));
}

fn check_topics(image: &MetadataImage, lacks_store: bool, area: &mut Area<'_>) {
    let mut tiered = Vec::new();
    let topics = image.configs().resources().filter(|(it, _)| it.kind == ResourceKind::TOPIC);
    for (topic, values) in topics {
        let is_tiered = values.get("remote.storage.enable");
        if lacks_store && is_tiered.is_some_and(|value| value.trim().eq_ignore_ascii_case("true")) {
            tiered.push(topic.name.as_str());
        }
        for warning in topic_warnings(&topic.name, values) {
            area.differs(warning);
        }
    }
    if let count @ 1.. = tiered.len() {
        let more =
            if count > NAMED_MAX { format!(", ... ({count} topics)") } else { String::new() };
        area.warning(format_args!(
            "tiered storage is not enabled on this broker, so the remote segments of these topics \
             cannot be read: {}{more}",
            tiered[..count.min(NAMED_MAX)].join(", ")
        ));
    }
}

#[cfg(test)]
mod tests {
    use protocol::generated::metadata::{
        AccessControlEntryRecord, ConfigRecord, FeatureLevelRecord, MetadataRecord,
    };

    use super::*;

    #[test]
    fn features_that_are_not_served_are_named() {
        let level = |name: &str, feature_level| {
            MetadataRecord::FeatureLevel(FeatureLevelRecord { name: name.into(), feature_level })
        };
        let records = [
            level(METADATA_VERSION, 30),
            level("streams.version", 1),
            level("group.version", 9),
            MetadataRecord::Config(ConfigRecord {
                resource_type: ResourceKind::TOPIC.0,
                resource_name: "archive".into(),
                name: "remote.storage.enable".into(),
                value: Some("true".into()),
            }),
            MetadataRecord::AccessControlEntry(AccessControlEntryRecord {
                host: "10.0.0.0/8".into(),
                ..AccessControlEntryRecord::default()
            }),
        ];
        let (mut image, mut report) = (MetadataImage::default(), Report::default());
        for record in &records {
            image.replay(record).unwrap();
        }
        judge(&image, true, &mut report.of("m"));
        let text = report.text();
        for expected in [
            "REFUSED   m: the feature level group.version=9 is not supported\n",
            "these topics cannot be read: archive\n",
            "WARNING   m: ACLs with an address range, such as 10.0.0.0/8",
            "OK        m: feature levels: metadata.version=4.3-IV0, streams.version=1\n",
        ] {
            assert!(text.contains(expected), "{expected}: {text}");
        }
        let mut with_store = Report::default();
        judge(&image, false, &mut with_store.of("m"));
        assert!(!with_store.text().contains("cannot be read"));
    }
}
