//! Java's replacements: `$1` and `${name}` insert groups, and a backslash escapes.

use super::PatternError;
use super::syntax::group_number;

/// Expands a replacement for one match. `names` has an entry for each group, starting with group 0.
pub(super) fn expand<'a>(
    replacement: &str,
    names: &[Option<&str>],
    group: impl Fn(usize) -> Option<&'a str>,
) -> Result<String, PatternError> {
    let mut expanded = String::new();
    let mut characters = replacement.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' => {
                let missing = || malformed("character to be escaped is missing");
                expanded.push(characters.next().ok_or_else(missing)?);
            }
            '$' => {
                let (index, rest) = group_reference(characters.as_str(), names)?;
                expanded.extend(group(index));
                characters = rest.chars();
            }
            _ => expanded.push(character),
        }
    }
    Ok(expanded)
}

/// The index of the group that follows a `$`, and the remaining text.
fn group_reference<'a>(
    text: &'a str,
    names: &[Option<&str>],
) -> Result<(usize, &'a str), PatternError> {
    if let Some(text) = text.strip_prefix('{') {
        let unclosed = || malformed("named capturing group is missing trailing '}'");
        let (name, rest) = text.split_once('}').ok_or_else(unclosed)?;
        let unknown = || malformed(format!("No group with name {{{name}}}"));
        return Ok((names.iter().position(|it| *it == Some(name)).ok_or_else(unknown)?, rest));
    }
    match group_number(text, names.len()) {
        None => Err(malformed("Illegal group reference")),
        Some((index, _)) if index >= names.len() => Err(PatternError::NoGroup(index)),
        Some(reference) => Ok(reference),
    }
}

fn malformed(message: impl Into<String>) -> PatternError {
    PatternError::Replacement(message.into())
}
