//! `klamm schemas export` and `import`: copy a registry's content, including its ids, as JSON
//! lines.
//!
//! Invariants:
//! - An import replaces no schema, and can be repeated after a failure.
//! - An export has every version that the routes under `/subjects` list.
//! - The last line of an export counts the other lines, so that an import refuses a truncated file.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use process::Control;
use protocol::Collect;
use rest::{Method, path_segment};
use serde_json::{Value, json};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::measures::count_of;
use terminal::output::Output;

use super::reading::row_of;
use super::session::{self, Session, elements, optional, options, subject_path, text};

const FORMAT_VERSION: i64 = 1;
/// The subject under which an import reserves an id that was deleted permanently.
const PLACEHOLDER: &str = "__klamm_import";
/// The scope whose settings apply to all contexts.
const GLOBAL: &str = ":.__GLOBAL:";
/// A page of the largest schemas must fit into a response.
const PAGE_SIZE: usize = 200;

type Versions = BTreeMap<(String, Option<i64>), Value>;

pub const EXPORT: Control = Control {
    about: "Prints all schemas with their ids, the soft-deleted ones too, and all settings, as \
            lines of JSON.",
    options: options![],
    operand: "",
};

pub const IMPORT: Control = Control {
    about: "Registers the schemas of an export with their ids and versions, and applies its \
            settings. The FILE - is the standard input.",
    options: options![target::YES],
    operand: "FILE",
};

pub fn export(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&EXPORT, call, out, |session, out| {
        let versions = all_versions(session)?;
        // Only Klamm has this route.
        let own_ids = optional(session.get("/v1/metadata/highest-ids"))?;
        let highest_ids = highest_ids(session, own_ids.as_ref(), &versions)?;
        let subjects = versions.keys().map(|(subject, _)| subject.as_str());
        let scopes = subjects.chain(highest_ids.keys().map(String::as_str)).chain(["", GLOBAL]);
        let mut lines = Vec::from_iter(versions.values().cloned());
        let line = |(context, id)| json!({"kind": "highestId", "subject": context, "id": id});
        lines.extend(highest_ids.iter().map(line));
        for scope in BTreeSet::from_iter(scopes) {
            for kind in ["config", "mode"] {
                let value = optional(session.get(&scope_path(kind, scope)))?;
                lines.extend(
                    value.map(|value| json!({"kind": kind, "subject": scope, "value": value})),
                );
            }
        }
        if own_ids.is_none() {
            drop_inherited_modes(&mut lines, &versions);
        }
        lines.push(json!({"kind": "end", "formatVersion": FORMAT_VERSION, "count": lines.len()}));
        lines.iter().try_for_each(|line| out.rows([row_of(line)], || format!("{line}\n")))?;
        Ok(ExitCode::SUCCESS)
    })
}

pub fn import(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&IMPORT, call, out, |session, out| {
        let file = session.operand(0, "FILE")?;
        let lines = read_export(&terminal::text_file::read_or_input(file)?)
            .with_context(|| format!("read {file}"))?;
        let of_kind = |kind| lines.iter().filter(move |line| line["kind"] == kind);
        let versions = in_order_of_references(of_kind("version").collect());
        let subjects = versions.iter().map(|version| text(&version["subject"])).collect_set();
        let replaced = of_kind("mode").map(|line| text(&line["subject"])).collect_set();
        session.confirm(&format!("import {file}"))?;
        in_import_mode(session, &subjects, &replaced, || {
            for version in &versions {
                let subject = text(&version["subject"]);
                let fields = [
                    "id",
                    "version",
                    "guid",
                    "schemaType",
                    "schema",
                    "references",
                    "metadata",
                    "ruleSet",
                ];
                let body = fields
                    .into_iter()
                    .filter_map(|name| Some((name, version.get(name)?.clone())))
                    .collect();
                let registered =
                    session.send(Method::POST, &subject_path(subject, "/versions"), &body);
                registered.with_context(|| {
                    format!("import version {} of {subject}", version["version"])
                })?;
            }
            for version in versions.iter().rev().filter(|version| version["deleted"] == true) {
                let path = subject_path(
                    text(&version["subject"]),
                    &format!("/versions/{}", version["version"]),
                );
                session.send(Method::DELETE, &path, &Value::Null)?;
            }
            Ok(())
        })?;
        of_kind("highestId")
            .try_for_each(|line| reserve_id(session, text(&line["subject"]), &line["id"]))?;
        // The modes are imported last, because a mode may forbid changes.
        of_kind("config")
            .chain(of_kind("mode"))
            .try_for_each(|line| import_setting(session, line))?;
        let row = Object::new().with("subjects", subjects.len()).with("versions", versions.len());
        out.rows([row], || {
            let versions = count_of(versions.len(), "version");
            format!("imported {versions} of {}\n", count_of(subjects.len(), "subject"))
        })?;
        Ok(ExitCode::SUCCESS)
    })
}

/// Returns the export line of each version. Karapace inverts `deleted` in `/schemas`, so this
/// function merges both lists. The routes of each subject then show which versions are missing and
/// which are soft-deleted.
fn all_versions(session: &Session) -> Result<Versions> {
    let (mut versions, live) = (list_versions(session, true)?, list_versions(session, false)?);
    let mut live_places = BTreeSet::from_iter(live.keys().cloned());
    versions.extend(live);
    for subject in elements(&session.get("/subjects?deleted=true")?).iter().map(text) {
        // The routes of an alias show the versions of another subject.
        let config = optional(session.get(&scope_path("config", subject)))?.unwrap_or_default();
        if !text(&config["alias"]).is_empty() {
            continue;
        }
        let numbers = |query: &str| {
            let listed =
                optional(session.get(&subject_path(subject, &format!("/versions{query}"))));
            let listed = listed?.unwrap_or_default();
            anyhow::Ok(elements(&listed).iter().filter_map(Value::as_i64).collect_set())
        };
        let live_numbers = numbers("")?;
        for number in numbers("?deleted=true")?.union(&live_numbers) {
            let place = (subject.to_owned(), Some(*number));
            if !versions.contains_key(&place) {
                let path = subject_path(subject, &format!("/versions/{number}?deleted=true"));
                let version = session.get(&path);
                let version =
                    version.with_context(|| format!("export version {number} of {subject}"));
                versions.insert(place.clone(), version?);
            }
            match live_numbers.contains(number) {
                true => live_places.insert(place),
                false => live_places.remove(&place),
            };
        }
    }
    for (place, line) in &mut versions {
        (line["kind"], line["deleted"]) = (json!("version"), json!(!live_places.contains(place)));
    }
    Ok(versions)
}

/// Karapace reports the global mode for every subject. An import would make that mode each
/// subject's own, and the target's global mode would then have no effect.
fn drop_inherited_modes(lines: &mut Vec<Value>, versions: &Versions) {
    let modes = lines.iter().filter(|it| it["kind"] == "mode");
    let modes = modes.map(|it| (text(&it["subject"]), &it["value"])).collect_map();
    let is_global = |(subject, _): &(String, _)| modes.get(subject.as_str()) == modes.get("");
    if versions.keys().all(is_global) {
        lines.retain(|it| it["kind"] != "mode" || it["subject"] == "");
    }
}

/// Lists versions by subject and number. Unlike the routes of a subject, `/schemas` ignores
/// aliases.
fn list_versions(session: &Session, includes_deleted: bool) -> Result<Versions> {
    let mut versions = Versions::new();
    loop {
        let offset = versions.len();
        let page = session.get(&format!(
            "/schemas?deleted={includes_deleted}&offset={offset}&limit={PAGE_SIZE}"
        ))?;
        let place = |it: &Value| (text(&it["subject"]).to_owned(), it["version"].as_i64());
        versions.extend(elements(&page).iter().map(|it| (place(it), it.clone())));
        if versions.len() == offset {
            return Ok(versions);
        }
    }
}

/// Returns the highest schema id of each context, keyed by `:.NAME:`. Registries other than Klamm's
/// report that id only in the response for an existing schema.
fn highest_ids(
    session: &Session,
    own_ids: Option<&Value>,
    versions: &Versions,
) -> Result<BTreeMap<String, Value>> {
    if let Some(Value::Object(ids)) = own_ids {
        let scope = |context: &str| format!(":{context}:").replace(":.:", "");
        return Ok(ids.iter().map(|(context, id)| (scope(context), id.clone())).collect_map());
    }
    let known = versions.iter().map(|(place, it)| (context_of(&place.0), &it["id"])).collect_map();
    let query_highest = |(context, id): (&str, &Value)| {
        let path = format!("/schemas/ids/{id}?fetchMaxId=true&subject={}", path_segment(context));
        Ok((context.to_owned(), session.get(&path)?["maxId"].clone()))
    };
    known.into_iter().map(query_highest).collect()
}

fn read_export(text: &str) -> Result<Vec<Value>> {
    let mut lines =
        serde_json::Deserializer::from_str(text).into_iter().collect::<Result<Vec<Value>, _>>()?;
    let end = lines.pop().unwrap_or_default();
    ensure!(end["kind"] == "end" && end["count"] == lines.len(), "it is not a complete export");
    ensure!(end["formatVersion"] == FORMAT_VERSION, "it has the format of a later release");
    Ok(lines)
}

/// Sorts each version after the versions that it refers to, and after its subject's earlier
/// versions.
fn in_order_of_references(mut versions: Vec<&Value>) -> Vec<&Value> {
    let place = |subject: &str, of: &Value| (subject.to_owned(), of["version"].as_i64());
    let mut pending = versions.iter().map(|it| place(text(&it["subject"]), it)).collect_set();
    let mut ordered = Vec::new();
    loop {
        let count = ordered.len();
        versions.retain(|version| {
            let subject = text(&version["subject"]);
            let is_pending = |reference: &Value| {
                let target = text(&reference["subject"]);
                let context = if context_of(target).is_empty() { context_of(subject) } else { "" };
                pending.contains(&place(
                    format!("{context}{target}").trim_start_matches(":.:"),
                    reference,
                ))
            };
            let is_first = pending.range((subject.to_owned(), None)..).next()
                == Some(&place(subject, version));
            let waits = !is_first || elements(&version["references"]).iter().any(is_pending);
            if !waits {
                pending.remove(&place(subject, version));
                ordered.push(*version);
            }
            waits
        });
        if ordered.len() == count {
            // The remaining versions cannot be sorted. The registry will report their errors.
            return [ordered, versions].concat();
        }
    }
}

/// Runs `work` with the subjects in import mode, and then restores their modes, even after a
/// failure. An interruption would lose the modes, so a read-only subject is refused unless the
/// import replaces its mode anyway (`replaced`).
fn in_import_mode(
    session: &Session,
    subjects: &BTreeSet<&str>,
    replaced: &BTreeSet<&str>,
    work: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let mut earlier = Vec::new();
    let mut result = subjects.iter().try_for_each(|subject| {
        let path = scope_path("mode", subject);
        // An existing import mode is left over from an interrupted import, so it is not restored.
        let mode = optional(session.get(&path))?.filter(|mode| mode["mode"] != "IMPORT");
        ensure!(
            replaced.contains(subject) || mode.as_ref().is_none_or(|it| it["mode"] == "READWRITE"),
            "import {subject}: it is read-only; delete its mode first"
        );
        session.send(Method::PUT, &format!("{path}?force=true"), &json!({"mode": "IMPORT"}))?;
        earlier.push((path, mode));
        Ok(())
    });
    result = result.and_then(|()| work());
    for (path, mode) in earlier {
        let restored = match mode {
            Some(mode) => session.send(Method::PUT, &path, &mode).map(drop),
            None => optional(session.send(Method::DELETE, &path, &Value::Null)).map(drop),
        };
        result = result.and(restored);
    }
    result
}

/// Makes the registry allocate only ids above `id`, because old records may still carry that id.
fn reserve_id(session: &Session, context: &str, id: &Value) -> Result<()> {
    let path = format!("/schemas/ids/{id}?subject={}", path_segment(context));
    if id.is_null() || optional(session.get(&path))?.is_some() {
        return Ok(());
    }
    let subject = format!("{context}{PLACEHOLDER}");
    in_import_mode(session, &[subject.as_str()].into(), &BTreeSet::new(), || {
        let schema = json!({"type": "fixed", "name": PLACEHOLDER, "size": 0}).to_string();
        session.send(
            Method::POST,
            &subject_path(&subject, "/versions"),
            &json!({"id": id, "version": 1, "schema": schema}),
        )?;
        ["", "?permanent=true"].into_iter().try_for_each(|query| {
            session.send(Method::DELETE, &subject_path(&subject, query), &Value::Null).map(drop)
        })
    })
}

fn import_setting(session: &Session, line: &Value) -> Result<()> {
    let path = scope_path(text(&line["kind"]), text(&line["subject"]));
    let mut value = line["value"].as_object().cloned().unwrap_or_default();
    if optional(session.get(&path))?.as_ref() != Some(&line["value"]) {
        let level = value.remove("compatibilityLevel");
        value.extend(level.map(|level| ("compatibility".to_owned(), level)));
        session
            .send(Method::PUT, &format!("{path}?force=true"), &value.into())
            .with_context(|| format!("import {path}"))?;
    }
    Ok(())
}

fn scope_path(kind: &str, scope: &str) -> String {
    format!("/{kind}/{}", path_segment(scope)).trim_end_matches('/').to_owned()
}

/// The `:.NAME:` at the beginning of a subject; empty for the default context.
fn context_of(subject: &str) -> &str {
    let end = subject.strip_prefix(":.").and_then(|rest| rest.find(':'));
    &subject[..end.map_or(0, |end| end + 3)]
}
