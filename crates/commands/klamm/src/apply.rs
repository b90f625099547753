//! `klamm apply` and `klamm export`. The crate `cluster-file` decides what changes.
//!
//! Invariants:
//! - Nothing changes before the whole plan has been printed and validated.
//! - An execution that ends early says how many changes it has made.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use cluster_file::{Connection, Definitions, Execution, Mode, Plan, RestApi, State, Variables};
use process::Control;
use target::profiles::{Service, Store};
use target::{CONNECT, REGISTRY, Target, YES, services};
use terminal::arguments::{OptionSpec, Values};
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
    "Also delete what a section of FILE does not list, within the prefixes that FILE owns. This \
     spares the topics of the platform and of Streams, and your own access.",
);
const ALLOW_DATA_LOSS: OptionSpec = OptionSpec::flag(
    "allow-data-loss",
    "Allow changes that can lose records, such as a shorter retention or the deletion of a topic.",
);

const VARIABLE: OptionSpec = OptionSpec::optional(
    "var",
    "NAME=VALUE",
    "The value of ${var.NAME} in the files. Can be repeated.",
);
const VARIABLE_FILE: OptionSpec = OptionSpec::optional(
    "var-file",
    "FILE",
    "A YAML file with the values of variables, which --var overrides. Can be repeated.",
);

pub const APPLY: Control = Control {
    about: "Makes the topics, settings, ACLs, users, quotas, schemas and connectors of a cluster \
            match YAML files. It shows the differences first, and leaves alone the objects that no \
            file lists. `klamm export` prints such a file. A directory stands for all .yaml and \
            .yml files below it, and the FILE - is standard input.",
    options: short_options![
        CHECK,
        PRUNE,
        ALLOW_DATA_LOSS,
        VARIABLE,
        VARIABLE_FILE,
        YES,
        REGISTRY,
        CONNECT
    ],
    operand: "FILE...",
};

pub const EXPORT: Control = Control {
    about: "Prints the topics, settings, ACLs, users, quotas, schemas and connectors of a cluster \
            as YAML, for `klamm apply`. Comments name what the format cannot hold. Each value \
            that could be a secret is replaced with the name of a variable.",
    options: short_options![REGISTRY, CONNECT],
    operand: "",
};

const DIFFERENCES: u8 = 2;
/// Limits the search in a directory, whose links may form a cycle.
const DIRECTORY_DEPTH_MAX: usize = 16;
/// The longest wait until the brokers and the workers show the changes.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(15);
const PROPAGATION_INTERVAL: Duration = Duration::from_millis(100);

pub fn apply(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    short::run(&APPLY, call, out, async |Request { values, operands, target }, out| {
        let mut file = read(operands, variables(values)?)?;
        file.load_connector_secrets();
        // A plan with passwords is never empty, so it cannot show whether the cluster matches.
        let mut with_passwords = file.clone();
        if !values.has(CHECK.long) {
            with_passwords.load_passwords();
        }
        let connection = connect(target).await?;
        let mode = if values.has(PRUNE.long) { Mode::Prune } else { Mode::Update };
        let plan = plan(&connection, &with_passwords, mode).await?;
        print(&plan, target, out)?;
        refuse(&plan.refusals)?;
        if values.has(CHECK.long) {
            refuse(&cluster_file::validate_as_reader(&connection, &plan.changes).await)?;
            let matches = plan.changes.is_empty() && plan.drift.is_empty();
            return Ok(ExitCode::from(if matches { 0 } else { DIFFERENCES }));
        }
        if plan.changes.is_empty() {
            return Ok(ExitCode::SUCCESS);
        }
        let risky_count = plan.changes.iter().filter(|change| change.can_lose_records).count();
        ensure!(
            risky_count == 0 || values.has(ALLOW_DATA_LOSS.long),
            "{} can lose records, so nothing was changed; pass --allow-data-loss to accept that",
            count_of(risky_count, "change")
        );
        refuse(&cluster_file::validate(&connection, &plan.changes).await)?;
        target.confirm("make these changes")?;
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

/// Reads files and directories of definitions. Paths in a file are relative to its directory.
pub fn read(operands: &[String], mut variables: Variables) -> Result<Definitions> {
    let mut paths = Vec::new();
    for operand in operands {
        let count = paths.len();
        add_files(PathBuf::from(operand), 0, &mut paths)?;
        ensure!(paths.len() > count, "{operand} has no .yaml or .yml file");
    }
    let files = paths.iter().map(|path| {
        let text =
            text_file::read(if path == Path::new("-") { Path::new("/dev/stdin") } else { path })?;
        cluster_file::read(&text, path, &mut variables).with_context(|| path.display().to_string())
    });
    let files = files.collect::<Result<Vec<_>>>()?;
    variables.check_all_used()?;
    Definitions::combine(files)
}

/// Hidden entries are skipped, because Git and Kubernetes keep copies of the files there.
fn add_files(path: PathBuf, depth: usize, paths: &mut Vec<PathBuf>) -> Result<()> {
    if !path.is_dir() {
        let is_yaml = |extension: &str| ["yaml", "yml"].contains(&&*extension.to_lowercase());
        let is_wanted =
            depth == 0 || path.extension().and_then(|it| it.to_str()).is_some_and(is_yaml);
        paths.extend(is_wanted.then_some(path));
        return Ok(());
    }
    let context = || format!("read {}", path.display());
    ensure!(depth < DIRECTORY_DEPTH_MAX, "{}: directories are nested too deeply", context());
    let entries = fs::read_dir(&path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let mut entries = entries.with_context(context)?;
    entries.retain(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    entries.sort_by_key(fs::DirEntry::file_name);
    entries.iter().try_for_each(|entry| add_files(entry.path(), depth + 1, paths))
}

fn variables(values: &Values) -> Result<Variables> {
    let mut variables = Variables::default();
    for path in values.all(VARIABLE_FILE.long) {
        variables.add_file(&text_file::read(path)?).with_context(|| path.to_owned())?;
    }
    for pair in values.all(VARIABLE.long) {
        let (name, value) = pair.split_once('=').context("--var takes NAME=VALUE")?;
        variables.set(name, value);
    }
    Ok(variables)
}

/// Returns the changes for a cluster. Fails if a file says that it is for another cluster.
pub async fn plan(connection: &Connection, file: &Definitions, mode: Mode) -> Result<Plan> {
    let metadata = connection.admin.cluster().metadata();
    let id = metadata.cluster_id().unwrap_or_default();
    for (path, cluster) in file.clusters().filter(|(_, cluster)| *cluster != id) {
        let profile = Store::read()?.get(cluster).ok();
        ensure!(
            profile.is_some_and(|profile| profile.cluster_id.as_deref() == Some(id)),
            "{path} is for the cluster {cluster}, which is neither the id of this cluster ({id}) \
             nor a profile for it. Nothing was changed."
        );
    }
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
    for (field, sign, lines) in
        [("drift", "!", &plan.drift), ("notCompared", "? not compared:", &plan.not_compared)]
    {
        let rows = lines.iter().map(|line| Object::new().with(field, line.as_str()));
        out.rows(rows, || {
            lines.iter().map(|line| format!("{sign} {}\n", printable(line.as_bytes()))).collect()
        })?;
    }
    for note in &plan.notes {
        writeln!(out, "  --prune keeps {}", printable(note.as_bytes()))?;
    }
    if plan.changes.is_empty() && plan.refusals.is_empty() && plan.drift.is_empty() {
        let limit = if plan.not_compared.is_empty() { "" } else { ", as far as it was compared" };
        out.heading(&format!("The file matches {}{limit}.", target.name()))?;
    }
    Ok(out.flush()?)
}

fn refuse(refusals: &[String]) -> Result<()> {
    let lines = refusals.iter().map(|refusal| printable(refusal.as_bytes()) + "\n");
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
