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
use anyhow::{Result, anyhow, bail, ensure};
use inspection::administration::Administration;
use inspection::balancer::{
    Event, Executor, Limits, Order, OrderKey, Outcome, State, Store, Survey,
};
use inspection::failure::without_classes;
use terminal::arguments::argparse::Subcommand;
use terminal::arguments::{OptionSpec, UsageError, Values};
use terminal::json_line::Object;
use terminal::measures::{bytes, count_of, id_list, parse_bytes};
use terminal::output::Output;
use terminal::words::WIDTH;
use tokio::time::Instant;

use crate::cluster::{self, Bootstrap, FirstCall, local};

const SERVER: OptionSpec = OptionSpec {
    short: Some('b'),
    is_required: false,
    help: "The brokers to connect to. Default: those on this machine, or else 127.0.0.1:9092.",
    ..OptionSpec::BOOTSTRAP_SERVER
};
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

/// The time between two lines of progress. A terminal redraws one line more often.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
const REDRAW_INTERVAL: Duration = Duration::from_millis(500);

/// The arguments of a command, with the means to refuse them.
struct Arguments<'a> {
    tool: &'static Subcommand,
    program: &'a str,
    values: Values,
}

/// A command's connection to a cluster.
struct Session {
    cluster: Administration,
    /// The options that connect a suggested command to the same cluster.
    connection: String,
}

/// Prints the progress of the executors.
struct Reporter<'a> {
    out: &'a mut dyn Output,
    reported_at: Instant,
    has_open_line: bool,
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
        let file = self.values.last(CONFIG.long);
        let mut properties = cluster::properties(file, std::iter::empty())?;
        let servers = local::servers_unless_given(self.values.last(SERVER.long), &properties)?;
        properties.set_default("client.id", inspection::balancer::GROUP);
        let (bootstrap, first) = (Bootstrap::Brokers(&servers), FirstCall::new("listNodes"));
        let cluster = cluster::administration(bootstrap, &properties, first).await?;
        Ok(Session { cluster, connection: cluster::connection_options(&servers, file) })
    }
}

impl Session {
    /// Returns the stored state, which is empty if the balancer has never had an order.
    async fn state(&self) -> Result<State> {
        State::read(&self.cluster.admin).await
    }

    async fn store(&self) -> Result<Store> {
        Store::open_or_create(&self.cluster.admin).await
    }

    fn order(&self, task: inspection::balancer::Task, limits: Limits) -> Order {
        Order::new(self.cluster.admin.cluster(), task, limits)
    }

    fn command(&self, name: &str, arguments: &str) -> String {
        format!("klamm cluster {name} {} {arguments}", self.connection)
    }

    /// Runs an executor until a stored order is complete. `seen` is the plan to begin with.
    async fn complete(
        &self,
        store: &Store,
        (key, order): (OrderKey, &Order),
        seen: Option<(&Plan, &Survey)>,
        out: &mut dyn Output,
    ) -> Result<Outcome> {
        let state = self.settle(store, order, seen, out).await?;
        match state.outcome(order) {
            Some(outcome) => Ok(outcome.clone()),
            None => bail!("someone has canceled or replaced the order to {}", order.describe(key)),
        }
    }

    /// Withdraws an order, and waits until its moves are taken back or complete.
    async fn withdraw(
        &self,
        store: &Store,
        (key, order): (OrderKey, &Order),
        out: &mut dyn Output,
    ) -> Result<()> {
        store.set_order(key, None).await?;
        self.settle(store, order, None, out).await.map(drop)
    }

    async fn settle(
        &self,
        store: &Store,
        order: &Order,
        seen: Option<(&Plan, &Survey)>,
        out: &mut dyn Output,
    ) -> Result<State> {
        out.flush()?;
        let mut reporter = Reporter { out, reported_at: Instant::now(), has_open_line: false };
        // The moves continue if the output is closed.
        let mut report = |event: Event<'_>| _ = reporter.report(event);
        let mut executor = Executor::new(&self.cluster, store, &mut report);
        if let Some((plan, survey)) = seen {
            executor.begin_with(plan, survey, order);
        }
        let state = executor.run(|state| state.is_settled(&order.id)).await;
        reporter.end_line()?;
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
            cluster::warn(format_args!(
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
            Event::Ended(past) if past.failure.is_none() => return Ok(()),
            Event::Ended(past) => past.to_string(),
            Event::Warning(warning) => warning,
        };
        self.end_line()?;
        cluster::warn(format_args!("{warning}"));
        Ok(())
    }

    fn progress(&mut self, state: &State) -> io::Result<()> {
        let is_terminal = self.out.is_terminal();
        if self.reported_at.elapsed() < if is_terminal { REDRAW_INTERVAL } else { REPORT_INTERVAL }
        {
            return Ok(());
        }
        (self.reported_at, self.has_open_line) = (Instant::now(), is_terminal);
        let (object, line) = status::progress(state);
        self.out.rows([object], || {
            if is_terminal { format!("\r{line:0$.0$}", WIDTH - 1) } else { format!("{line}\n") }
        })?;
        self.out.flush()
    }

    fn end_line(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.has_open_line) {
            write!(self.out, "\r{:1$}\r", "", WIDTH - 1)?;
        }
        self.out.flush()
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

/// Prints a sentence, which JSON has as the `message` of an object with this `type`.
fn say(kind: &str, message: &str, out: &mut dyn Output) -> io::Result<()> {
    let object = Object::new().with("type", kind).with("message", message);
    out.rows([object], || format!("{message}\n"))?;
    out.flush()
}
