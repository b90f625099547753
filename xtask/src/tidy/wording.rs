//! Kafka's vocabulary: rejects paraphrases of established terms.
//!
//! Only expressions without a legitimate use are listed, so a finding is never a false alarm. Words
//! that are wrong only in some contexts, such as "ask" and "answer", are left to review; see
//! `docs/internals/terms.md`.

use std::sync::LazyLock;

use regex::Regex;

use super::Finding;
use super::files::TrackedFile;

/// File types that are checked for paraphrases. Adding `.rs` covers comments and messages, because
/// [`WORD_GAP`] spans the line breaks of both.
const PROSE_EXTENSIONS: &[&str] = &[".md"];

/// Files that list the rejected words.
const WORD_LISTS: &[&str] = &["docs/internals/terms.md", "xtask/src/tidy/wording.rs"];

/// Separator between two words: whitespace, a comment marker, or a string continuation.
const WORD_GAP: &str = r"(?:\s|//[/!]?|\\)+";

/// Case-insensitive patterns of whole words, each with its replacement.
const PARAPHRASES: &[(&str, &str)] = &[
    ("(?:im)?patience", "timeout"),
    ("whoever", "the noun that is meant"),
    ("(?:go|goes|going|gone|went) on", "continues, resumes or keeps running"),
    ("(?:give|gives|giving|given|gave) way", "abdicates or resigns"),
    ("(?:the|its|their) lead", "leadership"),
    ("anew|afresh", "again or from scratch"),
    ("mend(?:s|ed|ing)?", "fix or repair"),
    ("hasten(?:s|ed|ing)?", "start early or speed up"),
    ("for want of", "because there is no"),
    ("in the midst of", "in the middle of"),
    ("for ever", "forever"),
];

/// The paraphrases as one regular expression, with a capture group for each.
static WORDS: LazyLock<Regex> = LazyLock::new(|| {
    let groups = PARAPHRASES.iter().map(|(words, _)| format!("({})", words.replace(' ', WORD_GAP)));
    // ASCII word boundaries, because Unicode ones make the search many times slower.
    let pattern = format!(r"(?i-u)\b(?:{})\b", Vec::from_iter(groups).join("|"));
    Regex::new(&pattern).expect("the patterns are valid")
});

/// Prose uses the established term, not a paraphrase.
pub(super) fn paraphrase(file: &TrackedFile) -> Vec<Finding> {
    if !PROSE_EXTENSIONS.iter().any(|extension| file.path.ends_with(extension)) {
        return Vec::new();
    }
    paraphrases_in(file)
}

/// Checks everything except code blocks and code spans, which quote commands and their output.
fn paraphrases_in(file: &TrackedFile) -> Vec<Finding> {
    static CODE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("(?s)```.*?```|`[^`\n]*`").expect("the pattern is valid"));
    if WORD_LISTS.contains(&file.path.as_str()) {
        return Vec::new();
    }
    // Keeps the line breaks, so that findings have the right line numbers.
    let prose = CODE.replace_all(file.text(), |code: &regex::Captures<'_>| {
        format!("`{}`", "\n".repeat(code[0].matches('\n').count()))
    });
    let mut findings = Vec::new();
    for captures in WORDS.captures_iter(&prose) {
        for (group, (_, replacement)) in captures.iter().skip(1).zip(PARAPHRASES) {
            let Some(found) = group else { continue };
            let index = prose[..found.start()].matches('\n').count();
            let words: Vec<&str> = found.as_str().split_whitespace().collect();
            let message = format!("replace `{}` with: {replacement}", words.join(" "));
            findings.push(Finding::at_line(&file.path, index, message));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOTHING: [String; 0] = [];

    fn found(rule: fn(&TrackedFile) -> Vec<Finding>, path: &str, text: &str) -> Vec<String> {
        rule(&TrackedFile::new(path, text)).iter().map(Finding::to_string).collect()
    }

    #[test]
    fn a_paraphrase_is_found_with_its_line_and_replacement() {
        let text = "# A\n\nPatience ends.\n```\ncode\n```\nIt loses the\nlead, and is mended.\n";
        let expected = [
            "a.md:3: replace `Patience` with: timeout",
            "a.md:7: replace `the lead` with: leadership",
            "a.md:8: replace `mended` with: fix or repair",
        ];
        assert_eq!(found(paraphrase, "a.md", text), expected);
    }

    #[test]
    fn longer_words_code_and_the_word_list_are_not_paraphrases() {
        let text = "The leader goes online; we recommend `goes on`.\n```\nwhoever\n```\n";
        assert_eq!(found(paraphrase, "a.md", text), NOTHING);
        assert_eq!(found(paraphrase, "docs/internals/terms.md", "whoever"), NOTHING);
    }

    #[test]
    fn a_paraphrase_is_found_across_the_lines_of_a_comment_or_message() {
        let text = "/// It gives\n/// way.\nwarn!(\"for want \\\n    of space\");\n";
        assert_eq!(found(paraphrases_in, "a.rs", text).len(), 2);
    }

    #[test]
    fn no_pattern_has_a_capture_group_that_would_shift_the_replacements() {
        assert_eq!(WORDS.captures_len(), PARAPHRASES.len() + 1);
    }
}
