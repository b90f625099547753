//! Translation of Java's regular expressions to the syntax of `fancy-regex` or `regex`.
//!
//! Every literal other than a letter is written as an escape, so that no extension of
//! `fancy-regex` gives it another meaning.

type Result<T> = std::result::Result<T, &'static str>;

const POSIX_CLASSES: [&str; 13] = [
    "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank",
    "Cntrl", "XDigit", "Space",
];

/// The engine that a translation is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    /// `fancy-regex`.
    Backtracking,
    /// `regex`, which rejects look-around, back references and atomic groups. As in Java, `(?i)`
    /// without `u` covers only ASCII. A possessive quantifier becomes a greedy one.
    Linear,
    /// The same, but a possessive quantifier is an error.
    LinearExact,
}

struct Translator<'a> {
    rest: &'a str,
    output: String,
    target: Target,
    flags: Flags,
    /// For each open group, the flags outside it and its start in the output.
    open_groups: Vec<(Flags, usize)>,
    /// The names of the capturing groups so far, starting with group 0.
    group_names: Vec<Option<&'a str>>,
}

/// The inline flags `x`, `i`, `u`, `U`, `s` and `d`.
#[derive(Clone, Copy, Default)]
struct Flags {
    has_comments: bool,
    ignores_case: bool,
    has_unicode_case: bool,
    has_unicode_classes: bool,
    dot_matches_all: bool,
    has_unix_lines: bool,
}

enum Atom {
    Literal(char),
    Class(String),
}

pub(super) fn translate(source: &str, target: Target) -> Result<String> {
    let source = expand_quotations(source);
    let mut translator = Translator {
        rest: &source,
        output: String::new(),
        target,
        flags: Flags::default(),
        open_groups: Vec::new(),
        group_names: vec![None],
    };
    translator.expression()?;
    Ok(translator.output)
}

/// Reads one digit, and further digits while the number stays below `group_count`.
pub(super) fn group_number(text: &str, group_count: usize) -> Option<(usize, &str)> {
    let mut digits = text.chars().map_while(|it| it.to_digit(10)).map(|digit| digit as usize);
    let (mut number, mut size) = (digits.next()?, 1);
    while let Some(digit) = digits.next().filter(|digit| number * 10 + digit < group_count) {
        (number, size) = (number * 10 + digit, size + 1);
    }
    Some((number, &text[size..]))
}

/// Replaces `\Q...\E` with escapes.
fn expand_quotations(source: &str) -> String {
    let mut expanded = String::new();
    let mut characters = source.chars();
    while let Some(character) = characters.next() {
        if character != '\\' {
            expanded.push(character);
        } else if let Some(rest) = characters.as_str().strip_prefix('Q') {
            let (quoted, rest) = rest.split_once(r"\E").unwrap_or((rest, ""));
            expanded.extend(quoted.chars().map(|it| Atom::Literal(it).into_text()));
            characters = rest.chars();
        } else {
            expanded.extend([character].into_iter().chain(characters.next()));
        }
    }
    expanded
}

impl Atom {
    fn into_text(self) -> String {
        match self {
            Self::Literal(letter) if letter.is_ascii_alphabetic() => letter.to_string(),
            Self::Literal(character) => format!(r"\x{{{:x}}}", u32::from(character)),
            Self::Class(text) => text,
        }
    }
}

impl<'a> Translator<'a> {
    fn expression(&mut self) -> Result<()> {
        let mut is_repeatable = false;
        while let Some(character) = self.next_significant() {
            match character {
                '*' | '+' | '?' | '{' if is_repeatable => self.quantifier(character)?,
                '*' | '+' | '?' | '{' => return Err("Dangling meta character"),
                '(' => self.group()?,
                ')' => self.close_group()?,
                '[' => self.class()?,
                '.' if !self.flags.dot_matches_all && !self.flags.has_unix_lines => {
                    self.output += r"[^\n\r\x85\x{2028}\x{2029}]";
                }
                '.' | '^' | '$' | '|' => self.output.push(character),
                '\\' => self.escape()?,
                _ => {
                    let text = self.text_of(Atom::Literal(character));
                    self.output += &text;
                }
            }
            is_repeatable = !"*+?{(|".contains(character);
        }
        if self.open_groups.is_empty() { Ok(()) } else { Err("Unclosed group") }
    }

    fn quantifier(&mut self, first: char) -> Result<()> {
        self.output.push(first);
        if first == '{' {
            let mut bounds = self.until('}').ok_or("Illegal repetition")?.to_owned();
            bounds.retain(|it| !(self.flags.has_comments && it.is_ascii_whitespace()));
            let (low, high) = bounds.split_once(',').unwrap_or((&bounds, ""));
            let count = |text: &str| text.parse::<u32>().ok().filter(|_| !text.starts_with('+'));
            if count(low).is_none() || (!high.is_empty() && count(high) < count(low)) {
                return Err("Illegal repetition");
            }
            self.output.extend([&bounds, "}"]);
        }
        if !self.copy_any(&["?"]) && self.skip("+") {
            match self.target {
                Target::Backtracking => self.output.push('+'),
                Target::Linear => {}
                Target::LinearExact => return Err("possessive quantifiers are not supported"),
            }
        }
        Ok(())
    }

    fn group(&mut self) -> Result<()> {
        self.open_groups.push((self.flags, self.output.len()));
        self.output.push('(');
        if self.copy_any(&["?=", "?!", "?>", "?<=", "?<!"]) {
            return Ok(());
        }
        if self.skip("?<") {
            let name = self.until('>').filter(|name| {
                name.starts_with(|it: char| it.is_ascii_alphabetic())
                    && name.chars().all(|it| it.is_ascii_alphanumeric())
                    && !self.group_names.contains(&Some(name))
            });
            self.output.extend(["?<", name.ok_or("Invalid or repeated group name")?, ">"]);
            self.group_names.push(name);
        } else if self.skip("?") {
            self.output.pop();
            self.flags()?;
        } else {
            self.group_names.push(None);
        }
        Ok(())
    }

    fn close_group(&mut self) -> Result<()> {
        let (flags, start) = self.open_groups.pop().ok_or("Unmatched closing ')'")?;
        self.flags = flags;
        self.output.push(')');
        // `fancy-regex` cannot repeat an assertion, or a group that is empty or only an assertion.
        if self.rest.starts_with(['*', '+', '?', '{']) {
            self.output.insert_str(start, "(?:");
            self.output += "a{0})";
        }
        Ok(())
    }

    fn flags(&mut self) -> Result<()> {
        let mut sign = "";
        let mut changes = String::new();
        loop {
            match self.next() {
                Some('-') if sign.is_empty() => sign = "-",
                Some(flag @ ('i' | 'm' | 's')) => {
                    changes += &format!("(?{sign}{flag})");
                    match flag {
                        'i' => self.flags.ignores_case = sign.is_empty(),
                        's' => self.flags.dot_matches_all = sign.is_empty(),
                        _ => {}
                    }
                }
                Some('x') => self.flags.has_comments = sign.is_empty(),
                Some('d') => self.flags.has_unix_lines = sign.is_empty(),
                Some('u') => self.flags.has_unicode_case = sign.is_empty(),
                Some('U') => {
                    self.flags.has_unicode_case = sign.is_empty();
                    self.flags.has_unicode_classes = sign.is_empty();
                }
                Some(':') => break self.output.push_str("(?:"),
                Some(')') => break self.open_groups.truncate(self.open_groups.len() - 1),
                _ => return Err("Unknown inline modifier"),
            }
        }
        self.output += &changes;
        if self.target != Target::Backtracking {
            let is_native = self.flags.ignores_case && self.flags.has_unicode_case;
            self.output += if is_native { "(?i)" } else { "(?-i)" };
        }
        Ok(())
    }

    /// Whether both cases of each ASCII letter are written out, because the flag `i` of `regex`
    /// covers all of Unicode. Back references need that flag, so `fancy-regex` keeps it.
    fn spells_out_cases(&self) -> bool {
        self.target != Target::Backtracking
            && self.flags.ignores_case
            && !self.flags.has_unicode_case
    }

    /// The letters that a range matches only because the case is ignored.
    fn other_cases(&self, low: char, high: char) -> String {
        let letters = (low..=high.min('z')).filter(char::is_ascii_alphabetic);
        letters.filter(|_| self.spells_out_cases()).map(|it| char::from(it as u8 ^ 0x20)).collect()
    }

    /// The text of an atom outside a character class.
    fn text_of(&self, atom: Atom) -> String {
        match atom {
            Atom::Literal(letter) if self.spells_out_cases() && letter.is_ascii_alphabetic() => {
                format!("[{letter}{}]", self.other_cases(letter, letter))
            }
            other => other.into_text(),
        }
    }

    fn class(&mut self) -> Result<()> {
        let (mut character, mut depth, mut is_first) = ('[', 0, true);
        loop {
            match character {
                '[' => {
                    depth += 1;
                    self.output.push('[');
                    self.copy_any(&["^"]);
                }
                ']' if !is_first => {
                    depth -= 1;
                    self.output.push(']');
                }
                '&' if self.skip("&") => self.output += "&&",
                _ => self.range(character)?,
            }
            if depth == 0 {
                return Ok(());
            }
            is_first = character == '[';
            character = self.next_significant().ok_or("Unclosed character class")?;
        }
    }

    fn range(&mut self, first: char) -> Result<()> {
        let low = self.atom(first)?;
        let mut bounds = if let Atom::Literal(it) = low { Some((it, it)) } else { None };
        self.skip_blanks();
        let has_end = self.rest.strip_prefix('-').is_some_and(|it| !it.starts_with(['[', ']']));
        let is_range = has_end && bounds.is_some();
        self.output += &low.into_text();
        if is_range {
            self.copy_any(&["-"]);
            self.skip_blanks();
            let Some(Atom::Literal(high)) = self.next().map(|it| self.atom(it)).transpose()? else {
                return Err("Illegal character range");
            };
            self.output += &Atom::Literal(high).into_text();
            bounds = bounds.map(|(start, _)| (start, high));
        } else if first == ':' {
            // As a range, the colon cannot start a POSIX class such as `[:alpha:]`.
            self.output += "-:";
        }
        let other_cases = bounds.map(|(start, end)| self.other_cases(start, end));
        self.output.extend(other_cases);
        Ok(())
    }

    /// Translates an escape outside a character class.
    fn escape(&mut self) -> Result<()> {
        let text = if self.rest.starts_with(['A', 'z', 'Z', 'b', 'B', 'G', 'R']) {
            ['\\'].into_iter().chain(self.next()).collect()
        } else if self.skip("k<") {
            format!(r"\k<{}>", self.until('>').ok_or("Unclosed group name")?)
        } else if !self.rest.starts_with('0')
            && let Some((number, rest)) = group_number(self.rest, self.group_names.len())
        {
            self.rest = rest;
            format!(r"\{number}")
        } else {
            let atom = self.atom('\\')?;
            self.text_of(atom)
        };
        self.output += &text;
        Ok(())
    }

    fn atom(&mut self, first: char) -> Result<Atom> {
        if first != '\\' {
            return Ok(Atom::Literal(first));
        }
        let letter = self.next().ok_or("Unescaped trailing backslash")?;
        let members = match letter.to_ascii_lowercase() {
            class @ ('d' | 'w' | 's') if self.flags.has_unicode_classes => &format!(r"\{class}"),
            'd' => "0-9",
            'w' => "0-9A-Za-z_",
            's' => r"\x09-\x0d\x20",
            'h' => r"\x09\p{Zs}\x{180e}",
            'v' => r"\x0a-\x0d\x85\x{2028}\x{2029}",
            'p' => &self.property().ok_or("Unclosed character family")?,
            _ => {
                let literal = self.escaped_character(letter);
                return literal.map(Atom::Literal).ok_or("Illegal/unsupported escape sequence");
            }
        };
        let negation = if letter.is_ascii_uppercase() { "^" } else { "" };
        Ok(Atom::Class(format!("[{negation}{members}]")))
    }

    fn property(&mut self) -> Option<String> {
        let name = if self.skip("{") { self.until('}')? } else { self.take(1)? };
        let name = match name {
            "Lower" | "Upper" if self.spells_out_cases() => "Alpha",
            "Ll" | "Lu" | "Lt" if self.spells_out_cases() => "LC",
            _ => name,
        };
        Some(if POSIX_CLASSES.contains(&name) && !self.flags.has_unicode_classes {
            format!("[:{}:]", name.to_ascii_lowercase())
        } else {
            format!(r"\p{{{}}}", name.strip_prefix("java").unwrap_or(name))
        })
    }

    fn escaped_character(&mut self, letter: char) -> Option<char> {
        let (digits, radix) = match letter {
            'x' if self.skip("{") => (self.until('}')?, 16),
            'x' => (self.take(2)?, 16),
            'u' => (self.take(4)?, 16),
            '0' => {
                let size_max = if self.rest.starts_with(['0', '1', '2', '3']) { 3 } else { 2 };
                let size = self.rest.chars().take(size_max).take_while(|it| it.is_digit(8)).count();
                (self.take(size)?, 8)
            }
            'c' => return char::from_u32(u32::from(self.next()?) ^ 0x40),
            _ if !letter.is_ascii_alphanumeric() => return Some(letter),
            _ => return "\t\n\r\x0c\x07\x1b".chars().nth("tnrfae".find(letter)?),
        };
        char::from_u32(u32::from_str_radix(digits, radix).ok()?)
    }

    fn next_significant(&mut self) -> Option<char> {
        loop {
            match self.next()? {
                '#' if self.flags.has_comments => self.rest = self.rest.split_once('\n')?.1,
                blank if self.flags.has_comments && blank.is_ascii_whitespace() => {}
                character => return Some(character),
            }
        }
    }

    fn skip_blanks(&mut self) {
        if self.flags.has_comments {
            self.rest = self.rest.trim_ascii_start();
        }
    }

    fn next(&mut self) -> Option<char> {
        let character = self.rest.chars().next()?;
        self.take(character.len_utf8()).map(|_| character)
    }

    fn copy_any(&mut self, prefixes: &[&str]) -> bool {
        let prefix = prefixes.iter().copied().find(|prefix| self.skip(prefix));
        self.output.extend(prefix);
        prefix.is_some()
    }

    fn skip(&mut self, prefix: &str) -> bool {
        self.rest.starts_with(prefix) && self.take(prefix.len()).is_some()
    }

    fn take(&mut self, size: usize) -> Option<&'a str> {
        let (taken, rest) = self.rest.split_at_checked(size)?;
        self.rest = rest;
        Some(taken)
    }

    fn until(&mut self, end: char) -> Option<&'a str> {
        let (taken, rest) = self.rest.split_once(end)?;
        self.rest = rest;
        Some(taken)
    }
}
