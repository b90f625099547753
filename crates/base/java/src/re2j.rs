//! The syntax of RE2J, in which members of consumer groups subscribe to topics (KIP-848).
//!
//! The crate `regex` matches the same way, in time linear in the text, but reads some expressions
//! differently. So an expression is read here and written again for it. Names of topics are ASCII:
//! other characters match none of them, and Unicode classes are those of ASCII. A class that does
//! not exist is no error, and matches nothing.

use std::collections::BTreeSet;

const BAD_ESCAPE: &str = "invalid escape sequence";
const BAD_CLASS: &str = "invalid character class range";
const BAD_GROUP: &str = "invalid or unsupported Perl syntax";
const BAD_REPEAT: &str = "invalid repeat count";
/// Stands for characters that no name of a topic has.
const ABSENT: char = '\0';
const POSIX_CLASSES: [&str; 14] = [
    "alnum", "alpha", "ascii", "blank", "cntrl", "digit", "graph", "lower", "print", "punct",
    "space", "upper", "word", "xdigit",
];

/// Translates a pattern to the syntax of `regex`, for whole topic names.
///
/// # Errors
/// In the words of RE2J.
pub fn translate(pattern: &str) -> Result<String, &'static str> {
    let mut translation = Translation {
        rest: pattern,
        written: String::new(),
        before: Before::Nothing,
        depth: 0,
        group_names: BTreeSet::new(),
    };
    translation.run()?;
    Ok(format!(r"\A(?:{})\z", translation.written))
}

struct Translation<'a> {
    rest: &'a str,
    written: String,
    before: Before,
    depth: usize,
    group_names: BTreeSet<&'a str>,
}

/// The part before the next character, for repetitions.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Before {
    Nothing,
    Atom,
    Repetition,
}

impl<'a> Translation<'a> {
    fn run(&mut self) -> Result<(), &'static str> {
        while let Some(next) = self.take() {
            match next {
                '\\' => self.escape()?,
                '[' => self.class()?,
                '(' => self.open_group()?,
                ')' => {
                    self.depth = self.depth.checked_sub(1).ok_or("unexpected )")?;
                    self.written.push(')');
                    self.before = Before::Atom;
                }
                '|' => {
                    self.written.push('|');
                    self.before = Before::Nothing;
                }
                '*' | '+' | '?' => self.repeat(&next.to_string())?,
                '{' => match self.counted()? {
                    Some(count) => self.repeat(&count)?,
                    None => self.literal('{'),
                },
                '^' | '$' | '.' => {
                    self.written.push(next);
                    self.before = Before::Atom;
                }
                literal => self.literal(literal),
            }
        }
        match self.depth {
            0 => Ok(()),
            _ => Err("missing closing )"),
        }
    }

    fn take(&mut self) -> Option<char> {
        let next = self.rest.chars().next()?;
        self.rest = &self.rest[next.len_utf8()..];
        Some(next)
    }

    /// Takes a prefix of the rest up to a mark, and the mark.
    fn take_until(&mut self, mark: &str) -> Option<&'a str> {
        let (before, after) = self.rest.split_once(mark)?;
        self.rest = after;
        Some(before)
    }

    fn literal(&mut self, literal: char) {
        self.written.push_str(&hexadecimal(literal));
        self.before = Before::Atom;
    }

    fn repeat(&mut self, operator: &str) -> Result<(), &'static str> {
        match self.before {
            Before::Nothing => return Err("missing argument to repetition operator"),
            Before::Repetition => return Err("invalid nested repetition operator"),
            Before::Atom => {}
        }
        self.written.push_str(operator);
        if let Some(rest) = self.rest.strip_prefix('?') {
            self.rest = rest;
            self.written.push('?');
        }
        self.before = Before::Repetition;
        Ok(())
    }

    /// Takes the rest of a repetition such as `{2,3}`; none if the brace stands for itself.
    fn counted(&mut self) -> Result<Option<String>, &'static str> {
        let Some((counts, rest)) = self.rest.split_once('}') else {
            return Ok(None);
        };
        let (least, most) = counts.split_once(',').unwrap_or((counts, counts));
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
        if !is_number(least) || !most.is_empty() && !is_number(most) {
            return Ok(None);
        }
        let [least, most] = [least, most].map(|count| count.parse::<u16>().unwrap_or(u16::MAX));
        let most = if counts.ends_with(',') { least } else { most };
        if most > 1_000 || least > most {
            return Err(BAD_REPEAT);
        }
        self.rest = rest;
        Ok(Some(format!("{{{counts}}}")))
    }

    /// Groups capture nothing here, since only the match counts.
    fn open_group(&mut self) -> Result<(), &'static str> {
        self.before = Before::Nothing;
        let Some(rest) = self.rest.strip_prefix('?') else {
            self.written.push_str("(?:");
            self.depth += 1;
            return Ok(());
        };
        if let Some(named) = rest.strip_prefix("P<").or_else(|| rest.strip_prefix('<')) {
            self.rest = named;
            let name = self.take_until(">").ok_or("invalid named capture")?;
            let is_word = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
            if name.is_empty() || !name.bytes().all(is_word) {
                return Err("invalid named capture");
            }
            if !self.group_names.insert(name) {
                return Err("duplicate capture group name");
            }
            self.written.push_str("(?:");
            self.depth += 1;
            return Ok(());
        }
        let end = rest.find([':', ')']).ok_or(BAD_GROUP)?;
        let (flags, rest) = rest.split_at(end);
        let is_group = rest.starts_with(':');
        let has_dangling_minus = flags.ends_with('-') || flags.matches('-').count() > 1;
        if has_dangling_minus
            || flags.is_empty() && !is_group
            || !flags.chars().all(|flag| "imsU-".contains(flag))
        {
            return Err(BAD_GROUP);
        }
        self.written.push_str("(?");
        self.written.push_str(flags);
        self.written.push_str(&rest[..1]);
        self.rest = &rest[1..];
        self.depth += usize::from(is_group);
        Ok(())
    }

    fn escape(&mut self) -> Result<(), &'static str> {
        match self.rest.chars().next() {
            Some('Q') => {
                self.take();
                let quoted =
                    self.take_until(r"\E").unwrap_or_else(|| std::mem::take(&mut self.rest));
                for literal in quoted.chars() {
                    self.literal(literal);
                }
                return Ok(());
            }
            Some(assertion @ ('A' | 'z' | 'b' | 'B')) => {
                self.take();
                // In a group, or a brace after it would belong to it.
                self.written.push_str(&format!(r"(?:\{assertion})"));
            }
            _ => match self.escaped_class()? {
                Some(class) => self.written.push_str(&format!("[{class}]")),
                None => {
                    let literal = self.escaped_char()?;
                    self.literal(literal);
                }
            },
        }
        self.before = Before::Atom;
        Ok(())
    }

    /// Takes a class such as `\d` or `\pL`, after the backslash; none if it is a character.
    fn escaped_class(&mut self) -> Result<Option<String>, &'static str> {
        let kind = self.rest.chars().next();
        match kind {
            Some('d' | 'D' | 's' | 'S' | 'w' | 'W') => {
                Ok(self.take().map(|class| format!(r"\{class}")))
            }
            Some('p' | 'P') => {
                self.take();
                let name = match self.take().ok_or(BAD_CLASS)? {
                    '{' => self.take_until("}").ok_or(BAD_CLASS)?.to_owned(),
                    letter => letter.to_string(),
                };
                let positive = name.strip_prefix('^');
                let is_negated = (kind == Some('P')) != positive.is_some();
                let members = unicode_class(positive.unwrap_or(&name));
                Ok(Some(format!("[{}{members}]", if is_negated { "^" } else { "" })))
            }
            _ => Ok(None),
        }
    }

    /// Takes a single character, after the backslash.
    fn escaped_char(&mut self) -> Result<char, &'static str> {
        let next = self.take().ok_or("trailing backslash at end of expression")?;
        let code = match next {
            '0'..='7' => {
                let more = self.rest.bytes().take_while(|byte| (b'0'..=b'7').contains(byte));
                let digit_count = more.take(2).count();
                if next != '0' && digit_count == 0 {
                    return Err(BAD_ESCAPE);
                }
                let (digits, rest) = self.rest.split_at(digit_count);
                self.rest = rest;
                u32::from_str_radix(&format!("{next}{digits}"), 8)
            }
            'x' => {
                let digits = match self.rest.strip_prefix('{') {
                    Some(rest) => {
                        self.rest = rest;
                        self.take_until("}").ok_or(BAD_ESCAPE)?
                    }
                    None => {
                        let (digits, rest) = self.rest.split_at_checked(2).ok_or(BAD_ESCAPE)?;
                        self.rest = rest;
                        digits
                    }
                };
                u32::from_str_radix(digits, 16)
            }
            'a' => return Ok('\x07'),
            'f' => return Ok('\x0c'),
            'n' => return Ok('\n'),
            'r' => return Ok('\r'),
            't' => return Ok('\t'),
            'v' => return Ok('\x0b'),
            next if next.is_ascii_alphanumeric() || !next.is_ascii() => return Err(BAD_ESCAPE),
            literal => return Ok(literal),
        };
        code.ok().and_then(char::from_u32).ok_or(BAD_ESCAPE)
    }

    /// Takes a class in brackets. Its members are written one by one, since `regex` knows operators
    /// between them.
    fn class(&mut self) -> Result<(), &'static str> {
        self.written.push('[');
        if let Some(rest) = self.rest.strip_prefix('^') {
            self.rest = rest;
            self.written.push('^');
        }
        let mut is_first = true;
        loop {
            if self.rest.is_empty() {
                return Err("missing closing ]");
            }
            if !is_first && self.rest.starts_with(']') {
                self.rest = &self.rest[1..];
                break;
            }
            is_first = false;
            self.class_member()?;
        }
        self.written.push(']');
        self.before = Before::Atom;
        Ok(())
    }

    fn class_member(&mut self) -> Result<(), &'static str> {
        if let Some((name, rest)) =
            self.rest.strip_prefix("[:").and_then(|rest| rest.split_once(":]"))
        {
            if !POSIX_CLASSES.contains(&name.strip_prefix('^').unwrap_or(name)) {
                return Err(BAD_CLASS);
            }
            self.rest = rest;
            self.written.push_str(&format!("[:{name}:]"));
            return Ok(());
        }
        if let Some(escaped) = self.rest.strip_prefix('\\') {
            let here = std::mem::replace(&mut self.rest, escaped);
            if let Some(class) = self.escaped_class()? {
                self.written.push_str(&class);
                return Ok(());
            }
            self.rest = here;
        }
        let first = self.class_char()?;
        let is_range = self.rest.starts_with('-') && !self.rest.starts_with("-]");
        let last = if is_range {
            self.rest = &self.rest[1..];
            self.class_char()?
        } else {
            first
        };
        if last < first {
            return Err(BAD_CLASS);
        }
        self.written.push_str(&hexadecimal(first));
        if first.is_ascii() && last > first {
            let last = if last.is_ascii() { last } else { '\x7f' };
            self.written.push('-');
            self.written.push_str(&hexadecimal(last));
        }
        Ok(())
    }

    fn class_char(&mut self) -> Result<char, &'static str> {
        match self.take().ok_or("missing closing ]")? {
            '\\' => self.escaped_char(),
            literal => Ok(literal),
        }
    }
}

fn hexadecimal(literal: char) -> String {
    let literal = if literal.is_ascii() { literal } else { ABSENT };
    format!(r"\x{:02x}", u32::from(literal))
}

/// The characters of a Unicode class that names of topics can have.
fn unicode_class(name: &str) -> &'static str {
    match name {
        "Any" => r"\x00-\x7f",
        "L" | "Latin" => "A-Za-z",
        "Lu" => "A-Z",
        "Ll" => "a-z",
        "N" | "Nd" => "0-9",
        "P" => r"._\-",
        "Pc" => "_",
        "Pd" => r"\-",
        "Po" => r"\.",
        "Common" => r"0-9._\-",
        _ => r"\x00",
    }
}
