//! Splits a Protobuf text into words, strings and punctuation, without validating it.

/// Each token with its position. Comments and blanks are skipped.
pub(super) fn tokens(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut position = 0;
    std::iter::from_fn(move || {
        loop {
            let rest = text[position..].trim_start();
            let start = text.len() - rest.len();
            let size = match rest.as_bytes() {
                [b'/', b'/', ..] => rest.find('\n').unwrap_or(rest.len()),
                [b'/', b'*', ..] => rest[2..].find("*/").map_or(rest.len(), |it| it + 4),
                [b'"' | b'\'', ..] => string_size(rest),
                _ if rest.starts_with(is_in_word) => {
                    rest.find(|it| !is_in_word(it)).unwrap_or(rest.len())
                }
                _ => rest.chars().next()?.len_utf8(),
            };
            position = start + size;
            if !rest.starts_with("//") && !rest.starts_with("/*") {
                return Some((start, &rest[..size]));
            }
        }
    })
}

const fn is_in_word(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

/// The size with both quotes. The parser ends a string at the end of its line.
fn string_size(text: &str) -> usize {
    let (bytes, mut size) = (text.as_bytes(), 1);
    while bytes.get(size).is_some_and(|byte| ![bytes[0], b'\n'].contains(byte)) {
        size += if bytes[size] == b'\\' && bytes.get(size + 1) != Some(&b'\n') { 2 } else { 1 };
    }
    text.len().min(size + 1)
}
