//! Writes a manual page in roff, the input language of `man`. The module `page` has the content.

/// The maximum width of a source line. `man` wraps the displayed text itself.
const WIDTH: usize = 78;

#[derive(Debug)]
pub(super) struct Page(String);

impl Page {
    /// Begins a page of section 1 about `names`.
    pub(super) fn new(names: &[&str], about: &str) -> Self {
        let title = names.first().map(|name| name.to_uppercase());
        let version = env!("CARGO_PKG_VERSION");
        let title = escape(&title.unwrap_or_default());
        let mut page = Self(format!(".TH \"{title}\" 1 \"\" \"Klamm {version}\" \"Klamm\"\n"));
        page.section("NAME");
        let about = about.trim_end_matches('.');
        page.text(&format!("{} - {about}", names.join(", ")));
        page
    }

    pub(super) fn section(&mut self, title: &str) {
        self.0.push_str(&format!(".SH {}\n", escape(title)));
    }

    pub(super) fn subsection(&mut self, title: &str) {
        self.0.push_str(&format!(".SS {}\n", escape(title)));
    }

    pub(super) fn paragraph(&mut self, text: &str) {
        self.part();
        self.text(text);
    }

    /// Adds a line of the synopsis: words in bold, then placeholders.
    pub(super) fn synopsis(&mut self, words: &str, arguments: &str) {
        self.part();
        let line = format!("\\fB{}\\fR {}", escape(words), escape(arguments));
        self.0.push_str(line.trim_end());
        self.0.push('\n');
    }

    /// Begins a new paragraph, unless a section heading has just begun one.
    fn part(&mut self) {
        let last = self.0.lines().next_back().unwrap_or_default();
        if !last.starts_with(".SH") {
            self.0.push_str(".PP\n");
        }
    }

    /// Adds a term and its meaning. A term may have several names, each with a placeholder for its
    /// value.
    pub(super) fn term(&mut self, names: &[(&str, Option<&str>)], meaning: &str) {
        let names = names.iter().map(|(name, value)| {
            let value = value.map(|value| format!(" \\fI{}\\fR", escape(value)));
            format!("\\fB{}\\fR{}", escape(name), value.unwrap_or_default())
        });
        let names: Vec<String> = names.collect();
        self.0.push_str(&format!(".TP\n{}\n", names.join(", ")));
        self.text(meaning);
    }

    pub(super) fn text(&mut self, text: &str) {
        let mut column = 0;
        for word in text.split_whitespace().map(escape) {
            if column > 0 && column + 1 + word.len() > WIDTH {
                self.0.push('\n');
                column = 0;
            } else if column > 0 {
                self.0.push(' ');
                column += 1;
            }
            column += word.len();
            self.0.push_str(&word);
        }
        self.0.push('\n');
    }

    pub(super) fn finish(self) -> String {
        self.0
    }
}

/// Escapes text so that `man` prints it literally. Dashes can then be copied, quotes stay straight,
/// and a period at the beginning of a line does not start a roff request.
fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    if text.starts_with('.') {
        escaped.push_str("\\&");
    }
    for letter in text.chars() {
        match letter {
            '\\' => escaped.push_str("\\e"),
            '-' => escaped.push_str("\\-"),
            '\'' => escaped.push_str("\\(aq"),
            '"' => escaped.push_str("\\(dq"),
            '`' => escaped.push_str("\\(ga"),
            '^' => escaped.push_str("\\(ha"),
            '~' => escaped.push_str("\\(ti"),
            _ => escaped.push(letter),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_in_a_text_is_a_request_or_an_escape() {
        assert_eq!(escape(".TH a\\b"), "\\&.TH a\\eb");
        assert_eq!(escape("'--x' \"~^`"), "\\(aq\\-\\-x\\(aq \\(dq\\(ti\\(ha\\(ga");
    }

    #[test]
    fn a_page_begins_with_its_names() {
        let mut page = Page::new(&["klamm-x", "kafka-x"], "Do x.");
        page.term(&[("-c", Some("FILE")), ("--config", Some("FILE"))], "A file.");
        let page = page.finish();
        assert!(page.starts_with(".TH \"KLAMM\\-X\" 1 "), "{page}");
        let rest = ".SH NAME\nklamm\\-x, kafka\\-x \\- Do x\n.TP\n\\fB\\-c\\fR \\fIFILE\\fR, \
                    \\fB\\-\\-config\\fR \\fIFILE\\fR\nA file.\n";
        assert!(page.ends_with(rest), "{page}");
    }
}
