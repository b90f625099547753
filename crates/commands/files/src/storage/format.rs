//! `klamm storage format`: formats the log directories of a configuration for a node of a new
//! cluster.
//!
//! Unlike in Kafka, an unreadable directory fails the whole command. Kafka's tool formats the other
//! directories.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Result, anyhow, bail, ensure};
use config::BrokerConfig;
use context::random::Random;
use daemon::formatting::{FormatPlan, InitialLevels};
use daemon::node_files::configuration;
use net::clock;
use process::runtime;
use quorum::{FormatError, Formatted, InitialVoters, Restored};
use security::Secret;
use security::sasl::Mechanism;
use storage::disk;
use terminal::arguments::Values;
use terminal::json_line::Object;
use terminal::output::Output;
use terminal::warn;

pub(super) fn run(config: &Path, values: &Values, out: &mut dyn Output) -> Result<ExitCode> {
    let config = configuration(config)?;
    daemon::formatting::check_directory_names(&config)?;
    let release = values.last("release-version").map(metadata::features::release);
    let release = release.transpose()?;
    let voters = initial_voters(&config, values)?;
    let is_dynamic = config.quorum.voters.is_empty();
    let plan = FormatPlan {
        config: &config,
        cluster_id: values.last("cluster-id").unwrap_or_default().to_owned(),
        levels: InitialLevels::choose(release, values.all("feature"), is_dynamic)?,
        voters,
        ignore_formatted: values.has("ignore-formatted"),
    };
    let random = Random::from_system()?;
    let mut options = plan.options(&random, clock::wall_ms())?;
    let users = scram_arguments(values)?;
    for argument in &users {
        if !plan.levels.metadata_version.has_scram() {
            bail!("SCRAM is only supported in metadata.version 3.5-IV2 or later.");
        }
        options
            .bootstrap_records
            .push(daemon::formatting::scram::record(argument.reveal(), &random)?.to_frame()?);
    }
    let disk = disk::for_command();
    let formatted = runtime::block_on(quorum::format(disk.as_ref(), &options))?;
    let formatted = formatted.map_err(with_kafkas_message)?;
    print(&formatted, &plan, out)?;
    let is_new_cluster = config.node.roles.controller && !values.has("no-initial-controllers");
    if is_new_cluster && !formatted.formatted.is_empty() && users.is_empty() {
        warn_of_missing_scram_user(&config);
    }
    Ok(ExitCode::SUCCESS)
}

/// The values of `--add-scram`, and the lines of `--user-file`.
fn scram_arguments(values: &Values) -> Result<Vec<Secret>> {
    let mut arguments: Vec<_> = values.all("add-scram").map(Secret::new).collect();
    for file in values.all("user-file") {
        let text = terminal::text_file::read(file)?;
        ensure!(!text.trim().is_empty(), "read {file}: it has no user");
        arguments.extend(text.lines().filter(|line| !line.trim().is_empty()).map(Secret::new));
    }
    Ok(arguments)
}

/// A cluster whose nodes log in to each other with SCRAM needs their user from the start.
fn warn_of_missing_scram_user(config: &BrokerConfig) {
    let mut logins = config.security.listeners.values().filter_map(|it| it.login.as_ref());
    if let Some(login) = logins.find(|login| matches!(login.mechanism(), Mechanism::Scram(_))) {
        let mechanism = login.mechanism().name();
        warn(format_args!(
            "the nodes log in to each other with {mechanism}, but the cluster has no such user; \
             empty the directories and format them with --add-scram \
             '{mechanism}=[name=NAME,password=PASSWORD]'"
        ));
    }
}

fn initial_voters(config: &BrokerConfig, values: &Values) -> Result<InitialVoters> {
    let is_controller = config.node.roles.controller;
    let is_static = !config.quorum.voters.is_empty();
    let listed = values.last("initial-controllers");
    let is_standalone = values.has("standalone");
    if is_static && (listed.is_some() || is_standalone) {
        bail!(
            "You cannot specify controller.quorum.voters and format the node with \
             --initial-controllers or --standalone. If you want to use dynamic quorum, please \
             remove controller.quorum.voters and specify controller.quorum.bootstrap.servers \
             instead."
        );
    }
    if let Some(text) = listed {
        return daemon::formatting::listed_voters(config, text);
    }
    if is_standalone {
        return daemon::formatting::standalone(config);
    }
    if is_controller && !is_static && !values.has("no-initial-controllers") {
        bail!(
            "Because controller.quorum.voters is not set on this controller, you must specify one \
             of the following: --standalone, --initial-controllers, or --no-initial-controllers."
        );
    }
    Ok(InitialVoters::Static)
}

fn print(formatted: &Formatted, plan: &FormatPlan<'_>, out: &mut dyn Output) -> Result<()> {
    if formatted.formatted.is_empty() && formatted.restored.is_none() {
        writeln!(out, "All of the log directories are already formatted.")?;
        return Ok(());
    }
    let directories = formatted.formatted.iter().map(|path| {
        Object::new()
            .with("logDir", path.display().to_string())
            .with("kind", kind_of(path, plan))
            .with("nodeId", plan.config.node.id.0)
            .with("clusterId", plan.cluster_id.as_str())
            .with("metadataVersion", plan.levels.metadata_version.name())
    });
    let restored = formatted.restored.iter().map(|restored| {
        Object::new()
            .with("logDir", restored.path.display().to_string())
            .with("kind", kind_of(&restored.path, plan))
            .with("nodeId", plan.config.node.id.0)
            .with("clusterId", plan.cluster_id.as_str())
            .with("directoryId", restored.directory_id.to_string())
    });
    Ok(out.rows(directories.chain(restored), || text(formatted, plan))?)
}

fn text(formatted: &Formatted, plan: &FormatPlan<'_>) -> String {
    let InitialLevels { metadata_version, of_records } = &plan.levels;
    let records = of_records.iter().map(|(name, level)| {
        format!(
            "ApiMessageAndVersion(FeatureLevelRecord(name='{name}', featureLevel={level}) at \
             version 0)"
        )
    });
    let records = records.collect::<Vec<_>>().join(", ");
    let level = metadata_version.level();
    let mut text = String::new();
    if !formatted.formatted.is_empty() {
        text = format!(
            "Bootstrap metadata: BootstrapMetadata(records=[{records}], \
             metadataVersionLevel={level}, source=format command)\n"
        );
    }
    for path in &formatted.formatted {
        let kind = kind_of(path, plan);
        let shown = path.display();
        text.push_str(&format!(
            "Formatting {kind} {shown} with metadata.version {metadata_version}.\n"
        ));
    }
    if let Some(Restored { path, directory_id, is_from_log }) = &formatted.restored {
        let source = if *is_from_log { ", as the log has it" } else { "" };
        text.push_str(&format!(
            "Writing meta.properties of {} again: its metadata log stays as it is, and the \
             directory has directory.id {directory_id}{source}.\n",
            path.display()
        ));
    }
    text
}

fn kind_of(path: &Path, plan: &FormatPlan<'_>) -> &'static str {
    let node = &plan.config.node;
    if path != node.metadata_log_dir {
        return "data directory";
    }
    match &plan.voters {
        InitialVoters::Static => "metadata directory",
        InitialVoters::Listed { voters } if voters.voter(node.id.0).is_none() => {
            "dynamic metadata directory"
        }
        InitialVoters::Standalone { .. } | InitialVoters::Listed { .. } => {
            "dynamic metadata voter directory"
        }
    }
}

fn with_kafkas_message(error: FormatError) -> anyhow::Error {
    match error {
        FormatError::AlreadyFormatted { path } => anyhow!(
            "Log directory {} is already formatted. Use --ignore-formatted to ignore this \
             directory and format the others.",
            path.display()
        ),
        error => error.into(),
    }
}
