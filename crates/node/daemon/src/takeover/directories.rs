//! Checks that the log directories belong to this node, and that the node can use them.

use std::path::Path;

use broker::node::{DirectoriesError, Node, NodeDirectories};
use config::BrokerConfig;
use process::failure::message;
use process::platform;
use quorum::METADATA_DIRECTORY;
use rustix::fs::{Access, access};
use storage::checkpoint::MetaPropertiesVersion;
use storage::directories::{ClaimError, LOCK_FILE, read_meta_properties};
use storage::disk::Disk;

use super::report::{Area, Report};
use crate::node_files;

pub(super) async fn check(disk: &dyn Disk, config: &BrokerConfig, report: &mut Report) {
    let area = &mut report.of("log directories");
    match NodeDirectories::check(disk, config).await {
        // Each such directory is reported below.
        Err(DirectoriesError::Claim(ClaimError::NotFormatted { .. })) => {}
        Err(error) => area.refused(message(&error.into())),
        Ok(()) => {
            if let Err(error) = Node::check_roles(disk, config).await {
                area.refused(message(&error.into()));
            }
        }
    }
    for directory in node_files::directories(config) {
        check_one(disk, config, &directory, area).await;
    }
}

async fn check_one(disk: &dyn Disk, config: &BrokerConfig, path: &Path, area: &mut Area<'_>) {
    let (shown, metadata_dir) = (path.display(), &config.node.metadata_log_dir);
    let meta = match read_meta_properties(disk, path).await {
        Ok(Some(meta)) => meta,
        Ok(None) => return area.refused(format_args!("{shown} has no meta.properties")),
        Err(error) => return report_offline(config, path, &message(&error.into()), area),
    };
    let has_metadata_log = metadata_dir.join(METADATA_DIRECTORY).is_dir();
    if meta.version == MetaPropertiesVersion::Zero && !has_metadata_log {
        return area.refused(format_args!(
            "{shown} is of a cluster with ZooKeeper; migrate it to KRaft with Apache Kafka first"
        ));
    }
    if let Err(error) = access(path, Access::WRITE_OK) {
        return report_offline(config, path, &format!("this user cannot write: {error}"), area);
    }
    let holder = platform::lock_holder(&path.join(LOCK_FILE));
    let holder = holder.map(|pid| format!("; process {} must stop first", pid.as_raw_pid()));
    area.ok(format_args!(
        "{shown} is formatted for cluster {}{}",
        meta.cluster_id.unwrap_or_default(),
        holder.unwrap_or_default()
    ));
}

/// A node cannot start without its metadata log directory, but can without any other directory.
fn report_offline(config: &BrokerConfig, path: &Path, reason: &str, area: &mut Area<'_>) {
    let text = format!("{} would be offline: {reason}", path.display());
    match path == config.node.metadata_log_dir {
        true => area.refused(text),
        false => area.warning(text),
    }
}
