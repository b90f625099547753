//! Signals that end a node, or a tool that runs until it is stopped: the first SIGINT, SIGTERM or
//! SIGHUP asks for a clean stop, the second ends the process at once. A signal that is repeated at
//! once is the same one: `timeout` sends it to the process, and then to its process group.
//!
//! SIGHUP says that the terminal is gone, which is nothing to a node in the background, nor to one
//! that `nohup` has started. A terminal that is closed sends several, from the shell and from the
//! kernel, so that none of them interrupts a stop.

use std::future;
use std::io;
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::Instant;

use crate::platform::ignores_hangup;

/// The time within which a signal of the same kind is the same signal. Nobody presses Ctrl+C twice
/// as fast.
const REPETITION_MAX: Duration = Duration::from_millis(100);

/// The signals, caught from the moment this is made.
#[derive(Debug)]
pub struct Signals {
    interrupt: Signal,
    terminate: Signal,
    /// None if SIGHUP is ignored.
    hangup: Option<Signal>,
    /// The last signal that counted, and when.
    last: Option<(StopSignal, Instant)>,
}

/// The reaction to SIGHUP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnHangup {
    Stop,
    Ignore,
}

/// The signal that was received.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopSignal {
    Interrupt,
    Terminate,
    Hangup,
}

impl Signals {
    /// Catches them, on the present runtime.
    ///
    /// # Errors
    /// When the operating system refuses that.
    pub fn catch(on_hangup: OnHangup) -> io::Result<Self> {
        // Catching SIGHUP would undo `nohup`.
        let hangup = match ignores_hangup() {
            true => None,
            false => Some(signal(SignalKind::hangup())?),
        };
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            // A signal that was caught once no longer ends the process, even if nothing waits for
            // it.
            hangup: hangup.filter(|_| on_hangup == OnHangup::Stop),
            last: None,
        })
    }

    /// Waits for the next one. After the first one, SIGHUP is ignored.
    pub async fn next(&mut self) -> StopSignal {
        loop {
            let caught = self.receive().await;
            let now = Instant::now();
            let is_repeated =
                self.last.is_some_and(|(last, at)| last == caught && now - at < REPETITION_MAX);
            if !is_repeated {
                self.hangup = None;
                self.last = Some((caught, now));
                return caught;
            }
        }
    }

    /// Does work until it ends or the next signal comes; then the work is dropped where it is.
    ///
    /// # Errors
    /// The signal.
    pub async fn unless_caught<T>(
        &mut self,
        work: impl Future<Output = T>,
    ) -> Result<T, StopSignal> {
        tokio::select! {
            biased;
            // The signal comes first, or work that is always ready would hide it.
            caught = self.next() => Err(caught),
            done = work => Ok(done),
        }
    }

    async fn receive(&mut self) -> StopSignal {
        let hangup = async {
            match &mut self.hangup {
                Some(hangup) => hangup.recv().await,
                None => future::pending().await,
            }
        };
        tokio::select! {
            biased;
            _ = self.terminate.recv() => StopSignal::Terminate,
            _ = self.interrupt.recv() => StopSignal::Interrupt,
            _ = hangup => StopSignal::Hangup,
        }
    }
}

impl StopSignal {
    /// The exit code, as in Kafka: 128 and the number of the signal, also after a clean stop.
    pub const fn exit_code(self) -> u8 {
        match self {
            Self::Interrupt => 130,
            Self::Terminate => 143,
            Self::Hangup => 129,
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Interrupt => "SIGINT",
            Self::Terminate => "SIGTERM",
            Self::Hangup => "SIGHUP",
        }
    }
}

#[cfg(test)]
mod tests {
    use rustix::process::{Signal as Number, getpid, kill_process};
    use tokio::time::advance;

    use super::*;

    /// Sends a signal to this process and waits until it was received.
    async fn send(number: Number) {
        let mut received = signal(SignalKind::from_raw(number.as_raw())).unwrap();
        kill_process(getpid(), number).unwrap();
        received.recv().await;
    }

    /// One test, because signals are for the whole process.
    #[tokio::test(start_paused = true)]
    async fn the_first_signal_asks_and_the_second_interrupts_what_the_first_began() {
        let stopping = future::pending::<()>;
        let mut signals = Signals::catch(OnHangup::Stop).unwrap();
        assert_eq!(signals.unless_caught(async { 1 }).await, Ok(1));
        send(Number::TERM).await;
        assert_eq!(signals.next().await, StopSignal::Terminate);
        // `timeout` sends its signal twice.
        send(Number::TERM).await;
        send(Number::INT).await;
        assert_eq!(signals.unless_caught(stopping()).await, Err(StopSignal::Interrupt));
        // As fast as a person presses Ctrl+C again. Work that is ready does not hide the signal.
        advance(Duration::from_millis(120)).await;
        send(Number::INT).await;
        assert_eq!(signals.unless_caught(async { 1 }).await, Err(StopSignal::Interrupt));
        // The tests may be run by `nohup`.
        if !ignores_hangup() {
            let mut signals = Signals::catch(OnHangup::Stop).unwrap();
            send(Number::HUP).await;
            assert_eq!(signals.next().await, StopSignal::Hangup);
            send(Number::HUP).await;
            send(Number::TERM).await;
            assert_eq!(signals.unless_caught(stopping()).await, Err(StopSignal::Terminate));
            let mut deaf = Signals::catch(OnHangup::Ignore).unwrap();
            send(Number::HUP).await;
            send(Number::INT).await;
            assert_eq!(deaf.next().await, StopSignal::Interrupt);
        }
        assert_eq!(StopSignal::Terminate.exit_code(), 143);
        assert_eq!(StopSignal::Interrupt.name(), "SIGINT");
    }
}
