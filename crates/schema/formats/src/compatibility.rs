//! The compatibility levels, and the description of an incompatibility.

use std::fmt;

use protocol::panics::Panicked;

use crate::{Format, Schema};

/// The maximum number of incompatibilities reported per comparison.
pub(crate) const REPORTED_COUNT_MAX: usize = 20;

/// The rule that a new version of a subject must satisfy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Level {
    /// Any change is allowed.
    None,
    /// It reads the data of the latest version.
    #[default]
    Backward,
    /// It reads the data of all versions.
    BackwardTransitive,
    /// The latest version reads its data.
    Forward,
    /// All versions read its data.
    ForwardTransitive,
    /// Both backward and forward.
    Full,
    /// Both, with all versions.
    FullTransitive,
}

/// One reason why a reader's schema cannot read a writer's data.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incompatibility {
    /// A constant, such as `READER_FIELD_MISSING_DEFAULT_VALUE`.
    pub kind: &'static str,
    /// The field or keyword.
    pub path: String,
    /// The difference.
    pub description: String,
    /// A change with which the check would pass.
    pub remedy: String,
}

impl Level {
    /// All levels.
    pub const ALL: [Self; 7] = [
        Self::None,
        Self::Backward,
        Self::BackwardTransitive,
        Self::Forward,
        Self::ForwardTransitive,
        Self::Full,
        Self::FullTransitive,
    ];

    /// The name in the REST API.
    pub const fn name(self) -> &'static str {
        match self {
            Self::None => "NONE",
            Self::Backward => "BACKWARD",
            Self::BackwardTransitive => "BACKWARD_TRANSITIVE",
            Self::Forward => "FORWARD",
            Self::ForwardTransitive => "FORWARD_TRANSITIVE",
            Self::Full => "FULL",
            Self::FullTransitive => "FULL_TRANSITIVE",
        }
    }

    /// The level with this name, in any case.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.name().eq_ignore_ascii_case(name))
    }

    /// The number of latest versions that constrain a new one.
    pub const fn version_count(self) -> usize {
        match self {
            Self::None => 0,
            Self::Backward | Self::Forward | Self::Full => 1,
            Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive => usize::MAX,
        }
    }

    /// Checks a new schema against one earlier version. Each description names the reader.
    pub fn check(self, new: &Schema, old: &Schema) -> Vec<Incompatibility> {
        let (is_backward, is_forward) = match self {
            Self::None => (false, false),
            Self::Backward | Self::BackwardTransitive => (true, false),
            Self::Forward | Self::ForwardTransitive => (false, true),
            Self::Full | Self::FullTransitive => (true, true),
        };
        let mut found = Vec::new();
        for (is_checked, reader, writer, names) in
            [(is_backward, new, old, ["new", "old"]), (is_forward, old, new, ["old", "new"])]
        {
            if is_checked {
                let all = reader.incompatibilities_with(writer).into_iter();
                found.extend(all.map(|it| it.with_direction(names)));
            }
        }
        found
    }

    /// Checks a new schema against the earlier version `number`, and returns the result as lines
    /// for people. There are none if the schemas are compatible.
    pub fn explain(self, new: &Schema, old: &Schema, number: impl fmt::Display) -> Vec<String> {
        let found = self.check(new, old);
        let heading = format!("It is not {} compatible with version {number}.", self.name());
        let reasons = found
            .iter()
            .map(|it| format!("{}: {}.\n  To pass, {}.", it.path, it.description, it.remedy));
        (!found.is_empty()).then_some(heading).into_iter().chain(reasons).collect()
    }
}

impl Incompatibility {
    pub(crate) fn new(
        kind: &'static str,
        path: impl Into<String>,
        description: impl Into<String>,
        remedy: impl Into<String>,
    ) -> Self {
        Self { kind, path: path.into(), description: description.into(), remedy: remedy.into() }
    }

    pub(crate) fn of_formats(reader: Format, writer: Format) -> Self {
        let (reader, writer) = (reader.name(), writer.name());
        let description = format!("the reader is {reader}, and the writer is {writer}");
        Self::new("SCHEMA_TYPE_CHANGED", "/", description, "use another subject for a new format")
    }

    fn with_direction(self, [reader, writer]: [&str; 2]) -> Self {
        let description = format!(
            "With the {reader} schema as the reader and the {writer} schema as the writer, {}",
            self.description
        );
        Self { description, ..self }
    }
}

impl From<Panicked> for Incompatibility {
    fn from(panicked: Panicked) -> Self {
        let remedy = "register the schema with the compatibility level NONE";
        Self::new("NOT_COMPARED", "/", panicked.to_string(), remedy)
    }
}

/// The form of the `messages` in the REST API.
impl fmt::Display for Incompatibility {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, path, description, remedy } = self;
        write!(
            formatter,
            "{{errorType:'{kind}', description:'{description} (at {path})', remedy:'{remedy}'}}"
        )
    }
}
