//! `klamm cluster health`: prints the problems of a cluster, each with the next step, and then the
//! brokers and controllers. Apache Kafka has no such tool, but its brokers serve all the requests.
//!
//! The crate `inspection` collects a snapshot and its findings, and the module `report` prints
//! both.

mod report;
mod worker;

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result};
use client::probe::Probe;
use client::{Admin, ErrorKind};
use inspection::findings::{Finding, Severity, findings};
use inspection::{SILENCE, Snapshot, failure, unread_records};
use java::calendar::Moment;
use net::clock;
use process::runtime;
use target::cluster::ADMIN_CLIENT_ID;
use target::{Target, local};
use terminal::arguments::argparse::{Parsed, Subcommand};
use terminal::arguments::{OptionSpec, Values, print_help};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;
use tokio::time::{sleep, timeout};

pub use worker::Worker;

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Checks the brokers, controllers, partitions, log directories, reassignments, \
            transactions and groups of a cluster. Lists problems first, each with the next step. \
            Exits with 0 if the cluster is healthy, 2 if there are warnings, 3 if there is a \
            critical problem, and 1 if it could not be checked.",
    options: &[
        local::SERVERS_OPTION,
        OptionSpec { short: Some('c'), ..OptionSpec::COMMAND_CONFIG },
        OptionSpec::flag("watch", "Repeat the check until interrupted."),
        OptionSpec::optional(
            "interval",
            "SECONDS",
            "Time between checks with --watch. Default: 2.",
        ),
        OptionSpec::optional("timeout", "MS", "Time to wait for each response. Default: 3000."),
        OptionSpec::optional(
            "max-transaction-timeout",
            "MINUTES",
            "The brokers' transaction.max.timeout.ms, in minutes. Only transactions that have \
             been idle for longer can be reported as hanging. Default: 15.",
        ),
    ],
    exclusive: &[],
};

const WATCH_INTERVAL_SECONDS: u32 = 2;
const TRANSACTION_TIMEOUT_MINUTES: u32 = 15;

/// Moves the cursor to the top left corner and clears the screen.
const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// A health check that can be repeated.
struct Check {
    target: Target,
    timeout: Duration,
    transaction_timeout_ms: i64,
    /// The clients are kept between checks, because they know other brokers if the bootstrap
    /// servers go down.
    clients: Option<(Probe, Admin)>,
}

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are wrong, or the output cannot be written.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { values, .. } => values,
        Parsed::Help(text) => return print_help(&text, out),
    };
    let number = |option: &str, least: u32| {
        let number = values.last(option).map(|text| {
            text.parse().ok().filter(|number| *number >= least).ok_or_else(|| {
                let message = format!("--{option} takes a number from {least} up, not '{text}'");
                TOOL.refusal(&call.program, &message)
            })
        });
        number.transpose()
    };
    let interval = number("interval", 1)?.unwrap_or(WATCH_INTERVAL_SECONDS);
    let timeout = number("timeout", 1)?.map_or(SILENCE, |ms| Duration::from_millis(ms.into()));
    let minutes = number("max-transaction-timeout", 0)?.unwrap_or(TRANSACTION_TIMEOUT_MINUTES);
    let mut check = Check::of(&values, timeout, minutes)?;
    runtime::run(async {
        if !values.has("watch") {
            let checked = check.collect().await;
            let worker = Worker::query(&check.target, timeout).await;
            return check.print(checked, worker.as_ref(), out);
        }
        loop {
            let checked = check.collect().await;
            let worker = Worker::query(&check.target, timeout).await;
            let start = if out.is_terminal() { CLEAR_SCREEN } else { "\n" };
            out.heading(&format!("{start}{} UTC", Moment::at(clock::wall_ms())))?;
            check.print(checked, worker.as_ref(), out)?;
            out.flush()?;
            sleep(Duration::from_secs(interval.into())).await;
        }
    })
}

impl Check {
    fn of(values: &Values, timeout: Duration, transaction_minutes: u32) -> Result<Self> {
        let mut target = Target::choose_brokers(values)?;
        target.properties.set_default("client.id", ADMIN_CLIENT_ID);
        Ok(Self {
            target,
            timeout,
            transaction_timeout_ms: i64::from(transaction_minutes) * 60_000,
            clients: None,
        })
    }

    async fn collect(&mut self) -> Result<(Snapshot, Vec<Finding>)> {
        let clients = match self.clients.take() {
            Some(clients) => clients,
            None => self.connect().await?,
        };
        let ((probe, admin), now_ms) = (self.clients.insert(clients), clock::wall_ms());
        let snapshot = Snapshot::collect(probe, now_ms - self.transaction_timeout_ms).await?;
        let mut findings = findings(&snapshot, &self.target.options());
        findings.extend(unread_records::check(admin, probe, &snapshot, now_ms).await);
        findings.sort_by_key(|finding| finding.severity);
        Ok((snapshot, findings))
    }

    async fn connect(&self) -> Result<(Probe, Admin)> {
        let connecting = self.target.connect_quietly();
        // Connecting takes two round trips: the API versions, and the metadata.
        let limit = 2 * self.timeout;
        let connected = timeout(limit, connecting).await.ok();
        let cluster = connected
            .with_context(|| format!("no broker responded within {} ms", limit.as_millis()))??;
        Ok((Probe::new(&cluster, self.timeout), Admin::new(&cluster)?.with_timeout(self.timeout)))
    }

    fn print(
        &self,
        checked: Result<(Snapshot, Vec<Finding>)>,
        worker: Option<&Worker>,
        out: &mut dyn Output,
    ) -> Result<ExitCode> {
        let (snapshot, findings) = match checked {
            Ok(checked) => checked,
            // An invalid property or address is fatal, even with `--watch`.
            Err(error) if error.downcast_ref().is_some_and(is_invalid_property) => {
                return Err(error);
            }
            Err(error) => {
                let (servers, reason) = (self.target.servers(), failure::words_of(&error));
                let object = Object::new().with("timestamp", clock::wall_ms());
                let object = object
                    .with("target", self.target.name())
                    .with("status", "unreachable")
                    .with("error", reason.as_str());
                let next_step = match error.downcast_ref().map(client::Error::kind) {
                    Some(ErrorKind::Tls | ErrorKind::Authentication) => {
                        "Check the security settings in the file of --command-config, or pass \
                         --profile."
                    }
                    _ => {
                        "Check the addresses, and run `klamm server status` on the brokers' \
                         machines."
                    }
                };
                out.rows([object], || {
                    let next_step = match local::running_elsewhere(servers) {
                        Some(running) => format!("On this machine, {running}."),
                        None => next_step.to_owned(),
                    };
                    let name = self.target.name().replacen("the", "The", 1);
                    format!("{name} is unreachable: {reason}\n{next_step}\n")
                })?;
                return Ok(ExitCode::FAILURE);
            }
        };
        report::print((&self.target, &snapshot), &findings, worker, clock::wall_ms(), out)?;
        Ok(ExitCode::from(match findings.first().map(|finding| finding.severity) {
            Some(Severity::Critical) => 3,
            Some(Severity::Warning) => 2,
            Some(Severity::Info) | None => 0,
        }))
    }
}

fn is_invalid_property(error: &client::Error) -> bool {
    error.kind() == ErrorKind::Config
}
