//! `klamm connectors snapshot`: requests an incremental snapshot from the PostgreSQL source.
//!
//! The request is a signal in the connector's configuration. Each signal has a higher id than all
//! earlier signals, and the task stores the id of the last executed signal in its offset.

use std::process::ExitCode;
use std::time::UNIX_EPOCH;

use anyhow::{Result, bail, ensure};
use process::Control;
use rest::{Method, path_segment};
use serde_json::{Value, json};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

use super::session::{self, Session, connector_path, options, report};

pub(super) const SIGNALS: &str = "klamm.signals";

const STOP: OptionSpec =
    OptionSpec::flag("stop", "Cancel the snapshot of these tables or, without any, of all tables.");

pub const CONTROL: Control = Control {
    about: "Sends the existing rows of tables while a PostgreSQL source keeps streaming. A TABLE \
            is a schema.table or a pattern. The task restarts once.",
    options: options![STOP, target::YES],
    operand: "CONNECTOR TABLE...",
};

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&CONTROL, call, out, |session, out| {
        let (name, tables) = (&session.operands[0], &session.operands[1..]);
        let (kind, result) = match session.values.has(STOP.long) {
            true => ("stop-snapshot", "end of the snapshot requested"),
            false if tables.is_empty() => bail!("TABLE is missing"),
            false => ("execute-snapshot", "snapshot requested"),
        };
        let path = connector_path(name, "/config");
        let config = session.get(&path)?;
        ensure!(takes_signals(session, &config)?, "{name} is not a built-in PostgreSQL source");
        let offsets = session.get(&connector_path(name, "/offsets"))?;
        let executed = offsets["offsets"][0]["offset"]["klamm_last_signal"].as_i64().unwrap_or(0);
        let listed = config[SIGNALS].as_str().and_then(|list| serde_json::from_str(list).ok());
        let mut signals: Vec<Value> = listed.unwrap_or_default();
        let id_of = |signal: &Value| signal["id"].as_i64().unwrap_or(0);
        signals.retain(|signal| id_of(signal) > executed);
        // The task may have executed an id that is not in its offset yet. The current time is
        // higher than such an id.
        let now_ms = UNIX_EPOCH.elapsed()?.as_millis().try_into()?;
        let id = signals.iter().map(id_of).fold(executed, i64::max).saturating_add(1).max(now_ms);
        signals.push(json!({"id": id, "type": kind, "data": {"data-collections": tables}}));
        let patch = json!({SIGNALS: Value::from(signals).to_string()});
        session.confirm(&format!("signal {name}"))?;
        session.send(Method::PATCH, &path, &patch.to_string())?;
        report(out, name, result)?;
        Ok(ExitCode::SUCCESS)
    })
}

/// Checks that the plugin declares the key for signals. Debezium's own plugin has the same class
/// name, and would ignore that key.
fn takes_signals(session: &Session, config: &Value) -> Result<bool> {
    let class = path_segment(config["connector.class"].as_str().unwrap_or_default());
    let keys = session.get(&format!("/connector-plugins/{class}/config"))?;
    Ok(keys.as_array().is_some_and(|keys| keys.iter().any(|key| key["name"] == SIGNALS)))
}
