//! Formats ACL patterns and entries as JSON, and as the text that Kafka's tool prints.

use std::{fmt, io};

use security::acl::AclBinding;
use terminal::json_line::Object;
use terminal::output::Output;

use super::selection::{EntriesByPattern, Entry, Pattern, constant, split};

impl fmt::Display for Pattern {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (kind, name, filter) =
            (self.resource_type.constant(), &self.name, constant(self.filter));
        write!(formatter, "ResourcePattern(resourceType={kind}, name={name}, patternType={filter})")
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (operation, permission) = (self.operation.constant(), self.permission.constant());
        write!(formatter, "(principal={}, host={}, ", self.principal, self.host)?;
        write!(formatter, "operation={operation}, permissionType={permission})")
    }
}

pub(super) fn lines<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> String {
    entries.into_iter().map(|entry| format!("\t{entry}\n")).collect()
}

pub(super) fn object(pattern: &Pattern, entry: &Entry) -> Object {
    Object::new()
        .with("resourceType", pattern.resource_type.constant())
        .with("resourceName", pattern.name.as_str())
        .with("patternType", constant(pattern.filter))
        .with("principal", entry.principal.as_str())
        .with("host", entry.host.as_str())
        .with("operation", entry.operation.constant())
        .with("permissionType", entry.permission.constant())
}

/// Prints ACLs, grouped by pattern.
pub(super) fn print(
    acls: impl Iterator<Item = AclBinding>,
    out: &mut dyn Output,
) -> io::Result<()> {
    let mut grouped = EntriesByPattern::new();
    for (pattern, entry) in acls.map(split) {
        grouped.entry(pattern).or_default().insert(entry);
    }
    grouped.iter().try_for_each(|(pattern, entries)| {
        let rows = entries.iter().map(|entry| object(pattern, entry));
        out.rows(rows, || format!("Current ACLs for resource `{pattern}`:\n{}\n", lines(entries)))
    })
}
