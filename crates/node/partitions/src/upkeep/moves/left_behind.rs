//! Reports the saved records that a moved or reassigned replica has left in a log directory. Each
//! subdirectory is a finding in `cluster health` until an operator removes it.
//!
//! Invariant: while a log directory has no such records, its task does not access the disk.

use std::sync::Arc;

use context::findings::Finding;
use protocol::health_checks;
use protocol::topic::TopicPartition;
use storage::directories::{LeftBehind, LogDirectory};
use storage::log::KeptKind;
use tokio::time::sleep;
use tracing::warn;

use crate::Partitions;
use crate::partition::saved_records::CHECK_INTERVAL;

/// Keeps the findings of one log directory up to date. This future never completes.
pub(crate) async fn report(partitions: Arc<Partitions>, directory: Arc<LogDirectory>) {
    let parts = &partitions.shared.parts;
    let mut raised = Vec::new();
    loop {
        match parts.logs.left_behind(&directory).await {
            Ok(found) => {
                let raise = |records: LeftBehind| {
                    let finding = finding(parts.settings.local.0, &records);
                    (records, parts.environment.findings.raise(finding))
                };
                raised = found.into_iter().map(raise).collect();
            }
            Err(error) if directory.is_online() => warn!("look for saved records: {error}"),
            Err(_) => {}
        }
        loop {
            tokio::select! {
                biased;
                () = directory.next_stray() => break,
                () = sleep(CHECK_INTERVAL), if !raised.is_empty() => {}
            }
            for (records, finding) in std::mem::take(&mut raised) {
                if parts.logs.is_still_left(&records).await {
                    raised.push((records, finding));
                }
            }
        }
    }
}

fn finding(broker_id: i32, records: &LeftBehind) -> Finding {
    let TopicPartition { topic, partition } = &records.topic_partition;
    let (check, assessment, next_step) = match records.kind {
        KeptKind::Committed => (
            health_checks::TRUNCATED_RECORDS,
            "Its leader did not have them, and they may have been committed.",
            "Produce them again with `klamm log replay` on that broker's machine, or discard them. \
             If the topic is compacted, use `--topic OTHER`, because they would replace newer \
             values. Then delete the -stray directory.",
        ),
        KeptKind::Undecided => (
            health_checks::SAVED_RECORDS,
            "They were never acknowledged, unless the partition had an unclean election while the \
             broker was down.",
            "If it had none, delete the -stray directory. Otherwise see `klamm log replay --help`.",
        ),
        KeptKind::CutOff => (
            health_checks::SAVED_RECORDS,
            "Log recovery cut them off after a crash.",
            "If another replica survived that crash, the partition has the records. Otherwise read \
             them with `klamm dump-log`. Then delete the -stray directory.",
        ),
    };
    Finding {
        check,
        is_critical: false,
        message: format!(
            "A former replica of {topic}-{partition} on broker {broker_id} has saved records in \
             {}. {assessment}",
            records.path.display()
        ),
        next_step: next_step.to_owned(),
        // The balancer does not move the partitions that are listed here, but no move affects these
        // records anymore.
        partitions: Vec::new(),
    }
}
