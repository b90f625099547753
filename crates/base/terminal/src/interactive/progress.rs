//! The progress of long work: a line on standard error that is redrawn while the work lasts and
//! removed at its end. It is drawn at terminals only.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use protocol::sync::lock;

use super::is_capable;
use crate::json_line::Object;
use crate::measures::{bytes, duration};
use crate::output::Output;
use crate::words::WIDTH;

/// The progress of some work. Dropping it removes the line.
#[derive(Debug)]
pub struct Progress {
    done: Arc<AtomicU64>,
    /// None if standard error is not a terminal.
    drawing: Option<Drawing>,
}

/// The unit of progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    Bytes,
    Records,
}

#[derive(Debug)]
struct Drawing {
    end: Sender<()>,
    thread: JoinHandle<()>,
}

/// The time between two drawings. Shorter work shows no line.
const INTERVAL: Duration = Duration::from_millis(250);

/// Removes the line.
const CLEAR: &str = "\r\x1b[K";

/// Whether the line is shown. The holder of the lock may write to the terminal.
static IS_SHOWN: Mutex<bool> = Mutex::new(false);

/// Removes the line of progress, and keeps it away while the returned guard is held, so that other
/// text can be written to the terminal.
pub fn aside() -> MutexGuard<'static, bool> {
    let mut is_shown = lock(&IS_SHOWN);
    if std::mem::take(&mut *is_shown) {
        // Without a terminal to write to there is nobody to report this to.
        let _ = write!(io::stderr(), "{CLEAR}");
    }
    is_shown
}

/// Reports the progress of work that the caller measures. A terminal shows `line` until the next
/// report or [`aside`]. Other outputs get a line or a JSON object for each report.
///
/// # Errors
/// When the output cannot be written.
pub fn report_progress(object: Object, line: &str, out: &mut dyn Output) -> io::Result<()> {
    if out.is_terminal() && is_capable(&io::stderr()) {
        out.flush()?;
        // A line that wraps could not be removed.
        draw(&format!("{line:.0$}", WIDTH - 1));
        return Ok(());
    }
    out.rows([object], || format!("{line}\n"))?;
    out.flush()
}

fn draw(line: &str) {
    let mut is_shown = aside();
    *is_shown = write!(io::stderr(), "{line}").is_ok();
}

impl Progress {
    /// Begins work of `total` units.
    pub fn start(unit: Unit, total: u64) -> Self {
        let done = Arc::new(AtomicU64::new(0));
        let drawing = (total > 0 && is_capable(&io::stderr())).then(|| {
            let (end, ended) = mpsc::channel();
            let start = Instant::now();
            let counted = Arc::clone(&done);
            let thread = thread::spawn(move || {
                while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    let done = counted.load(Ordering::Relaxed);
                    draw(&line(unit, done, total, start.elapsed()));
                }
            });
            Drawing { end, thread }
        });
        Self { done, drawing }
    }

    /// Adds finished units.
    pub fn advance(&self, amount: u64) {
        self.done.fetch_add(amount, Ordering::Relaxed);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(Drawing { end, thread }) = self.drawing.take() {
            drop(end);
            let _ = thread.join();
            drop(aside());
        }
    }
}

/// The line, such as `42 % of 1.2 GiB, 310.5 MiB/s, 3 s left`.
fn line(unit: Unit, done: u64, total: u64, elapsed: Duration) -> String {
    let share = done.min(total) * 100 / total.max(1);
    let per_second = done as f64 / elapsed.as_secs_f64();
    let rate = unit.amount(per_second);
    let left = total.saturating_sub(done) as f64 / per_second;
    let left = match done {
        0 => String::new(),
        _ => format!(", {} left", duration(left as u64)),
    };
    format!("{share} % of {}, {rate}/s{left}", unit.amount(total as f64))
}

impl Unit {
    fn amount(self, amount: f64) -> String {
        match self {
            Self::Bytes => bytes(amount as u64),
            Self::Records => format!("{amount:.0} records"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_tells_how_far_how_fast_and_how_long() {
        let check = |unit, done, total, seconds, expected: &str| {
            assert_eq!(line(unit, done, total, Duration::from_secs(seconds)), expected);
        };
        let bytes = "25 % of 2.0 GiB, 256.0 MiB/s, 6 s left";
        check(Unit::Bytes, 1 << 29, 1 << 31, 2, bytes);
        let records = "10 % of 36000 records, 10 records/s, 54 min 0 s left";
        check(Unit::Records, 3600, 36000, 360, records);
        check(Unit::Records, 0, 10, 1, "0 % of 10 records, 0 records/s");
        // More than was expected: a file has grown.
        check(Unit::Bytes, 12, 10, 1, "100 % of 10 B, 12 B/s, 0 s left");
    }
}
