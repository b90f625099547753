//! Output for people at a terminal: colors, columns and progress. Programs that read the output
//! get Kafka's text.

mod columns;
mod confirmation;
mod progress;
mod screen;

use std::env;
use std::ffi::OsStr;
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;

use rustix::termios::tcgetwinsize;

use crate::style::Style;

pub use confirmation::{YES, ask, ask_to_continue, confirm, is_interactive};
pub use progress::{Progress, Unit, aside, report_progress};
pub use screen::Screen;

/// Writes a line to standard error; a terminal shows `part` of it in this style. A failure to do so
/// cannot be reported anywhere.
pub fn complain(text: &str, part: &str, style: Style) {
    let _aside = aside();
    let mut errors = io::stderr();
    let _ = match text.find(part).filter(|_| shows_colors(&errors)) {
        Some(at) if !part.is_empty() => {
            let (before, rest) = text.split_at(at);
            let painted = style.paint(part);
            writeln!(errors, "{before}{painted}{}", &rest[part.len()..])
        }
        _ => writeln!(errors, "{text}"),
    };
}

/// Logs a warning to standard error, as Kafka's tools do.
pub fn warn(message: std::fmt::Arguments<'_>) {
    complain(&format!("WARN {message}"), "WARN", Style::Warning);
}

/// The number of characters in a line of a terminal; the largest number if it is not known.
fn width(stream: &impl AsFd) -> usize {
    let size = tcgetwinsize(stream);
    let width = size.map_or(0, |size| usize::from(size.ws_col));
    if width == 0 { usize::MAX } else { width }
}

/// Whether the stream is a terminal and its user wants colors.
pub fn shows_colors(stream: &impl IsTerminal) -> bool {
    let has_choice = env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    is_capable(stream) && !has_choice
}

/// Whether the stream is a terminal that understands escape codes.
fn is_capable(stream: &impl IsTerminal) -> bool {
    let kind = env::var_os("TERM").unwrap_or_default();
    stream.is_terminal() && !kind.is_empty() && kind != OsStr::new("dumb")
}
