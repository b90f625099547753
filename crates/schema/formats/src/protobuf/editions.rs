//! Rewrites the text of an edition as `proto2`, which is all that `protox` can parse.
//!
//! The result declares the same types, and has its features as options. Every statement stays on
//! its line, so that an error names the right line.

use std::ops::Range;

use super::tokens::tokens;

/// A text in the syntax of `proto2`.
pub(super) struct Rewritten<'a> {
    pub(super) text: String,
    /// The name of the edition, such as `2023`.
    pub(super) edition: &'a str,
    /// False if a modifier was dropped, because `proto2` has no place for it.
    pub(super) is_complete: bool,
}

type Token<'a> = (usize, &'a str);

/// None if the text does not begin with an edition.
pub(super) fn rewrite(text: &str) -> Option<Rewritten<'_>> {
    tokens(text).next().filter(|it| it.1 == "edition")?;
    let all = Vec::from_iter(tokens(text));
    let [keyword, (_, "="), name, rest @ ..] = &all[..] else { return None };
    let mut edits = vec![(span(keyword), "syntax".into()), (span(name), "'proto2'".into())];
    // For each open block, whether its fields need a label.
    let (mut blocks, mut is_complete, mut rest) = (Vec::new(), true, rest);
    while !rest.is_empty() {
        let (statement, later) = rest.split_at(statement_size(rest));
        let words = Vec::from_iter(statement.iter().map(|it| it.1));
        match words[..] {
            [.., "}"] => _ = blocks.pop(),
            ["export" | "local", kind @ ("message" | "enum"), _, "{"] => {
                edits.push((span(&statement[0]), String::new()));
                blocks.push(kind == "message");
                is_complete = false;
            }
            [kind, .., "{"] => blocks.push(["message", "extend"].contains(&kind)),
            ["import", "option", ..] => {
                edits.push((span(&statement[1]), String::new()));
                is_complete = false;
            }
            ["reserved", first, ..] if is_name(first) => {
                let names = statement[1..].iter().filter(|it| is_name(it.1));
                edits.extend(names.map(|it| (span(it), format!("'{}'", it.1))));
            }
            [";" | "option" | "reserved" | "extensions" | "repeated", ..] | ["map", "<", ..] => {}
            _ if blocks.last() == Some(&true) => {
                edits.push((statement[0].0..statement[0].0, "optional ".into()));
            }
            _ => {}
        }
        rest = later;
    }
    let edition = name.1.trim_matches(['"', '\'']);
    Some(Rewritten { text: apply(text, edits), edition, is_complete })
}

/// The number of tokens up to a semicolon, or to a brace that opens or closes a block.
fn statement_size(tokens: &[Token<'_>]) -> usize {
    let (is_option, mut depth) = (tokens[0].1 == "option", 0_usize);
    let is_end = |(_, token): &Token<'_>| {
        // Within an option, braces enclose a value.
        let is_in_value = is_option || depth > 0;
        match *token {
            "{" | "}" if !is_in_value => return true,
            "[" | "{" => depth += 1,
            "]" | "}" => depth = depth.saturating_sub(1),
            _ => {}
        }
        *token == ";" && depth == 0
    };
    tokens.iter().position(is_end).map_or(tokens.len(), |last| last + 1)
}

fn is_name(token: &str) -> bool {
    token.starts_with(|it: char| it.is_ascii_alphabetic() || it == '_')
}

const fn span((start, text): &Token<'_>) -> Range<usize> {
    *start..*start + text.len()
}

/// The edits are in the order of the text.
fn apply(text: &str, edits: Vec<(Range<usize>, String)>) -> String {
    let (mut edited, mut copied) = (String::new(), 0);
    for (range, replacement) in edits {
        edited.extend([&text[copied..range.start], &replacement]);
        copied = range.end;
    }
    edited + &text[copied..]
}
