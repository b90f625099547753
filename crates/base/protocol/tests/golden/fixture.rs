//! Samples written by Kafka's own classes.

use std::fs;
use std::path::PathBuf;

/// The current release, and the last one with the legacy versions.
const FOLDERS: [&str; 2] = ["golden", "golden_legacy"];

/// A message in one version.
pub(crate) struct Line {
    pub(crate) version: i16,
    /// The purpose of the sample.
    pub(crate) case: String,
    pub(crate) bytes: Vec<u8>,
}

/// The lines for a message, none when it has no file.
pub(crate) fn lines(message: &str) -> Vec<Line> {
    let files = FOLDERS.map(|name| folder(name).join(format!("{message}.txt")));
    let text = files.map(|file| fs::read_to_string(file).unwrap_or_default()).concat();
    let lines = text.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty());
    lines.map(|line| parse(message, line)).collect()
}

/// The messages that have a file.
pub(crate) fn names() -> Vec<String> {
    let entries = FOLDERS
        .into_iter()
        .flat_map(|name| fs::read_dir(folder(name)).expect("the fixtures' folders exist"));
    let paths = entries.map(|entry| entry.expect("an entry can be read").path());
    let texts = paths.filter(|path| path.extension().is_some_and(|extension| extension == "txt"));
    texts.filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned())).collect()
}

/// The first difference of two byte strings.
pub(crate) fn difference(expected: &[u8], actual: &[u8]) -> String {
    let same = expected.iter().zip(actual).take_while(|(left, right)| left == right).count();
    let from = |bytes: &[u8]| bytes[same..bytes.len().min(same + 16)].to_vec();
    let (expected, actual) = (from(expected), from(actual));
    format!("from byte {same}: expected {expected:02x?}, encoded {actual:02x?}")
}

fn parse(message: &str, line: &str) -> Line {
    let mut words = line.split_whitespace();
    let mut word = || words.next().unwrap_or_default();
    let (version, case, digits) = (word(), word(), word());
    let bytes =
        hex::decode(digits).unwrap_or_else(|error| panic!("{message}: `{digits}`: {error}"));
    Line {
        version: version.parse().unwrap_or_else(|_| panic!("{message}: version `{version}`")),
        case: case.to_owned(),
        bytes,
    }
}

fn folder(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests").join(name)
}
