//! `klamm schemas list` and `get`.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use process::Control;
use rest::path_segment;
use schema_formats::indented;
use serde_json::Value;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use super::session::{self, elements, format_of, options, subject_path, text};

const DELETED: OptionSpec = OptionSpec::flag("deleted", "Include what is soft-deleted.");
const ID: OptionSpec =
    OptionSpec::optional("id", "ID", "The schema with this id, instead of a subject's.");

pub const LIST: Control = Control {
    about: "Lists the subjects of a schema registry, or the versions of SUBJECT.",
    options: options![DELETED],
    operand: "[SUBJECT]",
};

pub const GET: Control = Control {
    about: "Prints a version of SUBJECT, by default the latest.",
    options: options![ID],
    operand: "[SUBJECT] [VERSION]",
};

pub fn list(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&LIST, call, out, |session, out| {
        let query = format!("?deleted={}", session.values.has(DELETED.long));
        let Some(subject) = session.operands.first() else {
            for subject in elements(&session.get(&format!("/subjects{query}"))?) {
                out.rows([Object::new().with("subject", text(subject))], || {
                    format!("{}\n", text(subject))
                })?;
            }
            return Ok(ExitCode::SUCCESS);
        };
        for number in elements(&session.get(&subject_path(subject, &format!("/versions{query}")))?)
        {
            let version = session.version(subject, &number.to_string())?;
            let state = if version["deleted"] == true { ", deleted" } else { "" };
            let line = || {
                format!(
                    "version {number}: id {}, {}{state}\n",
                    version["id"],
                    format_of(&version).name()
                )
            };
            out.rows([row_of(&version)], line)?;
        }
        Ok(ExitCode::SUCCESS)
    })
}

pub fn get(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&GET, call, out, |session, out| {
        let schema = match session.values.last(ID.long) {
            Some(id) => {
                ensure!(session.operands.is_empty(), "--id takes no SUBJECT");
                session.get(&format!("/schemas/ids/{}", path_segment(id)))?
            }
            None => session.version(
                session.operand(0, "SUBJECT")?,
                session.operand(1, "").unwrap_or("latest"),
            )?,
        };
        out.rows([row_of(&schema)], || indented(format_of(&schema), text(&schema["schema"])))?;
        Ok(ExitCode::SUCCESS)
    })
}

/// The fields of a response, as the registry has sent them.
pub(super) fn row_of(response: &Value) -> Object {
    let fields = response.as_object().into_iter().flatten();
    fields.fold(Object::new(), |row, (name, value)| row.with(name, value.clone()))
}
