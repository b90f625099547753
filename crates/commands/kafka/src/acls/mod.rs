//! `klamm acls` (`kafka-acls`): adds, removes and lists ACLs. Only Klamm has `--explain`.
//!
//! Unlike Kafka's tool, this tool sorts patterns and entries, and can read the confirmation for
//! `--remove` from a pipe.
//!
//! Invariant: all arguments are checked before the tool connects.

mod explain;
mod listing;
mod options;
mod selection;
#[cfg(test)]
mod tests;

use std::io;
use std::process::ExitCode;

use anyhow::{Result, ensure};
use client::Admin;
use inspection::failure;
use process::runtime;
use security::acl::AclFilter;
use target::cluster::{self, FirstCall};
use terminal::arguments::{UsageError, print_version};
use terminal::call::Call;
use terminal::output::Output;

use crate::support::outcome;
use crate::support::single_value::SingleValue;

pub use options::TOOL;
use selection::{Pattern, Selection};

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed as in Kafka's tool.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read_checked(&call.program, &call.arguments, options::check)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    match runtime::run(act(&Selection { program: &call.program, parsed: &parsed }, out)) {
        Ok(()) => Ok(ExitCode::SUCCESS),
        Err(error) if error.is::<UsageError>() || error.is::<io::Error>() => Err(error),
        Err(error) => {
            let text =
                || format!("Error while executing ACL command: {}\n", outcome::message_of(&error));
            out.rows([outcome::failure(&error)], text)?;
            Ok(ExitCode::FAILURE)
        }
    }
}

async fn act(selection: &Selection<'_>, out: &mut dyn Output) -> Result<()> {
    let has = |option| selection.values().has(option);
    if has("add") {
        add(selection, out).await
    } else if has("remove") {
        remove(selection, out).await
    } else if has("list") {
        list(selection, out).await
    } else {
        let questions = explain::Questions::of(selection)?;
        let admin = connect(selection, "describeAcls").await?;
        questions.report(&admin, out).await
    }
}

async fn connect(selection: &Selection<'_>, first_call: &'static str) -> Result<Admin> {
    let target = selection.parsed.target()?;
    cluster::admin_with_controller(&target, FirstCall::new(first_call)).await
}

async fn add(selection: &Selection<'_>, out: &mut dyn Output) -> Result<()> {
    let wanted = selection.new_entries()?;
    let admin = connect(selection, "describeAcls").await?;
    for (pattern, entries) in &wanted {
        let existing = admin.describe_acls(&pattern.all_acls()).await?;
        let (old, new): (Vec<_>, Vec<_>) = entries.iter().partition(|entry| {
            pattern.bind(entry).is_some_and(|acl| existing.binary_search(&acl).is_ok())
        });
        let row = |entry, is_new| listing::object(pattern, entry).with("isNew", is_new);
        for entry in old {
            let text = || format!("Acl (pattern={pattern}, entry={entry}) already exists.\n");
            out.rows([row(entry, false)], text)?;
        }
        if !new.is_empty() {
            let lines = listing::lines(new.iter().copied());
            out.heading(&format!("Adding ACLs for resource `{pattern}`: \n {lines}"))?;
            let acls: Vec<_> = new.iter().filter_map(|entry| pattern.bind(entry)).collect();
            failure::first_failure(admin.create_acls(&acls).await)?;
            for acl in &acls {
                if let Some(reason) = acl.ineffective_because() {
                    terminal::warn(format_args!("the ACL {acl} never matches: {reason}"));
                }
            }
            out.rows(new.into_iter().map(|entry| row(entry, true)), String::new)?;
        }
    }
    Ok(())
}

async fn remove(selection: &Selection<'_>, out: &mut dyn Output) -> Result<()> {
    let unwanted = selection.entries()?;
    let admin = connect(selection, "deleteAcls").await?;
    for (pattern, entries) in &unwanted {
        let (what, filters) = if entries.is_empty() {
            ("delete all ACLs for".to_owned(), vec![pattern.all_acls()])
        } else {
            let filters = entries.iter().map(|entry| pattern.acls_with(entry)).collect();
            (format!("remove ACLs: \n {} from", listing::lines(entries)), filters)
        };
        let question =
            format!("Are you sure you want to {what} resource filter `{pattern}`? (y/n)");
        if !selection.values().has("force") && !is_confirmed(&question, out)? {
            continue;
        }
        for deleted in admin.delete_acls(&filters).await.into_values() {
            let deleted = deleted?.into_iter().map(selection::split);
            out.rows(deleted.map(|(of, entry)| listing::object(&of, &entry)), String::new)?;
        }
    }
    Ok(())
}

fn is_confirmed(question: &str, out: &mut dyn Output) -> Result<bool> {
    writeln!(out, "{question}")?;
    out.flush()?;
    let mut answer = String::new();
    let size = io::stdin().read_line(&mut answer)?;
    ensure!(size > 0, "standard input has no answer; --force removes ACLs without asking");
    Ok(answer.trim().eq_ignore_ascii_case("y"))
}

async fn list(selection: &Selection<'_>, out: &mut dyn Output) -> Result<()> {
    let mut filters: Vec<_> = selection.patterns()?.iter().map(Pattern::all_acls).collect();
    if filters.is_empty() {
        filters.push(AclFilter::default());
    }
    let principals = selection.principals("principal")?;
    let admin = connect(selection, "describeAcls").await?;
    let mut acls = Vec::new();
    for filter in &filters {
        acls.extend(admin.describe_acls(filter).await?);
    }
    if principals.is_empty() {
        return Ok(listing::print(acls.into_iter(), out)?);
    }
    for principal in principals.iter().map(ToString::to_string) {
        out.heading(&format!("ACLs for principal `{principal}`"))?;
        listing::print(acls.iter().filter(|acl| acl.principal == principal).cloned(), out)?;
    }
    Ok(())
}
