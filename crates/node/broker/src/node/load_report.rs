//! Logs the results of loading the partition logs at startup: the damage that was found, and what
//! happened to the affected records.

use std::path::Path;

use storage::directories::{DirectoryReport, LoadedLog};
use storage::log::{Lost, MisplacedStart};
use tracing::{info, warn};

pub(super) fn log(reports: &[DirectoryReport]) {
    for report in reports {
        info!(
            directory = %report.directory.path().display(),
            logs = report.logs.len(),
            clean_stop = report.clean_stop,
            "loaded log directory",
        );
        if !report.survey.superseded.is_empty() {
            let names = report.survey.superseded.iter().map(ToString::to_string);
            let names = names.collect::<Vec<_>>().join(", ");
            info!("removed empty partitions that also exist in another log directory: {names}");
        }
        for name in &report.survey.set_aside {
            warn!(
                "renamed an outdated copy of a partition to {}, because the partition's current \
                 replica is in another log directory; delete the copy once the partition is \
                 healthy",
                report.directory.path().join(name).display()
            );
        }
        for malformed in &report.malformed_checkpoints {
            warn!("load log directory: {malformed}");
        }
        for log in &report.logs {
            log_findings(log);
        }
    }
}

fn log_findings(log: &LoadedLog) {
    let name = &log.topic_partition;
    if let Some(malformed) = &log.malformed_epochs {
        warn!("load {name}: rebuilding the leader epoch cache from the log: {malformed}");
    }
    for damaged in &log.damaged {
        warn!(
            segment = %damaged.base_offset,
            position = damaged.position,
            "load {name}: found corrupt records between valid ones: {}",
            damaged.fault,
        );
    }
    if let Some(Lost { segment_count, kept_in, has_deleted_sound }) = &log.lost {
        let followed = match kept_in {
            _ if *has_deleted_sound => {
                "records are corrupt there; the disk had no space to keep all later records"
                    .to_owned()
            }
            None => "the data after it was invalid".to_owned(),
            Some(directory) => {
                format!("records are corrupt there; later records {}", are_kept_in(directory))
            }
        };
        let end = log.log_end_offset;
        warn!(segments = segment_count, "recover {name}: truncated to offset {end}, {followed}");
    }
    for missing in &log.missing {
        let (first, last) = (missing.start, missing.end.0 - 1);
        warn!(
            "load {name}: offsets {first} to {last} are missing: their segment files are missing, \
             truncated, or from an earlier copy"
        );
    }
    if let Some(MisplacedStart { log_start_offset, records_end, kept_in }) = &log.misplaced_start {
        let (start, end) = (log.log_start_offset, log.log_end_offset);
        let records = kept_in.as_deref().map(are_kept_in);
        let records = records.map_or_else(String::new, |kept| format!("; its records {kept}"));
        warn!(
            "load {name}: its records end at {records_end}, but its log start offset is \
             {log_start_offset} in log-start-offset-checkpoint: it has offsets {start} to {end} \
             now{records}"
        );
    }
}

fn are_kept_in(directory: &Path) -> String {
    format!(
        "are kept in {}, for `klamm dump-log --print-data-log` or a topic of their own",
        directory.display()
    )
}
