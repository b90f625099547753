//! Standard input, read by a thread so that events are printed while the shell waits. A terminal
//! gets a line editor with history and completion.
//!
//! Invariants:
//! - A line is read only on request, so the terminal is in its normal mode when the shell exits.
//! - The history is never stored, because `addauth` lines contain passwords.

use std::io;
use std::sync::mpsc::{Sender, channel};
use std::thread;

use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::DefaultHistory;
use rustyline::validate::Validator;
use rustyline::{CompletionType, Config, Context, Editor, ExternalPrinter, Helper};

use crate::client::{Client, child_path};
use crate::commands;
use crate::console::{Console, Message};

pub(crate) struct Input {
    prompts: Sender<Prompt>,
    /// Takes the text that the line editor prints above its prompt.
    printer: Option<Sender<String>>,
}

/// The request for a line.
pub(crate) struct Prompt {
    pub(crate) text: String,
    /// The source of path completions.
    pub(crate) client: Client,
}

struct Completions(Client);

impl Input {
    pub(crate) fn plain(console: &Console<'_>) -> Self {
        Self::start(console, None, |_| io::stdin().lines().next().transpose())
    }

    pub(crate) fn editor(console: &Console<'_>) -> Result<Self, ReadlineError> {
        let config = Config::builder().auto_add_history(true).completion_type(CompletionType::List);
        let mut editor = Editor::<Completions, DefaultHistory>::with_config(config.build())?;
        // A dumb terminal has no printer. A printer can block until the next prompt, so it gets a
        // thread.
        let printer = editor.create_external_printer().ok().map(|mut printer| {
            let (sender, texts) = channel();
            thread::spawn(move || texts.iter().try_for_each(|text| printer.print(text)));
            sender
        });
        Ok(Self::start(console, printer, move |prompt| {
            editor.set_helper(Some(Completions(prompt.client)));
            match editor.readline(&prompt.text) {
                Ok(line) => Ok(Some(line)),
                Err(ReadlineError::Interrupted) => Ok(Some(String::new())),
                Err(ReadlineError::Eof) => Ok(None),
                Err(error) => Err(io::Error::other(error)),
            }
        }))
    }

    fn start(
        console: &Console<'_>,
        printer: Option<Sender<String>>,
        mut read: impl FnMut(Prompt) -> io::Result<Option<String>> + Send + 'static,
    ) -> Self {
        let ((prompts, requests), messages) = (channel(), console.sender());
        let explain = |error| io::Error::other(format!("read standard input: {error}"));
        thread::spawn(move || {
            for prompt in requests {
                _ = messages.send(Message::Input(read(prompt).map_err(explain)));
            }
        });
        Self { prompts, printer }
    }

    /// The next line, or several lines that were pasted together.
    pub(crate) fn read(
        &self,
        prompt: Prompt,
        console: &mut Console<'_>,
    ) -> io::Result<Option<String>> {
        console.out()?.flush()?;
        self.prompts.send(prompt).expect("the thread runs until the input is dropped");
        console.wait_for_input(self.printer.as_ref())
    }
}

impl Completer for Completions {
    type Candidate = String;

    fn complete(
        &self,
        line: &str,
        cursor: usize,
        _: &Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        let word = line[..cursor].rsplit([' ', '"', '\'']).next().unwrap_or_default();
        let start = cursor - word.len();
        let mut candidates = match znode::path::parent(word) {
            _ if start == 0 => commands::names().map(|name| format!("{name} ")).collect(),
            Some(parent) if self.0.state().is_connected() => {
                let names = self.0.children(parent, false).wait().unwrap_or_default();
                names.iter().map(|name| child_path(parent, name)).collect()
            }
            _ => Vec::new(),
        };
        candidates.retain(|candidate| candidate.starts_with(word));
        candidates.sort();
        Ok((start, candidates))
    }
}

impl Hinter for Completions {
    type Hint = String;
}

impl Highlighter for Completions {}

impl Validator for Completions {}

impl Helper for Completions {}
