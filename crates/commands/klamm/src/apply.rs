//! `klamm apply` and `klamm export`. The crate `cluster-file` decides what changes.
//!
//! Invariants:
//! - Nothing changes before the whole plan has been printed and validated.
//! - An execution that ends early says how many changes it has made.

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use cluster_file::{Action, Connection, Definitions, Execution, Mode, Plan, RestApi, State};
use process::Control;
use target::profiles::Service;
use target::{CONNECT, REGISTRY, Target, YES, services};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::measures::count_of;
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};
use terminal::text_file;
use terminal::words::printable;
use tokio::time::{Instant, sleep};

use crate::short::{self, Request};
use crate::short_options;

const CHECK: OptionSpec =
    OptionSpec::flag("check", "Only show the differences, and exit with 2 if there are any.");
const PRUNE: OptionSpec = OptionSpec::flag(
    "prune",
    "Also delete what a section of FILE does not list. This spares the topics of the platform and \
     of Streams, and your own access.",
);
const ALLOW_DATA_LOSS: OptionSpec = OptionSpec::flag(
    "allow-data-loss",
    "Allow changes that can lose records, such as a shorter retention or the deletion of a topic.",
);

pub const APPLY: Control = Control {
    about: "Makes the topics, ACLs, users, quotas, schemas and connectors of a cluster match a \
            YAML file. It shows the differences first, and leaves alone what the file does not \
            list. `klamm export` prints such a file. The FILE - is standard input.",
    options: short_options![CHECK, PRUNE, ALLOW_DATA_LOSS, YES, REGISTRY, CONNECT],
    operand: "FILE",
};

pub const EXPORT: Control = Control {
    about: "Prints the topics, ACLs, users, quotas, schemas and connectors of a cluster as YAML, \
            for `klamm apply`. Each secret is replaced with the name of a variable.",
    options: short_options![REGISTRY, CONNECT],
    operand: "",
};

const DIFFERENCES: u8 = 2;
/// The longest wait until the brokers and the workers show the changes.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(15);
const PROPAGATION_INTERVAL: Duration = Duration::from_millis(100);

pub fn apply(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    short::run(&APPLY, call, out, async |Request { values, operands, target }, out| {
        let path = &operands[0];
        let (file, connection) = (read(path)?, connect(target).await?);
        let mode = if values.has(PRUNE.long) { Mode::Prune } else { Mode::Update };
        let plan = plan(&connection, &file, mode).await?;
        print(&plan, target, out)?;
        refuse(path, &plan.refusals)?;
        if plan.changes.is_empty() {
            return Ok(ExitCode::SUCCESS);
        }
        if values.has(CHECK.long) {
            refuse(path, &cluster_file::validate_as_reader(&connection, &plan.changes).await)?;
            return Ok(ExitCode::from(DIFFERENCES));
        }
        let risky_count = plan.changes.iter().filter(|change| change.can_lose_records).count();
        ensure!(
            risky_count == 0 || values.has(ALLOW_DATA_LOSS.long),
            "{} can lose records, so nothing was changed; pass --allow-data-loss to accept that",
            count_of(risky_count, "change")
        );
        refuse(path, &cluster_file::validate(&connection, &plan.changes).await)?;
        if risky_count > 0 || plan.changes.iter().any(|change| change.action == Action::Delete) {
            target.confirm("make these changes, some of which delete,")?;
        }
        execute(&connection, &file, mode, &plan).await?;
        let row = Object::new().with("appliedCount", plan.changes.len());
        out.rows([row], || format!("Made {}.\n", count_of(plan.changes.len(), "change")))?;
        Ok(ExitCode::SUCCESS)
    })
}

pub fn export(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    short::run(&EXPORT, call, out, async |Request { target, .. }, out| {
        let text = cluster_file::write(&State::of_all(&connect(target).await?).await?);
        let unknown = [Service::Registry, Service::Connect].into_iter();
        let comments = unknown.filter(|service| target.endpoint(*service).is_none());
        let comments =
            comments.map(|it| format!("# No {} was read; see --{}.\n", it.name(), it.option()));
        let text = String::from_iter(comments) + &text;
        out.rows([Object::new().with("yaml", text.as_str())], || text.clone())?;
        Ok(ExitCode::SUCCESS)
    })
}

/// Reads a file of definitions. Paths in the file are relative to the file's directory.
pub fn read(path: &str) -> Result<Definitions> {
    let (source, directory) = match path {
        "-" => ("/dev/stdin", None),
        path => (path, Path::new(path).parent()),
    };
    let text = text_file::read(source)?;
    cluster_file::read(&text, directory.unwrap_or(Path::new(""))).with_context(|| path.to_owned())
}

pub async fn plan(connection: &Connection, file: &Definitions, mode: Mode) -> Result<Plan> {
    Ok(Plan::new(file, &State::for_file(connection, file, mode).await?, mode))
}

async fn connect(target: &Target) -> Result<Connection> {
    let api = |service| {
        let endpoint = target.endpoint(service)?;
        Some(RestApi { client: services::client(&endpoint), url: endpoint.url })
    };
    let admin = target.admin().await?;
    Ok(Connection { admin, registry: api(Service::Registry), worker: api(Service::Connect) })
}

fn print(plan: &Plan, target: &Target, out: &mut dyn Output) -> Result<()> {
    let rows = plan.changes.iter().map(|change| {
        Object::new()
            .with("action", change.action.name())
            .with("kind", change.kind)
            .with("name", change.name.as_str())
            .with("details", change.details.clone())
            .with("canLoseRecords", change.can_lose_records)
    });
    out.rows(rows, || {
        plan.changes.iter().map(|change| printable(change.to_string().as_bytes()) + "\n").collect()
    })?;
    for note in &plan.notes {
        writeln!(out, "  --prune keeps {}", printable(note.as_bytes()))?;
    }
    if plan.changes.is_empty() && plan.refusals.is_empty() {
        out.heading(&format!("The file matches {}.", target.name()))?;
    }
    Ok(out.flush()?)
}

fn refuse(path: &str, refusals: &[String]) -> Result<()> {
    let lines =
        refusals.iter().map(|refusal| format!("{path}: {}\n", printable(refusal.as_bytes())));
    ensure!(refusals.is_empty(), "{}Nothing was changed.", String::from_iter(lines));
    Ok(())
}

/// Makes the changes, and waits until a new plan is empty, so that the next command sees them. An
/// empty plan counts as success even after an error, because another run may have made the changes.
async fn execute(
    connection: &Connection,
    file: &Definitions,
    mode: Mode,
    plan: &Plan,
) -> Result<()> {
    let mut signals = Signals::catch(OnHangup::Stop).context("catch signals")?;
    let (mut execution, total) = (Execution::new(connection, &plan.changes), plan.changes.len());
    let halfway = |execution: &Execution<'_>| {
        format!(
            "Made {} of {total} changes. Run the command again to continue.",
            execution.done_count
        )
    };
    let failure = loop {
        let (stepped, is_interrupted) = {
            let mut step = std::pin::pin!(execution.step());
            match signals.unless_caught(&mut step).await {
                Ok(stepped) => (stepped, false),
                // A step may have several requests, so only a second signal abandons it.
                Err(_) => (signals.unless_caught(step).await.unwrap_or(Ok(false)), true),
            }
        };
        match stepped {
            _ if is_interrupted => bail!("Interrupted. {}", halfway(&execution)),
            Ok(true) => {}
            Ok(false) => break None,
            Err(error) => break Some(error),
        }
    };
    let timeout = if failure.is_some() { PROPAGATION_TIMEOUT / 5 } else { PROPAGATION_TIMEOUT };
    match (signals.unless_caught(remaining(connection, file, mode, timeout)).await, failure) {
        (Ok(Ok(None)), _) | (Err(_), None) => Ok(()),
        (_, Some(error)) => bail!("{error:#}\n{}", halfway(&execution)),
        (Ok(Ok(Some(difference))), None) => bail!(
            "all changes were made, but the cluster still differs, so somebody else may be \
             changing it: {difference}"
        ),
        // The new ACLs may no longer let this client read the cluster.
        (Ok(Err(error)), None) => {
            terminal::warn(format_args!("cannot verify the changes: {error:#}"));
            Ok(())
        }
    }
}

/// Waits until the cluster matches the file. Returns a difference that remains after `timeout`.
async fn remaining(
    connection: &Connection,
    file: &Definitions,
    mode: Mode,
    timeout: Duration,
) -> Result<Option<String>> {
    let deadline = Instant::now() + timeout;
    loop {
        let Plan { changes, refusals, .. } = plan(connection, file, mode).await?;
        let difference = changes.first().map(ToString::to_string).or(refusals.into_iter().next());
        if difference.is_none() || Instant::now() >= deadline {
            return Ok(difference.map(|text| printable(text.as_bytes())));
        }
        sleep(PROPAGATION_INTERVAL).await;
    }
}
