//! `klamm connectors apply`: makes connectors match their files.
//!
//! Invariants: all files are validated before the first change, a connector whose configuration is
//! unchanged is not restarted, and a requested snapshot stays unless the file sets the signals.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use connect::ConnectorDefinition;
use process::Control;
use protocol::Collect;
use protocol::nearest::nearest;
use rest::{Method, path_segment};
use serde_json::{Value, json};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

use super::session::{self, Session, connector_path, optional, options, report};
use super::snapshot::SIGNALS;

const DRY_RUN: OptionSpec =
    OptionSpec::flag("dry-run", "Validate the files and show the changes without making them.");

pub const CONTROL: Control = Control {
    about: "Creates or updates the connector of each FILE, after validating all of them. A file \
            has properties, a JSON object of keys and values, or a JSON object with the fields \
            name and config. The FILE - is standard input.",
    options: options![DRY_RUN, target::YES],
    operand: "FILE...",
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Create,
    Update,
    None,
}

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&CONTROL, call, out, |session, out| {
        let (mut names, mut changes) = (BTreeSet::new(), Vec::new());
        for file in &session.operands {
            let path = if file == "-" { "/dev/stdin" } else { file };
            let mut connector = ConnectorDefinition::read(path.as_ref())?;
            ensure!(names.insert(connector.name.clone()), "two files define {}", connector.name);
            let change =
                plan(session, &mut connector).with_context(|| format!("validate {file}"))?;
            changes.push((connector, change));
        }
        let is_dry_run = session.values.has(DRY_RUN.long);
        if !is_dry_run && changes.iter().any(|(_, change)| !matches!(change, Change::None)) {
            session.confirm("apply these connectors")?;
        }
        for (connector, change) in changes {
            let name = &connector.name;
            if !is_dry_run {
                apply(session, &connector, change).with_context(|| format!("apply {name}"))?;
            }
            report(out, name, describe(change, is_dry_run))?;
        }
        Ok(ExitCode::SUCCESS)
    })
}

/// Validates a definition, and returns the change that it needs. A definition without signals first
/// gets the connector's current signals.
fn plan(session: &Session, connector: &mut ConnectorDefinition) -> Result<Change> {
    let current = optional(session.get(&connector_path(&connector.name, "/config")))?;
    if let Some(signals) = current.as_ref().and_then(|current| current[SIGNALS].as_str())
        && !connector.config.contains_key(SIGNALS)
    {
        connector.config.set(SIGNALS, signals);
    }
    let config = json!(*connector.config);
    let change = match current {
        Some(current) if current == config => return Ok(Change::None),
        Some(_) => Change::Update,
        None => Change::Create,
    };
    let class = connector.config.get("connector.class").filter(|class| !class.is_empty());
    let class = path_segment(class.context("connector.class is not set")?);
    let path = format!("/connector-plugins/{class}/config/validate");
    let result = session.send(Method::PUT, &path, &config.to_string())?;
    let errors: String = errors(&result).collect();
    ensure!(errors.is_empty(), "the configuration is invalid{errors}");
    warn_of_misspelt_keys(connector, &result);
    Ok(change)
}

/// A plugin may read undeclared keys, so an unknown key is reported only if it resembles an unset
/// key.
fn warn_of_misspelt_keys(connector: &ConnectorDefinition, result: &Value) {
    let ConnectorDefinition { name, config, .. } = connector;
    let configs = result["configs"].as_array().into_iter().flatten();
    let known = configs.filter_map(|it| it["definition"]["name"].as_str()).collect_set();
    for key in config.keys().filter(|key| !known.contains(key.as_str())) {
        if let Some(meant) = nearest(key, known.iter().copied())
            && !config.contains_key(meant)
        {
            let warning = format!("unknown configuration {key}; did you mean {meant}?");
            let _ = writeln!(io::stderr(), "warning: {name}: {warning}");
        }
    }
}

/// A line for each error of a validation.
fn errors(result: &Value) -> impl Iterator<Item = String> {
    result["configs"].as_array().into_iter().flatten().flat_map(|config| {
        let key = config["value"]["name"].as_str().unwrap_or_default();
        let errors = config["value"]["errors"].as_array().into_iter().flatten();
        errors.filter_map(Value::as_str).map(move |error| format!("\n  {key}: {error}"))
    })
}

fn apply(session: &Session, connector: &ConnectorDefinition, change: Change) -> Result<()> {
    let (method, path, body) = match change {
        Change::Create => (Method::POST, "/connectors".to_owned(), connector.to_json()),
        Change::Update => {
            (Method::PUT, connector_path(&connector.name, "/config"), json!(*connector.config))
        }
        Change::None => return Ok(()),
    };
    session.send(method, &path, &body.to_string()).map(drop)
}

const fn describe(change: Change, is_dry_run: bool) -> &'static str {
    match (change, is_dry_run) {
        (Change::Create, false) => "created",
        (Change::Create, true) => "would be created",
        (Change::Update, false) => "updated",
        (Change::Update, true) => "would be updated",
        (Change::None, _) => "unchanged",
    }
}
