//! `klamm storage restore-metadata`: restores the cluster metadata from a backup. Kafka has no such
//! command.

use std::path::Path;

use anyhow::{Context, Result};
use broker::node::{MetadataRestore, restore_metadata};
use daemon::node_files::configuration;
use net::clock;
use process::runtime;
use storage::disk;
use terminal::json_line::Object;
use terminal::output::Output;

/// Restores the metadata of the node with this configuration, and prints the next steps.
pub(super) fn run(config: &Path, source: Option<&Path>, out: &mut dyn Output) -> Result<()> {
    let config = configuration(config)?;
    let disk = disk::for_command();
    let restoring = restore_metadata(disk.as_ref(), &config, source, clock::wall_ms());
    let restored = runtime::block_on(restoring)?.context("restore metadata")?;
    let shown = |path: &Path| path.display().to_string();
    let object = Object::new()
        .with("directory", shown(&restored.directory))
        .with("topics", restored.topic_count)
        .with("lastOffset", restored.last_offset)
        .with("damagedAtOffset", restored.damaged_at.map(|offset| offset.0))
        .with("endOffset", restored.snapshot.offset.0)
        .with("quorumEpoch", restored.snapshot.epoch.0)
        .with("nextProducerId", restored.next_producer_id)
        .with("epochIncrease", restored.epoch_increase)
        .with("replacedFiles", restored.replaced.as_deref().map(shown));
    Ok(out.rows([object], || text(&restored))?)
}

fn text(restored: &MetadataRestore) -> String {
    let MetadataRestore { last_offset, topic_count, snapshot, .. } = restored;
    let directory = restored.directory.display();
    let mut lines = vec![format!(
        "Restored the metadata up to offset {last_offset} in {directory} (topics: {topic_count})."
    )];
    lines.extend(restored.damaged_at.map(|offset| {
        format!("The backup is damaged at offset {offset}; later changes are lost.")
    }));
    lines.push(format!(
        "The log continues at offset {} in quorum epoch {}, and producer ids at {}. Leader and \
         partition epochs were increased by {}.",
        snapshot.offset, snapshot.epoch, restored.next_producer_id, restored.epoch_increase
    ));
    lines.extend(
        restored
            .replaced
            .as_ref()
            .map(|path| format!("The files of the replaced log were moved to {}.", path.display())),
    );
    if restored.voter_count > 1 {
        lines.push(format!(
            "Before you start any node, replace the metadata log of every other controller with a \
             copy of {directory}. Do not run this command on them. Without \
             controller.quorum.voters, a controller that was formatted after the backup votes only \
             if you delete meta.properties in its metadata.log.dir and format it again."
        ));
    }
    lines.push("Start the controllers, then the brokers.\n".to_owned());
    lines.join("\n")
}
