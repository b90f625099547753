//! Collects findings for `klamm cluster health`. A finding is a problem that only this node can
//! see, such as a damaged segment.
//!
//! A component of the node calls [`Findings::raise`], and keeps the returned guard while the
//! problem lasts. Tools read the findings and the totals of tiered storage as [`config::reports`].
//!
//! Invariant: the size of a report is bounded, however many partitions are affected.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use config::reports::{Report, ReportedFinding, TierUsage, TieredTopic};
use protocol::health_checks::{self, Severity};
use protocol::sync::lock;

/// The maximum number of findings that are reported for each check and severity. The last reported
/// message gives the number of omitted findings.
const REPORTED_COUNT_MAX: usize = 20;
// These two limits keep a finding's JSON within the 32,767 bytes of a protocol string.
const PARTITION_COUNT_MAX: usize = 50;
const TEXT_BYTES_MAX: usize = 1000;

/// A problem, and what the operator should do about it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// The name of the check that has found the problem, from `protocol::health_checks`.
    pub check: &'static str,
    /// Whether the problem is critical, for example because clients are failing or records are
    /// lost. Otherwise the finding is a warning or a note.
    pub is_critical: bool,
    /// The description of the problem, in whole sentences that name the broker.
    pub message: String,
    pub next_step: String,
    /// The topic name and index of each affected partition.
    pub partitions: Vec<(String, i32)>,
}

/// The current findings of a node; clones share them.
#[derive(Debug, Clone, Default)]
pub struct Findings {
    raised: Arc<Mutex<BTreeMap<u64, Finding>>>,
    tier_usage: Arc<Mutex<Option<TierUsage>>>,
    tiered_topics: Arc<Mutex<Vec<TieredTopic>>>,
}

/// The guard of a raised finding. Dropping the guard withdraws the finding.
#[derive(Debug)]
#[must_use]
pub struct RaisedFinding {
    findings: Findings,
    id: u64,
}

impl Findings {
    pub fn raise(&self, finding: Finding) -> RaisedFinding {
        let mut raised = lock(&self.raised);
        let id = raised.last_key_value().map_or(0, |(id, _)| id + 1);
        raised.insert(id, finding);
        RaisedFinding { findings: self.clone(), id }
    }

    pub fn publish_tier_usage(&self, usage: TierUsage) {
        *lock(&self.tier_usage) = Some(usage);
    }

    /// Returns the report about tiered storage, or `None` if no totals have been published.
    pub fn tier_usage_report(&self) -> Option<String> {
        lock(&self.tier_usage).as_ref().map(Report::to_text)
    }

    pub fn publish_tiered_topics(&self, topics: Vec<TieredTopic>) {
        *lock(&self.tiered_topics) = topics;
    }

    /// Returns one JSON object for each topic of which this broker leads a tiered partition.
    pub fn tiered_topics_report(&self) -> Vec<String> {
        lock(&self.tiered_topics).iter().map(Report::to_text).collect()
    }

    /// Returns the number of current findings for the `klamm_storage_findings` metric. The count
    /// omits informational notes, and the findings about groups and about the balancer.
    pub fn count(&self) -> usize {
        const OMITTED: [&str; 6] = [
            health_checks::QUEUE_CANNOT_START,
            health_checks::QUEUE_BLOCKED,
            health_checks::FAILING_JOBS,
            health_checks::DEAD_LETTERS_DROPPED,
            health_checks::IDLE_GROUPS_EXPIRED,
            health_checks::BALANCER_STALLED,
        ];
        let is_own = |finding: &&Finding| !OMITTED.contains(&finding.check) && !finding.is_note();
        lock(&self.raised).values().filter(is_own).count()
    }

    /// Returns the current findings, oldest first.
    pub fn current(&self) -> Vec<Finding> {
        lock(&self.raised).values().cloned().collect()
    }

    /// Returns one JSON object for each reported finding.
    pub fn report(&self) -> Vec<String> {
        // For each check and severity, the first findings and the number of all findings.
        let mut groups = BTreeMap::<_, (Vec<Finding>, usize)>::new();
        for finding in lock(&self.raised).values() {
            let (reported, count) = groups.entry((finding.check, finding.is_critical)).or_default();
            reported.extend((*count < REPORTED_COUNT_MAX).then(|| finding.clone()));
            *count += 1;
        }
        for (reported, count) in groups.values_mut() {
            let omitted = *count - reported.len();
            if let Some(last) = reported.last_mut().filter(|_| omitted > 0) {
                last.message += &format!(" The broker's log has {omitted} more.");
            }
        }
        groups.values().flat_map(|(reported, _)| reported).map(Finding::to_json).collect()
    }
}

impl Finding {
    fn is_note(&self) -> bool {
        !self.is_critical && Severity::of(self.check) == Severity::Info
    }

    fn to_json(&self) -> String {
        let bounded = |text: &str| text[..text.floor_char_boundary(TEXT_BYTES_MAX)].to_owned();
        let reported = ReportedFinding {
            check: self.check.to_owned(),
            is_critical: self.is_critical,
            message: bounded(&self.message),
            next_step: bounded(&self.next_step),
            partitions: self.partitions.iter().take(PARTITION_COUNT_MAX).cloned().collect(),
        };
        reported.to_text()
    }
}

impl Drop for RaisedFinding {
    fn drop(&mut self) {
        lock(&self.findings.raised).remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_bounded_and_omits_withdrawn_findings() {
        let findings = Findings::default();
        let finding = Finding {
            check: "damaged",
            is_critical: false,
            message: "Damaged.".to_owned(),
            next_step: "\0".repeat(40_000),
            partitions: vec![("t".repeat(249), i32::MAX); 1000],
        };
        let mut raised: Vec<_> = (0..25).map(|_| findings.raise(finding.clone())).collect();
        let report = findings.report();
        assert_eq!(report.len(), REPORTED_COUNT_MAX);
        assert!(report.iter().all(|value| i16::try_from(value.len()).is_ok()));
        assert!(report.last().unwrap().contains("5 more"));
        raised.truncate(1);
        assert_eq!(findings.report().len(), 1);
    }

    #[test]
    fn a_note_is_reported_but_not_counted() {
        let findings = Findings::default();
        let _raised = findings.raise(Finding {
            check: health_checks::UNBALANCED,
            is_critical: false,
            message: "The balancer recommends a move.".to_owned(),
            next_step: String::new(),
            partitions: Vec::new(),
        });
        assert_eq!((findings.count(), findings.report().len()), (0, 1));
    }

    #[test]
    fn the_usage_of_tiered_storage_is_reported_once_it_is_published() {
        let findings = Findings::default();
        assert_eq!(findings.tier_usage_report(), None);
        findings.publish_tier_usage(TierUsage { remote_bytes: 7, ..TierUsage::default() });
        assert!(findings.tier_usage_report().unwrap().contains(r#""remoteBytes":7"#));
        assert_eq!((findings.count(), findings.report().len()), (0, 0));
    }
}
