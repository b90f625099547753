//! The shutdown of the tool after a signal.
//!
//! Invariants:
//! - `shutdown_requested` is printed as soon as the first signal arrives.
//! - All remaining work shares one `--close-timeout`, and a second signal ends that work at once.

use std::io;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use terminal::signals::{OnHangup, Signals, StopSignal};
use tokio::time::{Instant, timeout_at};

use super::{events, print};

/// Catches signals, and limits the time that the shutdown may take.
pub(super) struct Shutdown {
    signals: Signals,
    close_timeout: Duration,
    /// The first signal.
    caught: Option<StopSignal>,
    deadline: Option<Instant>,
}

impl Shutdown {
    pub(super) fn new(close_timeout: Duration) -> io::Result<Self> {
        let signals = Signals::catch(OnHangup::Stop)?;
        Ok(Self { signals, close_timeout, caught: None, deadline: None })
    }

    /// Prints the last events, and returns the exit code.
    pub(super) fn complete(self) -> anyhow::Result<ExitCode> {
        print(&events::plain("shutdown_complete"))?;
        let Some(signal) = self.caught else {
            // Kafka's tools print `shutdown_requested` on every exit, even without a signal.
            print_requested()?;
            return Ok(ExitCode::SUCCESS);
        };
        Ok(signal.exit_code().into())
    }

    /// Runs `work` until the first signal. Returns `None` once a signal has arrived.
    pub(super) async fn until_signal<T>(
        &mut self,
        work: impl Future<Output = T>,
    ) -> io::Result<Option<T>> {
        if self.caught.is_some() {
            return Ok(None);
        }
        match self.signals.unless_caught(work).await {
            Ok(outcome) => Ok(Some(outcome)),
            Err(signal) => {
                self.caught = Some(signal);
                print_requested().map(|()| None)
            }
        }
    }

    /// Runs a step of the shutdown. Returns `None` at the deadline or on a second signal.
    pub(super) async fn finish<T>(
        &mut self,
        work: impl Future<Output = T>,
    ) -> io::Result<Option<T>> {
        let deadline = *self.deadline.get_or_insert_with(|| Instant::now() + self.close_timeout);
        let mut work = pin!(timeout_at(deadline, work));
        if let Some(outcome) = self.until_signal(&mut work).await? {
            return Ok(outcome.ok());
        }
        let outcome = self.signals.unless_caught(work).await;
        let outcome = outcome.inspect_err(|_| self.deadline = Some(Instant::now()));
        Ok(outcome.ok().and_then(Result::ok))
    }
}

fn print_requested() -> io::Result<()> {
    print(&events::plain("shutdown_requested"))
}
