//! Lines split into words as shells do it, by spaces, quotes and backslashes, and words wrapped
//! into lines.
//!
//! Not the job of this module: variables, and what else a shell puts in their place.

/// The complete words of a line, and the one that it ends in the middle of.
pub fn split(line: &str) -> (Vec<String>, Option<String>) {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (Some(open), _) if letter == open => quote = None,
            (None, '\'' | '"') => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            (None | Some('"'), '\\') => word.get_or_insert_default().extend(letters.next()),
            (None, _) if letter.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    (words, word)
}

/// A word as it is typed, in quotes if it needs them.
pub fn quote(word: &str) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "/._-+:,@%=".contains(letter);
    match !word.is_empty() && word.chars().all(is_plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

/// The width of help and of other running text.
pub const WIDTH: usize = 80;

/// Wraps a text that starts in column `indent`; further lines are indented to that column.
pub fn wrap(text: &str, indent: usize) -> String {
    let mut words = text.split(' ');
    let first = format!("{:indent$}{}", "", words.next().unwrap_or_default());
    fill(&first, words, indent).split_off(indent)
}

/// Appends words to the beginning of a line; further lines are indented by `indent`.
pub fn fill<'a>(
    beginning: &str,
    words: impl IntoIterator<Item = &'a str>,
    indent: usize,
) -> String {
    let mut text = beginning.to_owned();
    let mut column = beginning.len();
    for word in words {
        if column + 1 + word.len() > WIDTH {
            text.push_str(&format!("\n{:indent$}{word}", ""));
            column = indent + word.len();
        } else {
            text.push_str(&format!(" {word}"));
            column += 1 + word.len();
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_backslashes_hold_words_together() {
        let check = |line, before: &[&str], last: Option<&str>| {
            let (words, word) = split(line);
            assert_eq!(words, before, "{line}");
            assert_eq!(word.as_deref(), last, "{line}");
        };
        check("", &[], None);
        check("klamm  to", &["klamm"], Some("to"));
        check("klamm topics ", &["klamm", "topics"], None);
        check(r#"klamm 'a "b' "c\"d" e\ f "g h"#, &["klamm", "a \"b", "c\"d", "e f"], Some("g h"));
        check(r#"ls "c'd"e '' "#, &["ls", "c'de", ""], None);
    }
    #[test]
    fn a_quoted_word_is_one_word_again() {
        assert_eq!(quote("/data/kafka-1"), "/data/kafka-1");
        for word in ["", "a b", "it's", "$HOME", "\\", "\"a\""] {
            let line = format!("{} ", quote(word));
            assert_eq!(split(&line), (vec![word.to_owned()], None), "{line}");
        }
    }
}
