//! Quoting of users' text in SQL.
//!
//! The protocol cannot carry a NUL character: the driver rejects a statement that contains one.

/// `name` as one identifier, with its case preserved.
pub fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// `text` as a string constant of SQL, whatever `standard_conforming_strings` is. Replication
/// commands have another syntax, without `E'…'`.
pub fn quote_literal(text: &str) -> String {
    let prefix = if text.contains('\\') { "E" } else { "" };
    format!("{prefix}'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_backslashes_stay_text() {
        assert_eq!(quote_identifier(r#"a "b"/c.d"#), r#""a ""b""/c.d""#);
        assert_eq!(quote_literal("it's"), "'it''s'");
        assert_eq!(quote_literal(r"a\'b"), r"E'a\\''b'");
    }
}
