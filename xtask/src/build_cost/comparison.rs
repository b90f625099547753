//! Decides whether measured figures are within the recorded budget, and reports them.
//!
//! Invariant: only a total can fail the check. The size of a crate shows where a total has grown,
//! and has no limit, because code that moves between crates costs nothing.

use std::fmt;

use anyhow::{Result, ensure};

use super::{Figures, PATH};

/// The change from which a figure counts as grown or shrunk.
const PERCENT: u64 = 5;
const RECORD: &str = "run `cargo xtask build-cost --record`";

#[derive(Default)]
pub(super) struct Comparison {
    totals: Vec<Row>,
    /// The crates whose size has changed by [`PERCENT`] or more, or is not recorded.
    crates: Vec<Row>,
}

struct Row {
    name: String,
    recorded: Option<u64>,
    measured: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Small,
    Grown,
    Shrunk,
    NotRecorded,
}

impl Comparison {
    pub(super) fn add_totals(&mut self, recorded: &Figures, measured: &Figures) {
        self.totals.extend(rows(recorded, measured));
    }

    pub(super) fn add_crates(&mut self, recorded: &Figures, measured: &Figures) {
        self.crates.extend(rows(recorded, measured).filter(|row| row.change() != Change::Small));
    }

    /// # Errors
    /// When a total has grown or is not recorded.
    pub(super) fn verdict(&self) -> Result<()> {
        let grown = self.totals_with(Change::Grown);
        ensure!(
            grown.is_empty(),
            "compare the build cost: {grown} grew by {PERCENT} % or more; if that is intended, \
             {RECORD} and give the reason in the commit message"
        );
        let missing = self.totals_with(Change::NotRecorded);
        ensure!(missing.is_empty(), "compare the build cost: {PATH} lacks {missing}; {RECORD}");
        Ok(())
    }

    fn totals_with(&self, change: Change) -> String {
        let rows = self.totals.iter().filter(|row| row.change() == change);
        rows.map(|row| row.name.as_str()).collect::<Vec<_>>().join(", ")
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "{:<32} {:>10} {:>10} {:>9}", "", "recorded", "measured", "change")?;
        for Row { name, recorded, measured } in self.totals.iter().chain(&self.crates) {
            let change = recorded.filter(|recorded| *recorded > 0).map(|recorded| {
                format!("{:+.1} %", (*measured as f64 / recorded as f64 - 1.0) * 100.0)
            });
            let [recorded, change] = [recorded.map(|value| value.to_string()), change]
                .map(|text| text.unwrap_or_else(|| "-".to_owned()));
            writeln!(formatter, "{name:<32} {recorded:>10} {measured:>10} {change:>9}")?;
        }
        let shrunk = self.totals_with(Change::Shrunk);
        if !shrunk.is_empty() {
            writeln!(
                formatter,
                "{shrunk} shrank by {PERCENT} % or more; {RECORD} to keep the gain"
            )?;
        }
        Ok(())
    }
}

impl Row {
    const fn change(&self) -> Change {
        let Some(recorded) = self.recorded else { return Change::NotRecorded };
        let difference = self.measured.abs_diff(recorded);
        if difference == 0 || difference * 100 < recorded * PERCENT {
            Change::Small
        } else if self.measured > recorded {
            Change::Grown
        } else {
            Change::Shrunk
        }
    }
}

fn rows(recorded: &Figures, measured: &Figures) -> impl Iterator<Item = Row> {
    measured.iter().map(|(name, measured)| Row {
        name: name.clone(),
        recorded: recorded.get(name).copied(),
        measured: *measured,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn figure(name: &str, value: u64) -> Figures {
        Figures::from([(name.to_owned(), value)])
    }

    fn total(recorded: u64, measured: u64) -> Comparison {
        let mut comparison = Comparison::default();
        comparison.add_totals(&figure("code.binary", recorded), &figure("code.binary", measured));
        comparison
    }

    #[test]
    fn a_total_fails_when_it_grows_by_five_percent() {
        assert!(total(1000, 1049).verdict().is_ok() && total(0, 0).verdict().is_ok());
        assert!(total(0, 1).verdict().is_err());
        let error = total(1000, 1050).verdict().unwrap_err().to_string();
        assert!(error.contains("code.binary grew by 5 % or more"), "{error}");
        assert!(error.ends_with("--record` and give the reason in the commit message"), "{error}");
    }

    #[test]
    fn a_gain_of_five_percent_passes_and_asks_for_a_record() {
        assert!(total(1000, 950).verdict().is_ok());
        assert!(total(1000, 950).to_string().contains("code.binary shrank by 5 % or more"));
        assert!(!total(1000, 951).to_string().contains("shrank"));
    }

    #[test]
    fn a_total_that_is_not_recorded_fails() {
        let mut comparison = Comparison::default();
        comparison.add_totals(&Figures::new(), &figure("code.binary", 1));
        assert!(comparison.verdict().unwrap_err().to_string().contains("lacks code.binary"));
    }

    #[test]
    fn a_changed_or_new_crate_is_shown_and_does_not_fail() {
        let mut comparison = total(1000, 1000);
        comparison.add_crates(&figure("crate.grown", 10), &figure("crate.grown", 20));
        comparison.add_crates(&figure("crate.same", 100), &figure("crate.same", 101));
        comparison.add_crates(&Figures::new(), &figure("crate.new", 20));
        let report = comparison.to_string();
        assert!(report.contains("+100.0 %") && report.contains("crate.new"), "{report}");
        assert!(!report.contains("crate.same") && comparison.verdict().is_ok(), "{report}");
    }
}
