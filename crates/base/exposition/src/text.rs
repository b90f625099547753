//! Metrics as text: Prometheus' text format 0.0.4.
//!
//! Invariants: the samples of a family stand together, under its help and type, and families are in
//! the order of their own names, in whichever order they were written.

use super::histogram::{Bucket, HistogramSnapshot, Unit};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::{self, Write};

/// The media type of what [`Exposition::finish`] returns.
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

const WRITES_TO_MEMORY: &str = "writing to a string does not fail";

/// Name, kind and description that the samples of a family share.
#[derive(Debug, PartialEq, Eq)]
pub struct Family {
    /// The name, in lower case.
    pub name: &'static str,
    pub kind: Kind,
    /// The description, in one sentence. If it is empty, the family has no `HELP` line.
    pub help: &'static str,
}

/// The way in which the samples of a family change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Only grows, except for a restart.
    Counter,
    /// Goes up and down.
    Gauge,
    /// Counts by bucket.
    Histogram,
    /// A count and a sum.
    Summary,
}

/// The value of a sample.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Number {
    /// Never below zero.
    Unsigned(u64),
    /// Such as an offset, which may be -1.
    Signed(i64),
    /// Such as seconds.
    Float(f64),
}

/// The rules by which a JMX exporter would present the same metrics.
pub trait Naming: fmt::Debug + Send {
    /// Different families must get different names.
    fn family_name(&self, family: &Family) -> String;

    fn label_name<'a>(&self, label: &'a str) -> Cow<'a, str>;

    /// The values, by their label `quantile`, that replace the buckets of a histogram.
    fn quantiles(
        &self,
        family: &'static Family,
        labels: &[(&str, &str)],
        buckets: Vec<Bucket>,
    ) -> Vec<(&'static str, f64)>;
}

/// Collects samples. Families without samples do not appear.
#[derive(Debug, Default)]
pub struct Exposition {
    families: BTreeMap<Cow<'static, str>, FamilyText>,
    naming: Option<Box<dyn Naming>>,
}

#[derive(Debug)]
struct FamilyText {
    family: &'static Family,
    /// The name in the text.
    name: String,
    lines: String,
}

impl Exposition {
    pub fn with_naming(naming: Box<dyn Naming>) -> Self {
        Self { naming: Some(naming), ..Self::default() }
    }

    /// Adds a sample of a counter or a gauge.
    pub fn sample(
        &mut self,
        family: &'static Family,
        labels: &[(&str, &str)],
        value: impl Into<Number>,
    ) {
        self.line(family, "", labels, value.into());
    }

    /// Adds a sample whose name is the family's followed by `suffix`, for names that are known only
    /// at run time. Each suffix is a family of its own. The suffix and the names of the labels are
    /// written in lower case, with `_` for everything but ASCII letters and digits.
    pub fn suffixed_sample<'a>(
        &mut self,
        family: &'static Family,
        suffix: &str,
        labels: impl Iterator<Item = (&'a str, &'a str)>,
        value: f64,
    ) {
        let name = format!("{}{}", family.name, identifier(suffix));
        let labels: Vec<_> = labels.map(|(name, text)| (identifier(name), text)).collect();
        let labels: Vec<_> = labels.iter().map(|(name, text)| (name.as_str(), *text)).collect();
        let new = FamilyText { family, name: name.clone(), lines: String::new() };
        self.families.entry(name.into()).or_insert(new).push("", &labels, value.into(), None);
    }

    pub fn histogram(
        &mut self,
        family: &'static Family,
        labels: &[(&str, &str)],
        snapshot: &HistogramSnapshot,
        unit: Unit,
    ) {
        if let Some(naming) = &self.naming {
            let buckets = Vec::from_iter(snapshot.buckets(unit));
            let count = buckets.last().map_or(0, |bucket| bucket.count);
            for (quantile, value) in naming.quantiles(family, labels, buckets) {
                self.sample(family, &[labels, &[("quantile", quantile)]].concat(), value);
            }
            return self.sample(family, labels, count);
        }
        let mut count = 0;
        for bucket in snapshot.buckets(unit) {
            let bound = bucket.bound.unwrap_or(f64::INFINITY);
            let bound = Number::Float(bound).to_string();
            let with_bound = [labels, &[("le", &*bound)]].concat();
            count = bucket.count;
            self.line(family, "_bucket", &with_bound, count.into());
        }
        self.line(family, "_sum", labels, snapshot.sum(unit).into());
        self.line(family, "_count", labels, count.into());
    }

    /// Adds a summary without quantiles.
    pub fn summary(&mut self, family: &'static Family, count: u64, sum: u64) {
        self.labeled_summary(family, &[], count, sum);
    }

    /// As [`Self::summary`], for one of several summaries of a family.
    pub fn labeled_summary(
        &mut self,
        family: &'static Family,
        labels: &[(&str, &str)],
        count: u64,
        sum: u64,
    ) {
        self.line(family, "_sum", labels, sum.into());
        self.line(family, "_count", labels, count.into());
    }

    fn line(
        &mut self,
        family: &'static Family,
        suffix: &str,
        labels: &[(&str, &str)],
        value: Number,
    ) {
        let naming = self.naming.as_deref();
        let new = || {
            let name = naming.map_or_else(|| family.name.to_owned(), |it| it.family_name(family));
            FamilyText { family, name, lines: String::new() }
        };
        let samples = self.families.entry(family.name.into()).or_insert_with(new);
        samples.push(suffix, labels, value, naming);
    }

    /// The text.
    pub fn finish(self) -> String {
        let mut text = String::new();
        for FamilyText { family, name, lines } in self.families.into_values() {
            if !family.help.is_empty() {
                write!(text, "# HELP {name} ").expect(WRITES_TO_MEMORY);
                escape_help(&mut text, family.help);
                text.push('\n');
            }
            // An exporter's counters need not end in `_total`, and its histograms are no buckets.
            let is_untyped = self.naming.is_some()
                && (family.kind == Kind::Histogram
                    || family.kind == Kind::Counter && !name.ends_with("_total"));
            let kind = if is_untyped { "untyped" } else { family.kind.name() };
            write!(text, "# TYPE {name} {kind}\n{lines}").expect(WRITES_TO_MEMORY);
        }
        text
    }
}

impl FamilyText {
    fn push(
        &mut self,
        suffix: &str,
        labels: &[(&str, &str)],
        value: Number,
        naming: Option<&dyn Naming>,
    ) {
        let Self { name, lines, .. } = self;
        lines.push_str(name);
        lines.push_str(suffix);
        for (index, (name, value)) in labels.iter().enumerate() {
            lines.push(if index == 0 { '{' } else { ',' });
            lines.push_str(&naming.map_or(Cow::Borrowed(*name), |it| it.label_name(name)));
            lines.push_str("=\"");
            escape_label(lines, value);
            lines.push('"');
        }
        if !labels.is_empty() {
            lines.push('}');
        }
        writeln!(lines, " {value}").expect(WRITES_TO_MEMORY);
    }
}

impl Kind {
    const fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
            Self::Summary => "summary",
        }
    }
}

impl fmt::Display for Number {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Unsigned(value) => value.fmt(formatter),
            Self::Signed(value) => value.fmt(formatter),
            Self::Float(f64::INFINITY) => formatter.write_str("+Inf"),
            Self::Float(value) => value.fmt(formatter),
        }
    }
}

impl From<u64> for Number {
    fn from(value: u64) -> Self {
        Self::Unsigned(value)
    }
}

impl From<i64> for Number {
    fn from(value: i64) -> Self {
        Self::Signed(value)
    }
}

impl From<f64> for Number {
    fn from(value: f64) -> Self {
        Self::Float(value)
    }
}

fn identifier(name: &str) -> String {
    name.to_ascii_lowercase().replace(|character: char| !character.is_ascii_alphanumeric(), "_")
}

/// Help ends with its line, and a backslash begins an escape.
fn escape_help(text: &mut String, help: &str) {
    for character in help.chars() {
        match character {
            '\\' => text.push_str("\\\\"),
            '\n' => text.push_str("\\n"),
            _ => text.push(character),
        }
    }
}

/// The value of a label ends with its quotation mark.
fn escape_label(text: &mut String, value: &str) {
    for part in value.split_inclusive('"') {
        let before = part.strip_suffix('"');
        escape_help(text, before.unwrap_or(part));
        if before.is_some() {
            text.push_str("\\\"");
        }
    }
}
