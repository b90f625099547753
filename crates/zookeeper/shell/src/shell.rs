//! The command loop, and the commands that act on the shell itself.
//!
//! A failed command does not end a script. The exit code is that of the last command before `quit`
//! or the end of the input. Only `quit` and `close` close the session; otherwise its ephemeral
//! znodes remain until it expires.

use std::io::{self, IsTerminal};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use crate::client::{Client, KeeperState, Settings};
use crate::commands::{self, Action, ShellAction, split_words};
use crate::console::{Console, Message};
use crate::input::{Input, Prompt};
use crate::options::Options;

/// The longest delay of the first prompt or command without `-waitforconnection`.
const FIRST_NOTICE_TIMEOUT: Duration = Duration::from_secs(1);
const HISTORY_LINES: usize = 11;
const COMMAND_NOT_FOUND: u8 = 127;

pub(crate) struct Shell<'a> {
    options: Options,
    settings: Arc<Settings>,
    console: Console<'a>,
    client: Client,
    /// All lines so far. The last line is being executed.
    history: Vec<String>,
    exit_code: u8,
    has_quit: bool,
}

impl<'a> Shell<'a> {
    pub(crate) fn open(options: Options, settings: Settings, console: Console<'a>) -> Result<Self> {
        let (settings, history) = (Arc::new(settings), Vec::new());
        let client = start_client(&options.servers, &settings, &console)?;
        Ok(Self { options, settings, console, client, history, exit_code: 0, has_quit: false })
    }

    /// Returns the exit code.
    pub(crate) fn run(mut self) -> Result<u8> {
        self.console.greet(&format!("Connecting to {}", self.options.servers))?;
        let command = std::mem::take(&mut self.options.command);
        if command.is_empty() {
            self.execute_input()?;
        } else {
            self.wait_for_connection()?;
            self.execute(&command)?;
        }
        self.console.out()?.flush()?;
        Ok(self.exit_code)
    }

    fn execute_input(&mut self) -> Result<()> {
        let (input, support) = match self.console.is_terminal && io::stdin().is_terminal() {
            true => (Input::editor(&self.console).context("set up the terminal")?, "enabled"),
            false => (Input::plain(&self.console), "disabled"),
        };
        self.console.greet(&format!("Welcome to ZooKeeper!\nJLine support is {support}"))?;
        self.wait_for_connection()?;
        while let Some(lines) = input.read(self.prompt(), &mut self.console)? {
            for line in lines.lines().filter(|line| !line.is_empty()) {
                self.history.push(line.to_owned());
                self.execute(&split_words(line))?;
                if self.has_quit {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Runs a command and reports its failure. Only a failure of the output is returned.
    fn execute(&mut self, words: &[String]) -> io::Result<()> {
        self.exit_code = match self.dispatch(words).map_err(anyhow::Error::downcast::<io::Error>) {
            Ok(exit_code) => exit_code,
            Err(Ok(output_error)) => return Err(output_error),
            Err(Err(error)) => self.console.report(&error.to_string()).map(|()| 1)?,
        };
        Ok(())
    }

    /// Returns the exit code.
    fn dispatch(&mut self, words: &[String]) -> Result<u8> {
        let Some((name, words)) = words.split_first() else { return Ok(self.exit_code) };
        let Some(command) = commands::find(name) else {
            self.console.report(&commands::overview(self.options.dialect))?;
            self.console.report(&format!("Command not found: Command not found {name}"))?;
            return Ok(COMMAND_NOT_FOUND);
        };
        if let Action::Shell(action) = command.action {
            self.act(action, words.first().map(String::as_str))?;
        }
        if self.has_quit {
            return Ok(self.exit_code);
        }
        let state = self.client.state();
        if state.is_final() {
            self.console.print("Not connected")?;
            // ZooKeeper's shell always reports success here, which hides a failed login.
            return Ok(u8::from(state != KeeperState::Closed));
        }
        if let Action::Session(run) = command.action {
            run(&command.parse(words)?, &self.client, &mut self.console)?;
        }
        Ok(0)
    }

    fn act(&mut self, action: ShellAction, operand: Option<&str>) -> Result<()> {
        match (action, operand) {
            (ShellAction::Quit, _) => {
                self.client.close();
                self.has_quit = true;
            }
            (ShellAction::Connect, servers) => {
                self.client.close();
                self.console.out()?.flush()?;
                let servers = servers.unwrap_or(&self.options.servers).to_owned();
                self.client = start_client(&servers, &self.settings, &self.console)?;
                self.options.servers = servers;
                self.wait_for_connection()?;
            }
            (ShellAction::History, _) => {
                let first = self.history.len().saturating_sub(HISTORY_LINES);
                for (number, line) in self.history.iter().enumerate().skip(first) {
                    self.console.print(&format!("{number} - {line}"))?;
                }
            }
            (ShellAction::Redo, Some(number)) => self.redo(number)?,
            (ShellAction::Redo, None) => {}
            (ShellAction::PrintWatches, Some(value)) => self.console.prints_events = value == "on",
            (ShellAction::PrintWatches, None) => {
                let value = if self.console.prints_events { "on" } else { "off" };
                self.console.print(&format!("printwatches is {value}"))?;
            }
        }
        Ok(())
    }

    fn redo(&mut self, number: &str) -> Result<()> {
        let current = self.history.len().saturating_sub(1);
        let Some(number) = number.parse::<usize>().ok().filter(|number| *number < current) else {
            bail!("Command index out of range");
        };
        let words = split_words(&self.history[number]);
        ensure!(words.first().is_none_or(|name| name != "redo"), "No redoing redos");
        self.history[current] = self.history[number].clone();
        Ok(self.execute(&words)?)
    }

    fn wait_for_connection(&mut self) -> Result<()> {
        if !self.options.waits_for_connection {
            return Ok(self.console.wait_for_notice(FIRST_NOTICE_TIMEOUT)?);
        }
        let start = Instant::now();
        while self.client.state() == KeeperState::Disconnected {
            let remaining = self.settings.session_timeout.checked_sub(start.elapsed());
            self.console.wait_for_notice(remaining.context("KeeperErrorCode = ConnectionLoss")?)?;
        }
        Ok(())
    }

    fn prompt(&self) -> Prompt {
        let state = match self.client.state() {
            KeeperState::Disconnected => "CONNECTING",
            KeeperState::SyncConnected | KeeperState::SaslAuthenticated => "CONNECTED",
            KeeperState::ConnectedReadOnly => "CONNECTEDREADONLY",
            KeeperState::AuthFailed => "AUTH_FAILED",
            KeeperState::Expired | KeeperState::Closed => "CLOSED",
        };
        let text = format!("[zk: {}({state}) {}] ", self.options.servers, self.history.len());
        Prompt { text, client: self.client.clone() }
    }
}

fn start_client(servers: &str, settings: &Arc<Settings>, console: &Console<'_>) -> Result<Client> {
    let messages = console.sender();
    let notify = move |notice| _ = messages.send(Message::Notice(notice));
    Client::start(servers.parse()?, Arc::clone(settings), Box::new(notify))
}
