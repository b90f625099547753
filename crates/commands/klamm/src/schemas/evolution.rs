//! `klamm schemas register`, `check` and `diff`.

use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use process::Control;
use rest::{Method, StatusCode, path_segment};
use schema_formats::{Dependency, Format, Level, Schema, indented};
use serde_json::{Value, json};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;
use terminal::text_file;

use super::session::{
    self, Session, elements, format_of, has_status, optional, options, subject_path, text,
};

const TYPE: OptionSpec = OptionSpec::optional(
    "type",
    "TYPE",
    "avro, json or protobuf. Default: by the extension of FILE, which is .avsc, .json or .proto.",
);
const REFERENCE: OptionSpec = OptionSpec::optional(
    "reference",
    "NAME=SUBJECT:VERSION",
    "A schema that this one refers to. VERSION may be latest. Can be repeated.",
);
const NORMALIZE: OptionSpec =
    OptionSpec::flag("normalize", "Sort everything whose order has no meaning.");

/// Limits the number of requests, in case the references in a registry form a cycle.
const DEPENDENCY_COUNT_MAX: usize = 1_000;

pub const REGISTER: Control = Control {
    about: "Registers the schema in FILE as the next version of SUBJECT. The FILE - is the \
            standard input.",
    options: options![TYPE, REFERENCE, NORMALIZE],
    operand: "SUBJECT FILE",
};

pub const CHECK: Control = Control {
    about: "Checks whether SUBJECT would accept the schema in FILE. If not, it names the field \
            and a change that would pass, and exits with 1.",
    options: options![TYPE, REFERENCE, NORMALIZE],
    operand: "SUBJECT FILE",
};

pub const DIFF: Control = Control {
    about: "Shows the differences between two schemas, each a version of SUBJECT or a file. By \
            default, NEW is the latest version and OLD the one before it.",
    options: options![],
    operand: "SUBJECT [OLD] [NEW]",
};

pub fn register(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&REGISTER, call, out, |session, out| {
        let (subject, schema) = (session.operand(0, "SUBJECT")?, read_schema(session)?);
        let query = format!("?normalize={}", session.values.has(NORMALIZE.long));
        session.announce()?;
        match session.send(
            Method::POST,
            &subject_path(subject, &format!("/versions{query}")),
            &schema,
        ) {
            Err(error) if has_status(&error, StatusCode::CONFLICT) => {
                let reasons =
                    reasons(session, subject, &schema)?.unwrap_or_else(|| vec![error.to_string()]);
                bail!("{subject} refuses the schema:\n{}", reasons.join("\n"));
            }
            registered => drop(registered?),
        }
        // An older registry responds only with the id.
        let version = session.send(Method::POST, &subject_path(subject, &query), &schema)?;
        let (number, id) = (&version["version"], &version["id"]);
        let row = Object::new()
            .with("subject", subject)
            .with("version", number.clone())
            .with("id", id.clone());
        out.rows([row], || format!("{subject}: version {number} has the id {id}\n"))?;
        Ok(ExitCode::SUCCESS)
    })
}

pub fn check(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&CHECK, call, out, |session, out| {
        let subject = session.operand(0, "SUBJECT")?;
        let reasons = reasons(session, subject, &read_schema(session)?)?;
        let exists = optional(session.get(&subject_path(subject, "/versions")))?.is_some();
        let row = Object::new().with("subject", subject).with("isCompatible", reasons.is_none());
        let row = row.with("reasons", reasons.clone().unwrap_or_default());
        out.rows([row.with("subjectExists", exists)], || match &reasons {
            None if !exists => format!(
                "{subject} does not exist, so nothing was compared{}\n",
                session.similar_subject(subject).unwrap_or_default()
            ),
            None => format!("{subject} accepts the schema\n"),
            Some(reasons) => format!("{subject} refuses the schema:\n{}\n", reasons.join("\n")),
        })?;
        Ok(if reasons.is_none() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    })
}

pub fn diff(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&DIFF, call, out, |session, out| {
        let subject = session.operand(0, "SUBJECT")?;
        let numbers = session.get(&subject_path(subject, "/versions"))?;
        let previous = elements(&numbers).iter().rev().nth(1).map(Value::to_string);
        let old = session.operands.get(1).cloned().or(previous);
        let old = old.with_context(|| format!("{subject} has only one version"))?;
        let new = session.operand(2, "").unwrap_or("latest");
        let latest = session.version(subject, "latest")?;
        let [old_text, new_text] =
            [old.as_str(), new].map(|name| comparable_text(session, subject, &latest, name));
        let (old_text, new_text) = (old_text?, new_text?);
        let diff = similar::TextDiff::from_lines(&old_text, &new_text)
            .unified_diff()
            .header(&old, new)
            .to_string();
        out.rows([Object::new().with("subject", subject).with("diff", diff.as_str())], || {
            diff.clone()
        })?;
        Ok(ExitCode::SUCCESS)
    })
}

/// The text of a version or a file, in a layout that does not depend on its author.
fn comparable_text(session: &Session, subject: &str, latest: &Value, name: &str) -> Result<String> {
    let mut schema = latest.clone();
    match name == "latest" || name.parse::<i32>().is_ok() {
        true => schema = session.version(subject, name)?,
        false => schema["schema"] = text_file::read_or_input(name)?.into(),
    }
    let parsed = parse(session, &schema).ok();
    Ok(indented(format_of(&schema), parsed.as_ref().map_or(text(&schema["schema"]), Schema::text)))
}

/// Reads the schema file and its references into the body of a request.
fn read_schema(session: &Session) -> Result<Value> {
    let file = session.operand(1, "FILE")?;
    let extension = Path::new(file).extension().and_then(|it| it.to_str()).unwrap_or_default();
    let format = match session.values.last(TYPE.long).unwrap_or(extension).to_lowercase().as_str() {
        "avro" | "avsc" => Format::Avro,
        "json" => Format::Json,
        "protobuf" | "proto" => Format::Protobuf,
        _ => bail!("--type must be avro, json or protobuf"),
    };
    let reference = |text: &str| {
        let (name, (subject, version)) = text
            .split_once('=')
            .and_then(|it| Some((it.0, it.1.rsplit_once(':')?)))
            .context("--reference takes NAME=SUBJECT:VERSION")?;
        let target = session.version(subject, version)?;
        Ok(json!({"name": name, "subject": subject, "version": target["version"]}))
    };
    let references =
        session.values.all(REFERENCE.long).map(reference).collect::<Result<Value>>()?;
    let text = text_file::read_or_input(file)?;
    Ok(json!({"schemaType": format.name(), "schema": text, "references": references}))
}

/// Returns the reasons why the registry would reject the schema, or `None` if it would accept it.
/// Other registries suggest no remedy, so this function computes the reasons itself. If it finds
/// none, it returns the registry's messages.
fn reasons(session: &Session, subject: &str, schema: &Value) -> Result<Option<Vec<String>>> {
    let query = format!("?normalize={}&verbose=true", session.values.has(NORMALIZE.long));
    if optional(session.send(Method::POST, &subject_path(subject, &query), schema))?.is_some() {
        return Ok(None);
    }
    let path = format!("/compatibility{}", subject_path(subject, &format!("/versions{query}")));
    let verdict = session.send(Method::POST, &path, schema)?;
    if verdict["is_compatible"] == true {
        return Ok(None);
    }
    let own = own_reasons(session, subject, schema).ok().filter(|reasons| !reasons.is_empty());
    Ok(own.or_else(|| {
        Some(elements(&verdict["messages"]).iter().map(|it| text(it).to_owned()).collect())
    }))
}

fn own_reasons(session: &Session, subject: &str, schema: &Value) -> Result<Vec<String>> {
    let config = session.get(&format!("/config/{}?defaultToGlobal=true", path_segment(subject)))?;
    let level = Level::from_name(text(&config["compatibilityLevel"])).unwrap_or_default();
    let (new, numbers) =
        (parse(session, schema)?, session.get(&subject_path(subject, "/versions"))?);
    for number in elements(&numbers).iter().rev().take(level.version_count()) {
        let old = parse(session, &session.version(subject, &number.to_string())?)?;
        let lines = level.explain(&new, &old, number);
        if !lines.is_empty() {
            return Ok(lines);
        }
    }
    Ok(Vec::new())
}

fn parse(session: &Session, schema: &Value) -> Result<Schema> {
    let mut found = Vec::new();
    collect_dependencies(session, schema, &mut found, &mut Vec::new())?;
    let dependencies = Vec::from_iter(found.iter().map(|(name, text)| Dependency::new(name, text)));
    Ok(Schema::parse_stored(format_of(schema), text(&schema["schema"]), &dependencies)?)
}

/// Adds the name and text of each schema that `schema` refers to, after that schema's dependencies.
fn collect_dependencies(
    session: &Session,
    schema: &Value,
    found: &mut Vec<(String, String)>,
    visited: &mut Vec<Value>,
) -> Result<()> {
    for reference in elements(&schema["references"]) {
        if visited.len() < DEPENDENCY_COUNT_MAX && !visited.contains(reference) {
            visited.push(reference.clone());
            let target =
                session.version(text(&reference["subject"]), &reference["version"].to_string())?;
            collect_dependencies(session, &target, found, visited)?;
            found.push((text(&reference["name"]).to_owned(), text(&target["schema"]).to_owned()));
        }
    }
    Ok(())
}
