//! The two output streams, and the queue of everything that the shell waits for.
//!
//! Invariant: pending notices are printed before any other output, so a watch event precedes the
//! output that shows its change.

use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use terminal::json_line::Object;
use terminal::output::{Output, with_buffer};
use terminal::{Style, complain};

use crate::client::{Event, Notice};

/// The script whose output is reproduced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// `zkCli.sh` of ZooKeeper 3.9.
    Apache,
    /// `zookeeper-shell.sh` of Kafka 3.9, which includes ZooKeeper 3.8.
    Kafka,
}

pub(crate) enum Message {
    Notice(Notice),
    /// Sent only on request, while [`Console::wait_for_input`] runs. `None` ends the input.
    Input(io::Result<Option<String>>),
}

pub(crate) struct Console<'a> {
    pub(crate) is_terminal: bool,
    pub(crate) prints_events: bool,
    out: Box<dyn Output + 'a>,
    dialect: Dialect,
    sender: Sender<Message>,
    messages: Receiver<Message>,
}

impl<'a> Console<'a> {
    pub(crate) fn new(out: &'a mut dyn Output, dialect: Dialect) -> Self {
        let (sender, messages) = channel();
        let is_terminal = out.is_terminal();
        Self { is_terminal, prints_events: true, out: with_buffer(out), dialect, sender, messages }
    }

    /// Prints a line of the greeting, ahead of pending notices.
    pub(crate) fn greet(&mut self, line: &str) -> io::Result<()> {
        self.out.heading(line)
    }

    /// Standard output.
    pub(crate) fn out(&mut self) -> io::Result<&mut (dyn Output + 'a)> {
        while let Ok(Message::Notice(notice)) = self.messages.try_recv() {
            self.print_notice(&notice)?;
        }
        Ok(&mut *self.out)
    }

    pub(crate) fn print(&mut self, line: &str) -> io::Result<()> {
        writeln!(self.out()?, "{line}")
    }

    /// Prints a line to standard error.
    pub(crate) fn report(&mut self, line: &str) -> io::Result<()> {
        self.out()?.flush()?;
        complain(line, "", Style::Failure);
        Ok(())
    }

    /// Prints the next notice, unless the timeout comes first.
    pub(crate) fn wait_for_notice(&mut self, timeout: Duration) -> io::Result<()> {
        self.out.flush()?;
        match self.messages.recv_timeout(timeout) {
            Ok(Message::Notice(notice)) => self.print_notice(&notice),
            _ => Ok(()),
        }
    }

    /// Prints notices until input arrives. A line editor prints them itself, above its prompt.
    pub(crate) fn wait_for_input(
        &mut self,
        editor: Option<&Sender<String>>,
    ) -> io::Result<Option<String>> {
        loop {
            self.out.flush()?;
            match (self.messages.recv().expect("the console has a sender"), editor) {
                (Message::Input(input), _) => return input,
                (Message::Notice(Notice::Event(_)), _) if !self.prints_events => {}
                (Message::Notice(notice), Some(editor)) => _ = editor.send(self.text(&notice)),
                (Message::Notice(notice), None) => self.print_notice(&notice)?,
            }
        }
    }

    fn print_notice(&mut self, notice: &Notice) -> io::Result<()> {
        let text = self.text(notice);
        match notice {
            Notice::Warning(_) => {
                self.out.flush().map(|()| complain(text.trim_end(), "WARN", Style::Warning))
            }
            Notice::Event(_) if !self.prints_events => Ok(()),
            Notice::Event(Event { state, kind, path, zxid }) => {
                let row = Object::new().with("state", format!("{state:?}")).with("type", *kind);
                self.out.rows([row.with("path", path.clone()).with("zxid", zxid.0)], || text)
            }
        }
    }

    pub(crate) fn sender(&self) -> Sender<Message> {
        self.sender.clone()
    }

    fn text(&self, notice: &Notice) -> String {
        match notice {
            Notice::Warning(warning) => format!("WARN {warning}\n"),
            Notice::Event(Event { state, kind, path, zxid }) => {
                let path = path.as_deref().unwrap_or("null");
                let end = match self.dialect {
                    Dialect::Apache => format!(" zxid: {}", zxid.0),
                    Dialect::Kafka => String::new(),
                };
                format!(
                    "\nWATCHER::\n\nWatchedEvent state:{state:?} type:{kind} path:{path}{end}\n"
                )
            }
        }
    }
}
