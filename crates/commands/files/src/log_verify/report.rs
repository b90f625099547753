//! Collects the findings of the verification, and formats them as text or JSON.

use std::path::Path;

use storage::disk::DiskError;
use storage::log::verification::Verified;
use terminal::json_line::Object;
use terminal::measures::count_of;

/// Findings in all log directories.
#[derive(Debug, Default)]
pub(super) struct Report {
    pub(super) partitions: Vec<PartitionRow>,
    pub(super) faults: Vec<FaultRow>,
}

/// A partition that was read.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PartitionRow {
    directory: String,
    segment_count: usize,
    batch_count: u64,
    size_bytes: u64,
    /// The bytes at the end of the log that belong to an append in progress or an interrupted one.
    unfinished_bytes: u64,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct FaultRow {
    /// The file, or the directory.
    path: String,
    what: String,
    /// Whether records are lost or damaged. All other files can be rebuilt from the records.
    is_in_records: bool,
}

/// Sums over the partitions that were read.
struct Sums {
    segment_count: usize,
    batch_count: u64,
    size_bytes: u64,
}

impl Report {
    pub(super) fn is_empty(&self) -> bool {
        self.partitions.is_empty() && self.faults.is_empty()
    }

    /// Adds the result of a partition, or the error that prevented reading its files.
    pub(super) fn add(&mut self, directory: &Path, verified: Result<Verified, DiskError>) {
        let shown = directory.display().to_string();
        let verified = match verified {
            Ok(verified) => verified,
            // The error names the file.
            Err(error) => return self.add_fault(shown, error.to_string(), true),
        };
        for finding in verified.findings {
            let path = format!("{shown}/{}", finding.file);
            let is_in_records = finding.fault.is_in_records();
            self.add_fault(path, finding.fault.to_string(), is_in_records);
        }
        self.partitions.push(PartitionRow {
            directory: shown,
            segment_count: verified.segment_count,
            batch_count: verified.batch_count,
            size_bytes: verified.size_bytes,
            unfinished_bytes: verified.unfinished_bytes,
        });
    }

    pub(super) fn add_fault(&mut self, path: String, what: String, is_in_records: bool) {
        self.faults.push(FaultRow { path, what, is_in_records });
    }

    pub(super) const fn is_sound(&self) -> bool {
        self.faults.is_empty()
    }

    /// Returns a line for each fault, and a summary line. If `is_verbose`, a line for each
    /// partition comes first.
    pub(super) fn text(&self, is_verbose: bool) -> String {
        let mut text = String::new();
        let shown = self.partitions.iter().filter(|_| is_verbose);
        for partition in shown {
            text.push_str(&partition.line());
        }
        for FaultRow { path, what, .. } in &self.faults {
            text.push_str(&format!("{path}: {what}\n"));
        }
        let faults = count_of(self.faults.len(), "fault");
        let outcome = match self.fault_in_records_count() {
            _ if self.faults.is_empty() => "no problems found".to_owned(),
            0 => format!("{faults}, none in records"),
            in_records => format!("{faults}, {in_records} of them in records"),
        };
        let partitions = count_of(self.partitions.len(), "partition");
        text.push_str(&format!("Checked {partitions}, {}: {outcome}.\n", self.sums().text()));
        text
    }

    /// Returns the rows of `text` as JSON objects.
    pub(super) fn objects(&self, is_verbose: bool) -> impl Iterator<Item = Object> {
        let shown = self.partitions.iter().filter(move |_| is_verbose);
        let sums = self.sums();
        let all = Object::new()
            .with("partitionCount", self.partitions.len())
            .with("segmentCount", sums.segment_count)
            .with("batchCount", sums.batch_count)
            .with("sizeBytes", sums.size_bytes)
            .with("faultCount", self.faults.len())
            .with("faultInRecordsCount", self.fault_in_records_count());
        let rows = shown.map(PartitionRow::object);
        let rows = rows.chain(self.faults.iter().map(FaultRow::object));
        rows.chain([all])
    }

    fn sums(&self) -> Sums {
        let partitions = self.partitions.iter();
        Sums {
            segment_count: partitions.clone().map(|each| each.segment_count).sum(),
            batch_count: partitions.clone().map(|each| each.batch_count).sum(),
            size_bytes: partitions.map(|each| each.size_bytes).sum(),
        }
    }

    fn fault_in_records_count(&self) -> usize {
        let faults = self.faults.iter();
        faults.filter(|fault| fault.is_in_records).count()
    }
}

impl Sums {
    fn text(&self) -> String {
        let Self { segment_count, batch_count, size_bytes } = *self;
        let batches = if batch_count == 1 { "batch" } else { "batches" };
        let segments = count_of(segment_count, "segment");
        format!("{segments}, {batch_count} {batches}, {size_bytes} bytes")
    }
}

impl PartitionRow {
    fn line(&self) -> String {
        let Self { ref directory, segment_count, batch_count, size_bytes, unfinished_bytes } =
            *self;
        let unfinished = match unfinished_bytes {
            0 => String::new(),
            bytes => format!(", the last {bytes} of them an incomplete batch"),
        };
        let sums = Sums { segment_count, batch_count, size_bytes }.text();
        format!("{directory}: {sums}{unfinished}\n")
    }

    fn object(&self) -> Object {
        Object::new()
            .with("path", self.directory.as_str())
            .with("segmentCount", self.segment_count)
            .with("batchCount", self.batch_count)
            .with("sizeBytes", self.size_bytes)
            .with("unfinishedBytes", self.unfinished_bytes)
    }
}

impl FaultRow {
    fn object(&self) -> Object {
        Object::new()
            .with("path", self.path.as_str())
            .with("fault", self.what.as_str())
            .with("isInRecords", self.is_in_records)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(unfinished_bytes: u64) -> PartitionRow {
        PartitionRow {
            directory: "/d/t-0".to_owned(),
            segment_count: 2,
            batch_count: 7,
            size_bytes: 900,
            unfinished_bytes,
        }
    }

    #[test]
    fn partitions_are_listed_only_in_verbose_output() {
        let report = Report { partitions: vec![row(0), row(12)], faults: Vec::new() };
        let last = "Checked 2 partitions, 4 segments, 14 batches, 1800 bytes: no problems found.\n";
        assert_eq!(report.text(false), last);
        let line = "/d/t-0: 2 segments, 7 batches, 900 bytes";
        let expected = format!("{line}\n{line}, the last 12 of them an incomplete batch\n{last}");
        assert_eq!(report.text(true), expected);
        assert!(report.is_sound());
    }

    #[test]
    fn faults_in_records_are_counted_by_themselves() {
        let mut report = Report::default();
        report.add_fault("/d/t-0/x.index".to_owned(), "bad".to_owned(), false);
        assert!(report.text(false).contains("/d/t-0/x.index: bad\n"));
        assert!(report.text(false).ends_with(": 1 fault, none in records.\n"));
        report.add_fault("/d/t-0/x.log".to_owned(), "worse".to_owned(), true);
        assert!(report.text(false).ends_with(": 2 faults, 1 of them in records.\n"));
        assert!(!report.is_sound());
    }

    #[test]
    fn rows_are_objects_and_the_last_one_sums_up() {
        let mut report = Report { partitions: vec![row(12)], faults: Vec::new() };
        report.add_fault("/d/t-0/x.log".to_owned(), "bad".to_owned(), true);
        let json = |is_verbose| {
            let objects = report.objects(is_verbose).map(Object::finish);
            objects.collect::<Vec<_>>()
        };
        let partition = "{\"path\":\"/d/t-0\",\"segmentCount\":2,\"batchCount\":7,\
                         \"sizeBytes\":900,\"unfinishedBytes\":12}";
        let fault = r#"{"path":"/d/t-0/x.log","fault":"bad","isInRecords":true}"#;
        let all = "{\"partitionCount\":1,\"segmentCount\":2,\"batchCount\":7,\"sizeBytes\":900,\
                   \"faultCount\":1,\"faultInRecordsCount\":1}";
        assert_eq!(json(true), [partition, fault, all]);
        assert_eq!(json(false), [fault, all]);
    }
}
