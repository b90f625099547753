//! Prints a command's progress: one line that is redrawn at a terminal, and otherwise a line or a
//! JSON object for each report.

use std::io;

use terminal::json_line::Object;
use terminal::output::Output;
use terminal::words::WIDTH;

#[derive(Default)]
pub struct ProgressLine {
    is_shown: bool,
}

impl ProgressLine {
    pub fn print(&mut self, object: Object, line: &str, out: &mut dyn Output) -> io::Result<()> {
        self.is_shown = out.is_terminal();
        out.rows([object], || {
            if self.is_shown { format!("\r{line:0$.0$}", WIDTH - 1) } else { format!("{line}\n") }
        })?;
        out.flush()
    }

    /// Removes the line from a terminal, so that other text can follow.
    pub fn clear(&mut self, out: &mut dyn Output) -> io::Result<()> {
        if std::mem::take(&mut self.is_shown) {
            write!(out, "\r{:1$}\r", "", WIDTH - 1)?;
        }
        out.flush()
    }
}
