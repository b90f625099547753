//! Keeps the log levels of the process: a root level, and levels for single parts of the program.
//! An operator can change the levels while the node runs. A restart resets them to `KLAMM_LOG`.
//!
//! A *part* is a module path, as shown at the end of each log line. The level of a part also
//! applies to its submodules. The name `root` stands for the whole program.
//!
//! Invariant: no code outside this module runs while the lock is held, so any code may log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use anyhow::Result;
use context::loggers::{AUDIT_LOGGER, LogLevel, Loggers, ROOT_LOGGER};
use protocol::Collect;
use terminal::logging;
use tracing::level_filters::LevelFilter;
use tracing::subscriber::Interest;
use tracing::{Metadata, callsite};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, Filter};

/// The parts that an operator can name even before they have logged anything.
const CRATES: [&str; 10] = [
    "broker",
    "context",
    "controller",
    "coordination",
    "daemon",
    "klamm",
    "partitions",
    "quorum",
    "remote_log",
    "storage",
];
/// The object store library logs every retry, whereas its callers log an outage only once.
const QUIET_PARTS: &[&str] = &["object_store::"];
/// In a node, only the balancer uses the client library, and an operator would mistake the
/// balancer's seeks and rebalances for those of applications.
const QUIET_PARTS_OF_NODE: &[&str] = &[QUIET_PARTS[0], "klamm_client::"];

/// The log levels of a process.
#[derive(Debug)]
pub struct LogLevels {
    state: RwLock<State>,
}

#[derive(Debug)]
struct State {
    root: LogLevel,
    /// The levels that have been set for single parts.
    own: BTreeMap<String, LogLevel>,
    /// The parts whose log statements have been reached so far.
    seen: BTreeSet<&'static str>,
    /// The prefixes of the parts that log only warnings and errors while the root level is `info`.
    quiet: &'static [&'static str],
}

/// Filters log events by the current levels.
#[derive(Debug, Clone)]
struct ByLevel(Arc<LogLevels>);

/// Sets up logging for the process, and returns the log levels.
///
/// # Errors
/// Fails if `KLAMM_LOG` is not a list of levels, or logging is already set up.
pub fn install(variables: &[(String, String)], is_json: bool) -> Result<Arc<LogLevels>> {
    install_with(variables, is_json, QUIET_PARTS)
}

/// Like [`install`], but also quiets the client library, as the process of a node requires.
pub(crate) fn install_for_node(
    variables: &[(String, String)],
    is_json: bool,
) -> Result<Arc<LogLevels>> {
    install_with(variables, is_json, QUIET_PARTS_OF_NODE)
}

fn install_with(
    variables: &[(String, String)],
    is_json: bool,
    quiet: &'static [&'static str],
) -> Result<Arc<LogLevels>> {
    let targets = logging::targets(process::environment::variable(variables, logging::VARIABLE))?;
    let levels = Arc::new(LogLevels::new(&targets, quiet));
    let filter = ByLevel(Arc::clone(&levels));
    logging::install(filter, is_json, Some(AUDIT_LOGGER))?;
    Ok(levels)
}

impl LogLevels {
    fn new(targets: &Targets, quiet: &'static [&'static str]) -> Self {
        let own = targets.iter();
        let own = own.map(|(name, level)| (name.to_owned(), level_of(level)));
        Self {
            state: RwLock::new(State {
                root: targets.default_level().map_or(LogLevel::Off, level_of),
                own: own.collect_map(),
                seen: BTreeSet::new(),
                quiet,
            }),
        }
    }

    fn state(&self) -> RwLockReadGuard<'_, State> {
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        change(&mut self.state.write().unwrap_or_else(PoisonError::into_inner));
    }
}

impl Loggers for LogLevels {
    fn levels(&self) -> BTreeMap<String, LogLevel> {
        let state = self.state();
        let set = state.own.keys().map(String::as_str);
        let parts = set.chain(state.seen.iter().copied()).chain(CRATES);
        let parts = parts.map(|part| (part.to_owned(), state.level_of(part)));
        let mut levels = parts.collect_map();
        levels.insert(ROOT_LOGGER.to_owned(), state.root);
        levels
    }

    fn set_level(&self, name: &str, level: Option<LogLevel>) {
        self.change(|state| match level {
            Some(level) if name == ROOT_LOGGER => state.root = level,
            Some(level) => {
                state.own.insert(name.to_owned(), level);
            }
            None => {
                state.own.remove(name);
            }
        });
        // Each log statement caches whether it is enabled, and that cache is now stale.
        callsite::rebuild_interest_cache();
    }
}

impl State {
    /// Returns the level that is set for a part, or else the level of its nearest ancestor.
    fn level_of(&self, part: &str) -> LogLevel {
        let mut around = Some(part);
        while let Some(name) = around {
            if let Some(level) = self.own.get(name) {
                return *level;
            }
            around = name.rsplit_once("::").map(|(around, _)| around);
        }
        match self.root {
            LogLevel::Info if self.quiet.iter().any(|it| part.starts_with(it)) => LogLevel::Warn,
            root => root,
        }
    }

    fn lets_through(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() <= filter_of(self.level_of(metadata.target()))
    }
}

impl<S> Filter<S> for ByLevel {
    fn enabled(&self, metadata: &Metadata<'_>, _: &Context<'_, S>) -> bool {
        self.0.state().lets_through(metadata)
    }

    fn callsite_enabled(&self, metadata: &'static Metadata<'static>) -> Interest {
        self.0.change(|state| {
            state.seen.insert(metadata.target());
        });
        match self.0.state().lets_through(metadata) {
            true => Interest::always(),
            false => Interest::never(),
        }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        let state = self.0.state();
        let levels = state.own.values().copied();
        levels.chain([state.root]).map(filter_of).max()
    }
}

pub fn level_of(filter: LevelFilter) -> LogLevel {
    match filter {
        LevelFilter::OFF => LogLevel::Off,
        LevelFilter::ERROR => LogLevel::Error,
        LevelFilter::WARN => LogLevel::Warn,
        LevelFilter::INFO => LogLevel::Info,
        LevelFilter::DEBUG => LogLevel::Debug,
        _ => LogLevel::Trace,
    }
}

pub fn filter_of(level: LogLevel) -> LevelFilter {
    match level {
        LogLevel::Off | LogLevel::Fatal => LevelFilter::OFF,
        LogLevel::Error => LevelFilter::ERROR,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Info => LevelFilter::INFO,
        LogLevel::Debug => LevelFilter::DEBUG,
        LogLevel::Trace => LevelFilter::TRACE,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tracing::{Event, Subscriber};
    use tracing_subscriber::layer::{Layer, SubscriberExt};

    use super::*;

    struct Counter(Arc<AtomicUsize>);

    impl<S: Subscriber> Layer<S> for Counter {
        fn on_event(&self, _: &Event<'_>, _: Context<'_, S>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn levels(text: &str) -> LogLevels {
        LogLevels::new(&text.parse().unwrap(), QUIET_PARTS)
    }

    #[test]
    fn a_part_has_the_level_of_the_nearest_one_around_it() {
        let levels = levels("warn,broker=info,broker::node=debug");
        let of = |part: &str| levels.state().level_of(part);
        assert_eq!(of("broker::node::start"), LogLevel::Debug);
        assert_eq!(of("broker::nodes"), LogLevel::Info);
        assert_eq!(of("brokers"), LogLevel::Warn);
    }

    #[test]
    fn a_quiet_client_logs_only_warnings_unless_more_is_requested() {
        let part = "klamm_client::group::session";
        let quiet = |text: &str| {
            LogLevels::new(&text.parse().unwrap(), QUIET_PARTS_OF_NODE).state().level_of(part)
        };
        assert_eq!(levels("info").state().level_of(part), LogLevel::Info);
        assert_eq!(quiet("info"), LogLevel::Warn);
        assert_eq!(quiet("info,klamm_client=info"), LogLevel::Info);
        assert_eq!(quiet("debug"), LogLevel::Debug);
    }

    #[test]
    fn a_changed_level_applies_to_later_events() {
        let event_count = |initial: &str, name: &str, level: LogLevel| {
            let (levels, count) = (Arc::new(levels(initial)), Arc::new(AtomicUsize::new(0)));
            let layer = Counter(Arc::clone(&count)).with_filter(ByLevel(Arc::clone(&levels)));
            tracing::subscriber::with_default(tracing_subscriber::registry().with(layer), || {
                tracing::warn!(target: "broker::part", "always passes");
                assert!(levels.levels().contains_key("broker::part"));
                levels.set_level(name, Some(level));
                tracing::debug!(target: "broker::part", "follows the change");
            });
            count.load(Ordering::Relaxed)
        };
        for name in ["broker", "broker::part", ROOT_LOGGER] {
            assert_eq!(event_count("info", name, LogLevel::Debug), 2);
        }
        assert_eq!(event_count("debug", "broker", LogLevel::Warn), 1);
    }

    #[test]
    fn levels_can_be_given_and_taken() {
        let levels = levels("info");
        let of = |part: &str| levels.levels().get(part).copied();
        assert_eq!(of("broker"), Some(LogLevel::Info));
        assert_eq!(of("broker::node"), None);
        assert_eq!(levels.state().level_of("object_store::client::retry"), LogLevel::Warn);
        levels.set_level("broker", Some(LogLevel::Trace));
        levels.set_level(ROOT_LOGGER, Some(LogLevel::Fatal));
        assert_eq!(of("broker"), Some(LogLevel::Trace));
        assert_eq!(of("klamm"), Some(LogLevel::Fatal));
        levels.set_level("broker", None);
        assert_eq!(of("broker"), Some(LogLevel::Fatal));
        assert_eq!(of(ROOT_LOGGER), Some(LogLevel::Fatal));
    }
}
