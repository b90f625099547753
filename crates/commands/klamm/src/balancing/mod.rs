//! The commands that give orders to the balancer: `klamm cluster balance`, `decommission` and
//! `maintenance`. Apache Kafka has no such tools, but its brokers serve all the requests.
//!
//! A command stores its order, and then runs an executor until the order is complete. Klamm's
//! brokers run executors too, so they finish the order of a command that is interrupted.

pub mod balance;
pub mod decommission;
pub mod maintenance;
mod plan_report;
mod status;

use std::io;
use std::time::Duration;

use ::balance::Plan;
use anyhow::{Context, Result, anyhow, bail, ensure};
use balancer::{
    Event, Executor, GROUP, Limits, Order, OrderKey, Outcome, SharedStore, State, Store, Survey,
};
use client::CoordinatorKind;
use inspection::TOOL_TIMEOUT;
use inspection::administration::Administration;
use inspection::failure::without_classes;
use target::cluster::{self, FirstCall};
use target::{Target, local};
use terminal::arguments::argparse::Subcommand;
use terminal::arguments::{OptionSpec, UsageError, Values};
use terminal::json_line::Object;
use terminal::measures::{bytes, count_of, id_list, parse_bytes};
use terminal::output::Output;
use tokio::time::{Instant, sleep, timeout};

const SERVER: OptionSpec = local::SERVERS_OPTION;
const CONFIG: OptionSpec = OptionSpec::COMMAND_CONFIG.with_short('c');
const ID: OptionSpec = OptionSpec::required("id", "ID", "The id of the broker.").with_short('i');
const THROTTLE: OptionSpec = OptionSpec::optional(
    "throttle",
    "BYTES",
    "The most bytes that a broker copies in a second, such as 50MB. Default: 200MiB.",
);
const MIN_THROTTLE: OptionSpec = OptionSpec::optional(
    "min-throttle",
    "BYTES",
    "The rate down to which the throttle adapts while clients suffer. Default: 10MiB.",
);
const MAX_DISK_USE: OptionSpec = OptionSpec::optional(
    "max-disk-use",
    "PERCENT",
    "The share of a disk that no move may exceed. Default: 80.",
);

/// The time between two progress lines. On a terminal, a single line is redrawn more often.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
const REDRAW_INTERVAL: Duration = Duration::from_millis(500);
const LOOKUP_BACKOFF: Duration = Duration::from_millis(100);

/// The arguments of a command, and the context for a usage error.
struct Arguments<'a> {
    tool: &'static Subcommand,
    program: &'a str,
    values: Values,
}

/// A command's connection to a cluster.
struct Session {
    cluster: Administration,
    store: SharedStore,
    target: Target,
}

/// Prints the progress of the executors.
struct Reporter<'a> {
    out: &'a mut dyn Output,
    reported_at: Instant,
}

impl Arguments<'_> {
    /// Returns the value of an option, or refuses a value that `parse` does not accept.
    fn read<T>(
        &self,
        option: OptionSpec,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>, UsageError> {
        let read = |text| {
            parse(text).ok_or_else(|| {
                self.refusal(&format!("--{} takes {expected}, not '{text}'", option.long))
            })
        };
        self.values.last(option.long).map(read).transpose()
    }

    fn refusal(&self, message: &str) -> UsageError {
        self.tool.refusal(self.program, message)
    }

    fn broker_id(&self) -> Result<i32, UsageError> {
        let id = self.read(ID, "a broker id", |text| text.parse().ok().filter(|id| *id >= 0))?;
        Ok(id.unwrap_or_default())
    }

    fn limits(&self) -> Result<Limits, UsageError> {
        let rate = |option| {
            self.read(option, "at least 2000 bytes", |text| {
                let rate = text.parse().ok().or_else(|| parse_bytes(text))?;
                u64::try_from(rate).ok().filter(|rate| *rate >= 2000)
            })
        };
        let percent = |text: &str| {
            text.trim_end_matches('%').parse().ok().filter(|it| (1..=100_u8).contains(it))
        };
        let percent = self.read(MAX_DISK_USE, "a percentage from 1 to 100", percent)?;
        let (defaults, rate_min) = (Limits::default(), rate(MIN_THROTTLE)?);
        let rate_max =
            rate(THROTTLE)?.unwrap_or_else(|| defaults.rate_max.max(rate_min.unwrap_or(0)));
        if rate_min.is_some_and(|rate_min| rate_min > rate_max) {
            return Err(self.refusal("--min-throttle must not exceed --throttle"));
        }
        Ok(Limits {
            rate_min: rate_min.unwrap_or_else(|| defaults.rate_min.min(rate_max)),
            rate_max,
            disk_share: percent.map_or(defaults.disk_share, |percent| f64::from(percent) / 100.0),
        })
    }

    async fn connect(&self) -> Result<Session> {
        let mut target = Target::choose_brokers(&self.values)?;
        target.properties.set_default("client.id", GROUP);
        let cluster = cluster::administration(&target, FirstCall::new("listNodes")).await?;
        let store = SharedStore::new(&cluster.admin);
        Ok(Session { cluster, store, target })
    }
}

impl Session {
    fn order(&self, task: balancer::Task, limits: Limits) -> Order {
        Order::new(self.cluster.admin.cluster(), task, limits)
    }

    fn command(&self, name: &str, arguments: &str) -> String {
        format!("klamm cluster {name} {} {arguments}", self.target.options())
    }

    /// Waits until the executors' group has a coordinator. In a new cluster, the lookup creates the
    /// topic of offsets, so a command calls this before it surveys the partitions to move.
    async fn wait_for_coordinator(&self) -> Result<()> {
        let cluster = self.cluster.admin.cluster();
        let finding = async {
            loop {
                match cluster.find_coordinator(CoordinatorKind::Group, GROUP).await {
                    Err(error) if error.is_retriable() => sleep(LOOKUP_BACKOFF).await,
                    found => return found.map(drop),
                }
            }
        };
        let found = timeout(TOOL_TIMEOUT, finding)
            .await
            .context("it is unavailable")
            .and_then(|found| Ok(found?));
        found.with_context(|| format!("find the coordinator of the group {GROUP}"))
    }

    /// Runs an executor until a stored order is complete, starting with the plan in `seen`.
    async fn complete(
        &self,
        store: &Store,
        (key, order): (OrderKey, &Order),
        seen: Option<(&Plan, &Survey)>,
        out: &mut dyn Output,
    ) -> Result<Outcome> {
        let seen = seen.map(|(plan, survey)| (plan, survey, order));
        let state = self.settle(store, &|state| state.is_settled(&order.id), seen, out).await?;
        match state.outcome(order) {
            Some(outcome) => Ok(outcome.clone()),
            None => bail!("someone has canceled or replaced the order to {}", order.describe(key)),
        }
    }

    /// Withdraws an order, and waits until its moves are canceled or complete.
    async fn withdraw(
        &self,
        store: &Store,
        (key, order): (OrderKey, &Order),
        out: &mut dyn Output,
    ) -> Result<()> {
        store.set_order(key, None).await?;
        self.settle(store, &|state| state.is_settled(&order.id), None, out).await.map(drop)
    }

    /// Runs an executor until the state `is_done`, and prints the progress.
    async fn settle(
        &self,
        store: &Store,
        is_done: &dyn Fn(&State) -> bool,
        seen: Option<(&Plan, &Survey, &Order)>,
        out: &mut dyn Output,
    ) -> Result<State> {
        out.flush()?;
        let mut reporter = Reporter { out, reported_at: Instant::now() };
        // The moves continue if the output is closed.
        let mut report = |event: Event<'_>| _ = reporter.report(event);
        let mut executor = Executor::new(&self.cluster, store, &mut report);
        if let Some((plan, survey, order)) = seen {
            executor.begin_with(plan, survey, order);
        }
        let state = executor.run(is_done).await;
        drop(terminal::aside());
        let state = state.map_err(|error| {
            let status = self.command("balance", "--status");
            anyhow!(
                "{}\nThe order stays stored, and Klamm's brokers continue it. See: {status}",
                without_classes(&error)
            )
        })?;
        let throttled = state.progress.throttles.brokers();
        if state.is_idle() && !throttled.is_empty() {
            let brokers = id_list("broker", &throttled);
            terminal::warn(format_args!(
                "the earlier replication rates of {brokers} cannot be restored while down"
            ));
        }
        Ok(state)
    }
}

impl Reporter<'_> {
    fn report(&mut self, event: Event<'_>) -> io::Result<()> {
        let warning = match event {
            Event::State(state) => return self.progress(state),
            Event::Ended(past) if past.failure.is_some() => past.to_string(),
            Event::Started(_) | Event::Ended(_) => return Ok(()),
            Event::Warning(warning) => warning,
        };
        terminal::warn(format_args!("{warning}"));
        Ok(())
    }

    fn progress(&mut self, state: &State) -> io::Result<()> {
        let interval = if self.out.is_terminal() { REDRAW_INTERVAL } else { REPORT_INTERVAL };
        if self.reported_at.elapsed() < interval {
            return Ok(());
        }
        self.reported_at = Instant::now();
        let (object, line) = status::progress(state);
        terminal::report_progress(object, &line, self.out)
    }
}

/// Prints what an order has done, and fails if a rule is not met.
fn print_outcome(outcome: &Outcome, out: &mut dyn Output) -> Result<()> {
    let Outcome { move_count, copied_bytes, problems, .. } = outcome;
    let object = Object::new().with("type", "outcome").with("moveCount", *move_count);
    let object = object.with("copiedBytes", *copied_bytes).with("problems", problems.clone());
    let (count, size) = (count_of(*move_count, "move"), bytes(*copied_bytes));
    out.rows([object], || format!("Completed {count}, and copied {size}.\n"))?;
    ensure!(problems.is_empty(), "{}", problems.join("\n"));
    Ok(())
}

/// Prints a sentence. In JSON output, it is the `message` of an object whose `type` is `kind`.
fn say(kind: &str, message: &str, out: &mut dyn Output) -> io::Result<()> {
    let object = Object::new().with("type", kind).with("message", message);
    out.rows([object], || format!("{message}\n"))?;
    out.flush()
}
