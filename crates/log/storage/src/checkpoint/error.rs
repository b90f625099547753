//! The errors of reading a checkpoint or another small text file.

use std::path::PathBuf;

use crate::disk::DiskError;

/// An error that occurred while loading a checkpoint or another small text file.
#[derive(Debug, Clone, thiserror::Error)]
pub enum CheckpointError {
    /// The file could not be read from disk.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The file exists, but its content is malformed.
    #[error("read {}: {source}", path.display())]
    Malformed {
        /// The path of the malformed file.
        path: PathBuf,
        /// The defect in the file's content.
        source: MalformedFile,
    },
}

/// A defect in the content of a small text file. Line numbers start at 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MalformedFile {
    /// The file exceeds the size limit for its type.
    #[error("it has more than {size_max} bytes")]
    TooLarge {
        /// The size limit for this type of file, in bytes.
        size_max: usize,
    },
    /// The file has an unsupported format version.
    #[error("version {version} is unknown")]
    UnknownVersion {
        /// The format version in the file.
        version: i32,
    },
    /// A line of the file cannot be parsed.
    #[error("line {line} is malformed: `{}`", text.replace('\0', "\\0"))]
    Line {
        /// The number of the malformed line, starting at 1.
        line: usize,
        /// The first 80 characters of the malformed line.
        text: String,
    },
    /// A line of a properties file has an invalid `\u` escape.
    #[error(transparent)]
    Escape(#[from] java::properties::InvalidEscape),
    /// The number of entries differs from the count in the file's header.
    #[error("{announced} entries are announced, {found} were found")]
    EntryCount {
        /// The entry count in the file's header.
        announced: i64,
        /// The number of entries that the file contains.
        found: usize,
    },
    /// A required property is missing.
    #[error("property {key} is missing")]
    MissingProperty {
        /// The name of the missing property.
        key: &'static str,
    },
    /// A property has an invalid value.
    #[error("property {key} has the impossible value `{value}`")]
    Property {
        /// The name of the invalid property.
        key: &'static str,
        /// The first 80 characters of the invalid value.
        value: String,
    },
}

impl MalformedFile {
    /// Creates the error for a line that cannot be parsed.
    pub(crate) fn line(line: usize, text: &[u8]) -> Self {
        let text = beginning(&String::from_utf8_lossy(text));
        Self::Line { line, text }
    }

    /// Creates the error for a property with an invalid value.
    pub(crate) fn property(key: &'static str, value: &str) -> Self {
        let value = beginning(value);
        Self::Property { key, value }
    }
}

/// Returns the first 80 characters of `text`, to keep error messages short.
fn beginning(text: &str) -> String {
    text.chars().take(80).collect()
}
