//! The findings of a check, as text and as JSON.

use std::fmt::Display;

use terminal::json_line::Object;

/// The severity of a finding. The most severe variant comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    /// The node would not start, or could not join its cluster.
    Refused,
    /// The node would start, but something is likely to fail.
    Warning,
    /// The node would start, but would behave differently from Kafka.
    Differs,
    Unchecked,
    Ok,
}

#[derive(Debug, PartialEq, Eq)]
struct Finding {
    verdict: Verdict,
    area: &'static str,
    message: String,
}

#[derive(Debug, Default)]
pub(super) struct Report {
    /// Sorted by verdict, and then in the order of the checks.
    findings: Vec<Finding>,
}

/// Adds the findings about one part of a node.
pub(super) struct Area<'a> {
    report: &'a mut Report,
    name: &'static str,
}

impl Report {
    pub(super) const fn of(&mut self, area: &'static str) -> Area<'_> {
        Area { report: self, name: area }
    }

    pub(super) fn would_start(&self) -> bool {
        self.findings.iter().all(|finding| finding.verdict != Verdict::Refused)
    }

    pub(super) fn refusals(self) -> Vec<String> {
        let refused = self.findings.into_iter().filter(|it| it.verdict == Verdict::Refused);
        refused.map(|finding| finding.message).collect()
    }

    /// A line for each finding, and the conclusion.
    pub(super) fn text(&self) -> String {
        let lines = self.findings.iter().map(|Finding { verdict, area, message }| {
            let verdict = verdict.name().to_uppercase();
            // A name from a file or a client must not forge a line or control the terminal.
            let message = message.replace(char::is_control, " ");
            format!("{verdict:10}{area}: {message}\n")
        });
        let conclusion = match self.would_start() {
            true => "Klamm would start in place of this node.",
            false => "Klamm would not start in place of this node.",
        };
        format!("{}\n{conclusion}\n", lines.collect::<String>())
    }

    pub(super) fn objects(&self) -> impl Iterator<Item = Object> {
        self.findings.iter().map(|Finding { verdict, area, message }| {
            let object = Object::new().with("verdict", verdict.name()).with("area", *area);
            object.with("message", message.as_str())
        })
    }
}

impl Area<'_> {
    pub(super) fn refused(&mut self, message: impl Display) {
        self.add(Verdict::Refused, &message);
    }

    pub(super) fn warning(&mut self, message: impl Display) {
        self.add(Verdict::Warning, &message);
    }

    pub(super) fn differs(&mut self, message: impl Display) {
        self.add(Verdict::Differs, &message);
    }

    pub(super) fn unchecked(&mut self, message: impl Display) {
        self.add(Verdict::Unchecked, &message);
    }

    pub(super) fn ok(&mut self, message: impl Display) {
        self.add(Verdict::Ok, &message);
    }

    fn add(&mut self, verdict: Verdict, message: &dyn Display) {
        let finding = Finding { verdict, area: self.name, message: message.to_string() };
        let findings = &mut self.report.findings;
        if !findings.contains(&finding) {
            findings.insert(findings.partition_point(|it| it.verdict <= verdict), finding);
        }
    }
}

impl Verdict {
    const fn name(self) -> &'static str {
        match self {
            Self::Refused => "refused",
            Self::Warning => "warning",
            Self::Differs => "differs",
            Self::Unchecked => "unchecked",
            Self::Ok => "ok",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_finding_is_first_and_each_has_one_line() {
        let mut report = Report::default();
        report.of("a").ok("one\nREFUSED");
        report.of("b").differs("two");
        report.of("b").differs("two");
        assert!(report.would_start());
        report.of("c").refused("three");
        let expected = "REFUSED   c: three\nDIFFERS   b: two\nOK        a: one REFUSED\n\n\
                        Klamm would not start in place of this node.\n";
        assert_eq!(report.text(), expected);
    }
}
