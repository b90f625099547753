//! The command line of `cargo xtask rotation`.

use std::num::NonZero;
use std::path::PathBuf;
use std::thread;

use anyhow::{Context, Result, bail, ensure};

use super::lanes;

/// The budget of a run by hand, in seconds.
const BUDGET_DEFAULT: u64 = 25 * 60;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Options {
    /// Runs every check of the table, however long that takes.
    pub(super) is_all: bool,
    pub(super) is_listing: bool,
    pub(super) lane_count: usize,
    /// The budget and the limit are those of a `Deadline`.
    pub(super) budget: u64,
    pub(super) limit: u64,
    /// A file that exists until the background work has ended.
    pub(super) background: Option<PathBuf>,
}

impl Options {
    pub(super) fn parse(arguments: &[String]) -> Result<Self> {
        let core_count = thread::available_parallelism().map_or(1, NonZero::get);
        let mut options = Self {
            is_all: false,
            is_listing: false,
            lane_count: core_count.min(lanes::PORTS.len()),
            budget: BUDGET_DEFAULT,
            limit: u64::MAX,
            background: None,
        };
        let mut words = arguments.iter();
        while let Some(word) = words.next() {
            let mut value = || words.next().with_context(|| format!("{word} needs a value"));
            let not_a_number = || format!("{word} takes a number");
            match word.as_str() {
                "--all" => options.is_all = true,
                "--list" => options.is_listing = true,
                "--jobs" => options.lane_count = value()?.parse().with_context(not_a_number)?,
                "--budget" => options.budget = value()?.parse().with_context(not_a_number)?,
                "--limit" => options.limit = value()?.parse().with_context(not_a_number)?,
                "--background" => options.background = Some(value()?.into()),
                _ => bail!("read option `{word}`: `cargo xtask` lists the options of `rotation`"),
            }
        }
        let count_max = lanes::PORTS.len();
        ensure!((1..=count_max).contains(&options.lane_count), "--jobs takes 1 to {count_max}");
        Ok(options)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Options, String> {
        let arguments = Vec::from_iter(line.split(' ').map(str::to_owned));
        Options::parse(&arguments).map_err(|error| error.to_string())
    }

    #[test]
    fn a_later_option_replaces_an_earlier_option() {
        let options = parse("--budget 1 --limit 2 --jobs 3 --budget 4").unwrap();
        assert_eq!((options.budget, options.limit, options.lane_count), (4, 2, 3));
    }

    #[test]
    fn an_invalid_option_is_named() {
        assert_eq!(parse("--jobs 4").unwrap_err(), "--jobs takes 1 to 3");
        assert_eq!(parse("--budget").unwrap_err(), "--budget needs a value");
        assert_eq!(parse("--limit soon").unwrap_err(), "--limit takes a number");
    }
}
