//! Output of commands: text as Kafka's tools print it, or JSON, an object a line (`--output json`).
//!
//! A command prints a [`Table`], or gives rows to [`Objects`] where there is one and else writes
//! its text. Whatever it writes as text all the same becomes an object with a `message`, so that
//! with JSON asked for all that is printed is JSON. Not the job of this module: what a row holds.

mod table;

use std::io::{self, BufWriter, Write};

use anyhow::{Result, bail};

use crate::json_line::Object;

pub use table::{Cell, Column, Layout, MISSING, Table, Width};

/// The output of a command; text is written to it.
pub trait Output: Write {
    /// Takes rows as objects, if JSON is asked for.
    fn objects(&mut self) -> Option<&mut dyn Objects> {
        None
    }

    /// Whether this is text for a person at a terminal, which may differ from Kafka's.
    fn is_terminal(&self) -> bool {
        false
    }

    /// Prints a table: an object a line if JSON is asked for, else text.
    ///
    /// # Errors
    /// When it cannot be written.
    fn table(&mut self, table: &Table) -> io::Result<()> {
        match self.objects() {
            Some(objects) => table.objects().try_for_each(|row| objects.print(row)),
            None => self.write_all(table.text().as_bytes()),
        }
    }

    /// Prints an object a line in either format: some of Kafka's tools always print JSON.
    ///
    /// # Errors
    /// When it cannot be written.
    fn print_json(&mut self, object: Object) -> io::Result<()> {
        match self.objects() {
            Some(objects) => objects.print(object),
            None => writeln!(self, "{}", object.finish()),
        }
    }
}

/// Takes rows, each as an object.
pub trait Objects {
    /// Prints a row.
    ///
    /// # Errors
    /// When it cannot be written.
    fn print(&mut self, row: Object) -> io::Result<()>;

    /// Prints rows that are lines already, each with its end.
    ///
    /// # Errors
    /// When they cannot be written.
    fn print_lines(&mut self, rows: &[u8]) -> io::Result<()>;
}

impl dyn Output + '_ {
    /// Prints rows: an object each if JSON is asked for, else the text that they make up.
    ///
    /// # Errors
    /// When they cannot be written.
    pub fn rows(
        &mut self,
        rows: impl IntoIterator<Item = Object>,
        text: impl FnOnce() -> String,
    ) -> io::Result<()> {
        match self.objects() {
            Some(objects) => rows.into_iter().try_for_each(|row| objects.print(row)),
            None => self.write_all(text().as_bytes()),
        }
    }

    /// Prints a line that only introduces what follows; JSON does without it.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn heading(&mut self, line: &str) -> io::Result<()> {
        self.rows([], || format!("{line}\n"))
    }
}

impl Output for Vec<u8> {}

impl<O: Output + ?Sized> Output for &mut O {
    fn objects(&mut self) -> Option<&mut dyn Objects> {
        (**self).objects()
    }

    fn is_terminal(&self) -> bool {
        (**self).is_terminal()
    }

    fn table(&mut self, table: &Table) -> io::Result<()> {
        (**self).table(table)
    }
}

/// Buffered text.
impl<W: Write> Output for BufWriter<W> {}

/// The same output with a buffer, for much text. JSON has one already.
pub fn with_buffer<'a>(out: &'a mut dyn Output) -> Box<dyn Output + 'a> {
    match out.objects().is_some() {
        true => Box::new(out),
        false => Box::new(BufWriter::new(out)),
    }
}

/// The format of the output.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Format {
    /// The text of Apache Kafka's tools.
    #[default]
    Text,
    Json,
}

impl Format {
    /// Takes the option out of the arguments of a command; the last one counts.
    ///
    /// # Errors
    /// When it has no value, or none that there is.
    pub fn take_from(arguments: &mut Vec<String>) -> Result<Self> {
        let mut format = Self::default();
        while let Some(at) = arguments.iter().position(|each| is_option(each)) {
            let option = arguments.remove(at);
            let value = match option.split_once('=') {
                Some((_, value)) => value.to_owned(),
                None if at < arguments.len() => arguments.remove(at),
                None => bail!("--output wants a value: text or json"),
            };
            format = match value.as_str() {
                "text" => Self::Text,
                "json" => Self::Json,
                _ => bail!("--output takes text or json, not `{value}`"),
            };
        }
        Ok(format)
    }

    /// Prints to `out` in this format.
    pub fn output(self, out: impl Write + 'static) -> Box<dyn Output> {
        match self {
            Self::Text => Box::new(Text(out)),
            Self::Json => Box::new(JsonLines::new(out)),
        }
    }
}

fn is_option(argument: &str) -> bool {
    argument == "--output" || argument.starts_with("--output=")
}

/// Prints text as it is.
struct Text<W>(W);

impl<W: Write> Write for Text<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl<W: Write> Output for Text<W> {}

/// Prints an object a line. Text becomes one when its line ends, or when it is flushed. Lines are
/// written together, at the latest when they are flushed.
#[derive(Debug)]
pub struct JsonLines<W: Write> {
    out: BufWriter<W>,
    /// The beginning of a line of text.
    line: Vec<u8>,
}

impl<W: Write> JsonLines<W> {
    pub fn new(out: W) -> Self {
        Self { out: BufWriter::new(out), line: Vec::new() }
    }

    fn end_line(&mut self) -> io::Result<()> {
        let line = std::mem::take(&mut self.line);
        let text = String::from_utf8_lossy(&line);
        match text.trim_end() {
            "" => Ok(()),
            text => self.print(Object::new().with("message", text)),
        }
    }
}

impl<W: Write> Write for JsonLines<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.line.extend_from_slice(piece);
            if piece.ends_with(b"\n") {
                self.end_line()?;
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.end_line()?;
        self.out.flush()
    }
}

impl<W: Write> Output for JsonLines<W> {
    fn objects(&mut self) -> Option<&mut dyn Objects> {
        Some(self)
    }
}

impl<W: Write> Objects for JsonLines<W> {
    fn print(&mut self, row: Object) -> io::Result<()> {
        writeln!(self.out, "{}", row.finish())
    }

    fn print_lines(&mut self, rows: &[u8]) -> io::Result<()> {
        self.out.write_all(rows)
    }
}

/// The JSON that a command prints, for tests.
pub fn json_of<T>(print: impl FnOnce(&mut dyn Output) -> T) -> (String, T) {
    let mut printed = Vec::new();
    let mut out = JsonLines::new(&mut printed);
    let outcome = print(&mut out);
    out.flush().expect("memory takes everything");
    drop(out);
    let text = String::from_utf8(printed).expect("JSON is text");
    (text, outcome)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_option_is_taken_out_of_the_arguments() {
        let taken = |line: &str| {
            let mut arguments: Vec<_> = line.split_whitespace().map(str::to_owned).collect();
            let format = Format::take_from(&mut arguments);
            format.map(|format| (format, arguments.join(" ")))
        };
        let check = |line, format, rest: &str| {
            assert_eq!(taken(line).unwrap(), (format, rest.to_owned()), "{line}");
        };
        check("--list --output-x", Format::Text, "--list --output-x");
        check("--list --output json --x", Format::Json, "--list --x");
        check("--output=json --output text", Format::Text, "");
        let refusal = |line| taken(line).unwrap_err().to_string();
        assert_eq!(refusal("--output"), "--output wants a value: text or json");
        let unknown = "--output takes text or json, not `xml`";
        assert_eq!(refusal("--output xml"), unknown);
    }

    #[test]
    fn rows_are_objects_or_the_text_that_they_make_up() {
        let print = |out: &mut dyn Output| {
            out.heading("Numbers:").unwrap();
            let rows = [1, 2].map(|number| Object::new().with("number", number));
            out.rows(rows, || "1, 2\n".to_owned()).unwrap();
        };
        let mut text = Vec::new();
        print(&mut text);
        assert_eq!(String::from_utf8(text).unwrap(), "Numbers:\n1, 2\n");
        let mut objects = Vec::new();
        print(&mut JsonLines::new(&mut objects));
        let lines = "{\"number\":1}\n{\"number\":2}\n";
        assert_eq!(String::from_utf8(objects).unwrap(), lines);
    }

    #[test]
    fn what_is_no_row_becomes_an_object_with_a_message() {
        let mut printed = Vec::new();
        let mut out = JsonLines::new(&mut printed);
        write!(out, "\nCreated topic ").unwrap();
        writeln!(out, "\"a\".").unwrap();
        let objects = out.objects().unwrap();
        objects.print(Object::new().with("topic", "a")).unwrap();
        write!(out, "half").unwrap();
        out.flush().unwrap();
        drop(out);
        let lines = "{\"message\":\"Created topic \\\"a\\\".\"}\n{\"topic\":\"a\"}\n\
                     {\"message\":\"half\"}\n";
        assert_eq!(String::from_utf8(printed).unwrap(), lines);
    }
}
