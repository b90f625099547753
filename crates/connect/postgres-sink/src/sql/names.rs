//! Names of tables and columns.
//!
//! Invariant: every name is quoted. `quote.sql.identifiers=never` folds the case as the server
//! would, so that a name stays text.

use connect_api::{Error, Result};
use connect_postgres::quote_identifier;

/// The server truncates longer names, so two topics could share a table unnoticed.
pub(super) const NAME_BYTES_MAX: usize = 63;

pub(crate) struct Names {
    pub(crate) folds_case: bool,
}

impl Names {
    /// Dots separate the database, schema and table, except between double quotes of `format`.
    pub(crate) fn table(&self, format: &str, topic: &str) -> Result<String> {
        let sections: Vec<_> = format.split('"').collect();
        if sections.len().is_multiple_of(2) {
            return Err(Error::data("a double quote is not closed"));
        }
        let (mut parts, mut part) = (Vec::new(), String::new());
        for (index, section) in sections.iter().enumerate() {
            let text = section.replace("${topic}", topic);
            if !index.is_multiple_of(2) {
                part += &text;
            } else if section.is_empty() && index > 0 && index + 1 < sections.len() {
                part.push('"');
            } else {
                for character in self.fold(&text).chars() {
                    match character {
                        '.' => parts.push(quote(&std::mem::take(&mut part))?),
                        _ => part.push(character),
                    }
                }
            }
        }
        parts.push(quote(&part)?);
        Ok(parts.join("."))
    }

    pub(super) fn column(&self, field: &str) -> Result<String> {
        quote(&self.fold(field))
    }

    fn fold(&self, name: &str) -> String {
        if self.folds_case { name.to_ascii_lowercase() } else { name.to_owned() }
    }
}

/// The error is not the record's: `errors.tolerance=all` would skip the whole topic.
fn quote(name: &str) -> Result<String> {
    if name.is_empty() || name.len() > NAME_BYTES_MAX || name.contains('\0') {
        let rule = format!("a name in PostgreSQL has 1 to {NAME_BYTES_MAX} bytes and no NUL");
        return Err(Error::failed(format!("invalid name {name:?}: {rule}")));
    }
    Ok(quote_identifier(name))
}
