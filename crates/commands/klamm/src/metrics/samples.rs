//! Reads the subset of Prometheus' text format that nodes write.

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Sample<'a> {
    pub(super) name: &'a str,
    pub(super) labels: Vec<(&'a str, String)>,
    pub(super) value: &'a str,
}

/// Parses the samples in a text, and skips invalid lines.
pub(super) fn parse(text: &str) -> impl Iterator<Item = Sample<'_>> {
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(parse_line)
}

fn parse_line(line: &str) -> Option<Sample<'_>> {
    let end = line.find(['{', ' '])?;
    let (name, mut rest) = line.split_at(end);
    let mut labels = Vec::new();
    if let Some(inside) = rest.strip_prefix('{') {
        rest = inside;
        while !rest.starts_with('}') {
            let (label, value) = rest.trim_start_matches(',').split_once("=\"")?;
            let (value, behind) = unquote(value)?;
            labels.push((label, value));
            rest = behind;
        }
        rest = &rest[1..];
    }
    // A timestamp may follow the value.
    let value = rest.split_whitespace().next()?;
    Some(Sample { name, labels, value })
}

/// Returns the unescaped text before the closing quote, and the text after that quote.
fn unquote(text: &str) -> Option<(String, &str)> {
    let mut value = String::new();
    let mut characters = text.char_indices();
    while let Some((index, character)) = characters.next() {
        match character {
            '"' => return Some((value, &text[index + 1..])),
            '\\' => value.push(match characters.next()?.1 {
                'n' => '\n',
                other => other,
            }),
            other => value.push(other),
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_have_names_labels_and_values() {
        let text = "# HELP a_total Says.\n# TYPE a_total counter\na_total 5\n\
                    b{x=\"1\",y=\"a \\\"b\\\"\\\\,}\\n\"} -0.5 17000\nbroken{x=\"1\nalone\n";
        let found: Vec<_> = parse(text).collect();
        let labels = vec![("x", "1".to_owned()), ("y", "a \"b\"\\,}\n".to_owned())];
        let sample = |name, labels, value| Sample { name, labels, value };
        assert_eq!(found, [sample("a_total", vec![], "5"), sample("b", labels, "-0.5")]);
    }
}
