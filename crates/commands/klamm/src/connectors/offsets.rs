//! `klamm connectors offsets`: shows, alters or resets the offsets of a connector.
//!
//! Offsets stay JSON text, because the order of a source partition's fields is part of its key.

use std::collections::BTreeMap;
use std::process::ExitCode;

use anyhow::{Context, Error, Result, ensure};
use process::Control;
use rest::Method;
use serde_json::Value;
use serde_json::value::RawValue;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::{Cell, Output};
use terminal::text_file;

use super::session::{self, connector_path, options, report};
use super::status::table;

/// A longer value in an offset is abbreviated in the table.
const VALUE_BYTES_MAX: usize = 256;
const ABBREVIATION_CHARS: usize = 40;

const ALTER: OptionSpec = OptionSpec::optional(
    "alter",
    "FILE",
    "Write the offsets in FILE, which has the format that --json prints.",
);
const RESET: OptionSpec = OptionSpec::flag(
    "reset",
    "Delete all offsets, so that the connector starts from the beginning.",
);

pub const CONTROL: Control = Control {
    about: "Shows the committed offsets of a connector. To alter or reset them, stop the connector \
            first.",
    options: options![ALTER, RESET, target::YES],
    operand: "CONNECTOR",
};

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&CONTROL, call, out, |session, out| {
        session.values.exclude(ALTER.long, &[RESET.long]).map_err(Error::msg)?;
        let name = &session.operands[0];
        let path = connector_path(name, "/offsets");
        let response = match session.values.last(ALTER.long) {
            Some(file) => {
                let text = text_file::read(file)?;
                check_entries(&text)?;
                session.confirm(&format!("alter the offsets of {name}"))?;
                session.send(Method::PATCH, &path, &text)?
            }
            None if session.values.has(RESET.long) => {
                session.confirm(&format!("delete the offsets of {name}"))?;
                session.send(Method::DELETE, &path, "")?
            }
            None => return print(&session.send_for_text(Method::GET, &path, "")?, out),
        };
        report(out, name, response["message"].as_str().unwrap_or_default())?;
        Ok(ExitCode::SUCCESS)
    })
}

/// Names any field that must be an object but is not, because the worker's error would not name the
/// field. The worker reports all other errors, including the line of invalid JSON.
fn check_entries(text: &str) -> Result<()> {
    let file: Value = serde_json::from_str(text).unwrap_or_default();
    let entries = file["offsets"].as_array().into_iter().flatten().enumerate();
    for (index, entry) in entries.filter(|(_, entry)| entry.is_object()) {
        let (partition, offset) = (&entry["partition"], &entry["offset"]);
        ensure!(partition.is_object(), "field offsets[{index}].partition must be a JSON object");
        ensure!(
            offset.is_object() || offset.is_null(),
            "field offsets[{index}].offset must be a JSON object or null"
        );
    }
    Ok(())
}

fn print(response: &str, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed: BTreeMap<&str, Vec<BTreeMap<&str, &RawValue>>> =
        serde_json::from_str(response).context("read offsets")?;
    if let Some(objects) = out.objects() {
        objects.print_lines(format!("{response}\n").as_bytes())?;
        return Ok(ExitCode::SUCCESS);
    }
    let columns = [("partition", "PARTITION"), ("offset", "OFFSET")];
    let rows = parsed.get("offsets").into_iter().flatten().map(|entry| {
        let text = |field: &str| entry.get(field).map(|value| value.get());
        vec![Cell::of(text("partition")), Cell::of(text("offset").map(abbreviate))]
    });
    out.table(&table(&columns, rows.collect()))?;
    Ok(ExitCode::SUCCESS)
}

fn abbreviate(offset: &str) -> String {
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(offset).unwrap_or_default();
    let long = fields.values().map(|value| value.get()).filter(|it| it.len() > VALUE_BYTES_MAX);
    long.fold(offset.to_owned(), |text, value| {
        let start: String = value.chars().take(ABBREVIATION_CHARS).collect();
        text.replacen(value, &format!("{start}... ({} bytes, see --json)", value.len()), 1)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_values_are_abbreviated() {
        for short in ["null", r#"{"z":1.50,"a":"b"}"#] {
            assert_eq!(abbreviate(short), short);
        }
        let long = format!(r#"{{"z":"{}","a":1}}"#, "é".repeat(200));
        let expected = format!(r#"{{"z":"{}... (402 bytes, see --json),"a":1}}"#, "é".repeat(39));
        assert_eq!(abbreviate(&long), expected);
    }
}
