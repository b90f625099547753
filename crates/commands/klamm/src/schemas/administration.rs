//! `klamm schemas delete` and `compatibility`.

use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use process::Control;
use rest::{Method, path_segment};
use schema_formats::Level;
use serde_json::{Value, json};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use super::session::{self, optional, options, subject_path, text};

const PERMANENT: OptionSpec = OptionSpec::flag(
    "permanent",
    "Also remove the schemas themselves. Records that have them can never be read again.",
);
const DEFAULT: OptionSpec =
    OptionSpec::flag("default", "Use the registry's default level in place of a SUBJECT's level.");

pub const DELETE: Control = Control {
    about: "Deletes one version of SUBJECT, or all its versions. The deletion is soft, so existing \
            records stay readable.",
    options: options![PERMANENT, target::YES],
    operand: "SUBJECT [VERSION]",
};

pub const COMPATIBILITY: Control = Control {
    about: "Shows or sets the compatibility that new versions of SUBJECT must have. LEVEL is \
            BACKWARD, FORWARD, FULL, one of these with _TRANSITIVE, NONE, or `inherit` for the \
            registry's default.",
    options: options![DEFAULT],
    operand: "[SUBJECT] [LEVEL]",
};

pub fn delete(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&DELETE, call, out, |session, out| {
        let (subject, is_permanent) =
            (session.operand(0, "SUBJECT")?, session.values.has(PERMANENT.long));
        // Resolve `latest` once, because it would name another version in the second request.
        let version = session.operands.get(1).map(|version| session.version(subject, version));
        let suffix = version.transpose()?.map(|it| format!("/versions/{}", it["version"]));
        let path = subject_path(subject, &suffix.unwrap_or_default());
        session.confirm(&format!("delete schemas of {subject}"))?;
        let mut deleted = session.send(Method::DELETE, &path, &Value::Null);
        // A permanent deletion requires a soft deletion, which may have happened long ago.
        if is_permanent {
            optional(deleted)?;
            deleted = session.send(Method::DELETE, &format!("{path}?permanent=true"), &Value::Null);
        }
        let versions = match deleted? {
            Value::Array(versions) => versions,
            version => vec![version],
        };
        let numbers = Vec::from_iter(versions.iter().map(Value::to_string)).join(", ");
        let row = Object::new().with("subject", subject).with("versions", versions);
        out.rows([row.with("isPermanent", is_permanent)], || {
            let how = if is_permanent { "permanently deleted" } else { "deleted" };
            format!("{subject}: {how} version {numbers} in the registry at {}\n", session.url())
        })?;
        Ok(ExitCode::SUCCESS)
    })
}

pub fn compatibility(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&COMPATIBILITY, call, out, |session, out| {
        let is_default = session.values.has(DEFAULT.long);
        ensure!(!is_default || session.operands.len() < 2, "--default takes no SUBJECT");
        let subject =
            (!is_default).then(|| session.operand(0, "SUBJECT or --default")).transpose()?;
        let path =
            subject.map_or("/config".to_owned(), |it| format!("/config/{}", path_segment(it)));
        // A level may be set before the first version, so an unknown subject is only a warning.
        if let Some(subject) = subject
            && optional(session.get(&subject_path(subject, "/versions")))?.is_none()
        {
            let hint = session.similar_subject(subject).unwrap_or_default();
            terminal::warn(format_args!("{subject} has no version{hint}"));
        }
        match session.operands.get(usize::from(!is_default)).map(|level| level.to_uppercase()) {
            None => {}
            Some(level) if level == "INHERIT" && !is_default => {
                session.announce()?;
                optional(session.send(Method::DELETE, &path, &Value::Null))?;
            }
            Some(level) => {
                let level = Level::from_name(&level)
                    .with_context(|| format!("{level} is not a level; --help lists the levels"))?;
                session.announce()?;
                session.send(Method::PUT, &path, &json!({"compatibility": level.name()}))?;
            }
        }
        let own = optional(session.get(&path))?;
        let is_inherited = own.is_none();
        let config = own.map_or_else(|| session.get("/config"), Ok)?;
        let level = text(&config["compatibilityLevel"]);
        let row = Object::new().with("subject", subject).with("compatibility", level);
        out.rows([row.with("isInherited", is_inherited)], || {
            let origin = if is_inherited { " (the registry's default)" } else { "" };
            format!("{}: {level}{origin}\n", subject.unwrap_or("default"))
        })?;
        Ok(ExitCode::SUCCESS)
    })
}
