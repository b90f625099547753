//! The fields of a request, read from its file in `crates/base/protocol/messages`.
//!
//! The code generator has validated these files, so this reader checks nothing.

use protocol::ApiKey;
use std::collections::BTreeMap;
use std::fs;
use std::iter::Peekable;
use std::ops::RangeInclusive;

pub(crate) struct Definition {
    pub(crate) key: ApiKey,
    pub(crate) flexible_from: i16,
    pub(crate) fields: Vec<Field>,
}

#[derive(Clone)]
pub(crate) struct Field {
    pub(crate) name: String,
    /// The type of the field, or of the elements of an array.
    pub(crate) kind: String,
    pub(crate) is_array: bool,
    pub(crate) versions: RangeInclusive<i16>,
    attributes: Vec<String>,
    /// Empty unless the type is a struct.
    pub(crate) fields: Vec<Self>,
}

impl Definition {
    pub(crate) fn of(key: ApiKey) -> Self {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../base/protocol/messages");
        let prefix = format!("{:02}_", key.id());
        let mut files = fs::read_dir(folder).unwrap().map(Result::unwrap);
        let file = files.find(|file| file.file_name().to_string_lossy().starts_with(&prefix));
        let text = fs::read_to_string(file.unwrap().path()).unwrap();
        let lines = text.lines().map(|line| line.split('#').next().unwrap());
        let lines = lines.filter(|line| !line.trim().is_empty());
        let mut lines = lines.skip_while(|line| !line.starts_with("request ")).peekable();
        let mut words = lines.next().unwrap().split(' ').skip_while(|word| *word != "flexible");
        let flexible_from = words.nth(1).map_or(i16::MAX, |text| *versions(text).start());
        Self { key, flexible_from, fields: fields(&mut lines, 1, &mut BTreeMap::new()) }
    }

    /// All fields of a version, nested ones too, each with its path such as `Topics.Name`.
    pub(crate) fn paths(&self, version: i16) -> Vec<(String, &Field)> {
        let mut paths = Vec::new();
        let mut pending = vec![(String::new(), &self.fields)];
        while let Some((parent, fields)) = pending.pop() {
            for field in fields.iter().filter(|field| field.versions.contains(&version)) {
                pending.push((field.path(&parent), &field.fields));
                paths.push((field.path(&parent), field));
            }
        }
        paths
    }
}

impl Field {
    pub(crate) fn path(&self, parent: &str) -> String {
        if parent.is_empty() { self.name.clone() } else { format!("{parent}.{}", self.name) }
    }

    /// The rest of the attribute that starts with `name`, such as the number of `tag 1`.
    pub(crate) fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.iter().find_map(|attribute| Some(attribute.strip_prefix(name)?.trim()))
    }

    pub(crate) fn is_text(&self) -> bool {
        matches!(self.kind.as_str(), "string" | "bytes" | "records")
    }
}

/// Reads the lines at one depth of indentation. A struct lists its fields only where it first
/// occurs, so `structs` remembers them.
fn fields<'a>(
    lines: &mut Peekable<impl Iterator<Item = &'a str>>,
    depth: usize,
    structs: &mut BTreeMap<String, Vec<Field>>,
) -> Vec<Field> {
    let mut read = Vec::new();
    while let Some(line) = lines.next_if(|line| line.starts_with(&"  ".repeat(depth))) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let kind = words[1].trim_matches(['[', ']']).to_owned();
        let nested = fields(lines, depth + 1, structs);
        read.push(Field {
            name: words[0].to_owned(),
            is_array: words[1].starts_with('['),
            versions: versions(words[2]),
            attributes: words[3..].join(" ").split(", ").map(str::to_owned).collect(),
            fields: structs.entry(kind.clone()).or_insert(nested).clone(),
            kind,
        });
    }
    read
}

fn versions(text: &str) -> RangeInclusive<i16> {
    if let Some(first) = text.strip_suffix('+') {
        return first.parse().unwrap()..=i16::MAX;
    }
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    first.parse().unwrap()..=last.parse().unwrap()
}
