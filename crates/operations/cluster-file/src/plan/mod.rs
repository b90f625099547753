//! The changes that make a cluster match a file: a pure function of the file and the state.
//!
//! Invariants:
//! - An object that no file lists stays, unless the mode is [`Mode::Prune`] and a file owns it.
//! - A setting that its object's file does not list stays, unless that file has version 2.
//! - Changes are in the order of execution. A connector follows the topics, ACLs and schemas that
//!   it may need, and all deletions come last, in the opposite order.

mod access;
mod connectors;
mod schemas;
mod settings;
mod topics;

use std::collections::BTreeMap;
use std::fmt;

use client::admin::{
    AclBinding, ClientQuotaEntity, ConfigOp, ConfigResource, NewTopic, QuotaOp, ScramMechanism,
};
use schema_formats::Level;

use crate::definitions::{Mode, SecretSource, Setting};
use crate::ownership::Section;
use crate::{Definitions, State};

pub(crate) use schemas::{Registration, Target};

#[derive(Debug, Default)]
pub struct Plan {
    pub changes: Vec<Change>,
    /// The reasons why the file cannot be applied.
    pub refusals: Vec<String>,
    /// The differences in what the files own that the changes leave as they are.
    pub drift: Vec<String>,
    /// The definitions that a pruning spares, each with the reason.
    pub notes: Vec<String>,
    /// The secrets that may differ from the cluster's, each with the reason why that is unknown.
    pub not_compared: Vec<String>,
}

#[derive(Debug)]
pub struct Change {
    pub action: Action,
    /// Such as `topic`.
    pub kind: &'static str,
    pub name: String,
    pub details: Vec<String>,
    pub can_lose_records: bool,
    /// The start of an error about this change.
    pub(crate) place: String,
    pub(crate) operation: Operation,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Create,
    Update,
    Delete,
}

/// The request of a change, for the resource that has the change's name.
#[derive(Debug)]
pub(crate) enum Operation {
    CreateTopic(NewTopic),
    Configure(ConfigResource, Vec<ConfigOp>),
    AddPartitions(i32),
    DeleteTopic,
    CreateAcl(AclBinding),
    DeleteAcl(AclBinding),
    SetPassword {
        mechanism: ScramMechanism,
        iterations: i32,
        password: SecretSource,
    },
    DeletePassword(ScramMechanism),
    SetQuota(ClientQuotaEntity, Vec<QuotaOp>),
    SetDefaultCompatibility(Level),
    /// None returns the subject to the registry's level.
    SetCompatibility(Option<Level>),
    Register(Registration),
    DeleteSubject,
    PutConnector(BTreeMap<String, Setting>),
    DeleteConnector,
}

/// The section and the name of an object, and the line of its definition or 0.
type Subject<'a> = (Section, &'a str, usize);

/// The inputs of a plan, and the plan so far.
struct Planner<'a> {
    file: &'a Definitions,
    state: &'a State,
    mode: Mode,
    plan: Plan,
}

impl Plan {
    pub fn new(file: &Definitions, state: &State, mode: Mode) -> Self {
        let mut planner = Planner { file, state, mode, plan: Self::default() };
        planner.plan_settings(Section::Defaults);
        planner.plan_topics();
        planner.plan_settings(Section::Groups);
        planner.plan_settings(Section::ClientMetrics);
        planner.plan_quotas();
        planner.plan_users();
        planner.plan_acls();
        planner.plan_schemas();
        planner.plan_connectors();
        if mode == Mode::CreateMissing {
            return planner.plan;
        }
        let kept_count = planner.plan.changes.len();
        planner.prune_connectors();
        planner.prune_schemas();
        planner.prune_settings(Section::ClientMetrics);
        planner.prune_settings(Section::Groups);
        planner.prune_topics();
        planner.prune_quotas();
        planner.prune_users();
        planner.prune_acls();
        let mut plan = planner.plan;
        if mode == Mode::Update {
            let deletions = plan.changes.split_off(kept_count).into_iter().map(|deletion| {
                let named = Change { can_lose_records: false, ..deletion }.to_string();
                format!("{} is not in the file; --prune deletes it", &named["- ".len()..])
            });
            plan.drift.extend(deletions);
        }
        plan
    }
}

impl fmt::Display for Change {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = match self.action {
            Action::Create => '+',
            Action::Update => '~',
            Action::Delete => '-',
        };
        write!(formatter, "{sign} {} {}", self.kind, self.name)?;
        if !self.details.is_empty() {
            write!(formatter, ": {}", self.details.join(", "))?;
        }
        formatter.write_str(if self.can_lose_records { " (can lose records)" } else { "" })
    }
}

impl Action {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Update => "update",
            Self::Delete => "delete",
        }
    }
}

impl<'a> Planner<'a> {
    fn add(
        &mut self,
        action: Action,
        subject: Subject<'_>,
        details: Vec<String>,
        operation: Operation,
    ) -> &mut Change {
        let (kind, name, place) = (subject.0.kind(), subject.1.to_owned(), self.place(subject));
        let change =
            Change { action, kind, name, details, can_lose_records: false, place, operation };
        self.plan.changes.push_mut(change)
    }

    fn refuse(&mut self, subject: Subject<'_>, reason: impl fmt::Display) {
        self.plan.refusals.push(format!("{}: {reason}", self.place(subject)));
    }

    /// Decides about the settings that an object has and its file does not list. Returns those to
    /// remove. A file of version 1 keeps them, and a pruning reports them with the text of `shown`.
    fn removals<T>(
        &mut self,
        (section, name, _): Subject<'_>,
        unlisted: Vec<T>,
        shown: impl Fn(&T) -> String,
    ) -> Vec<T> {
        if self.is_complete(section, name) {
            return unlisted;
        }
        if self.mode == Mode::Prune && !unlisted.is_empty() {
            self.plan.drift.push(format!(
                "{} {name} has {}, which the file does not list; only `version: 2` removes that",
                section.kind(),
                Vec::from_iter(unlisted.iter().map(shown)).join(", ")
            ));
        }
        Vec::new()
    }

    /// Whether the settings that the file does not list for this object are removed. A file with
    /// prefixes removes nothing outside them.
    fn is_complete(&self, section: Section, name: &str) -> bool {
        // The name of a quota starts with the kind of its entity, such as `user=`.
        let own =
            name.split_once('=').filter(|_| section == Section::Quotas).map_or(name, |it| it.1);
        let is_claimed = section != Section::Defaults && self.file.owners.claiming(own).is_some();
        let listing = self.file.owners.listing(section, name);
        self.mode != Mode::CreateMissing
            && listing
                .is_some_and(|file| file.is_complete && (is_claimed || file.prefixes.is_empty()))
    }

    /// Whether the files are responsible for an object that they do not list.
    fn covers(&self, section: Section, names: &[&str]) -> bool {
        self.file.owners.covers(section, names, self.mode == Mode::Prune)
    }

    /// Returns the objects that the cluster has and the files lack, as far as the files own them.
    fn unlisted<T>(
        &self,
        section: Section,
        listed: Option<&'a BTreeMap<String, T>>,
        existing: Option<&'a BTreeMap<String, T>>,
    ) -> Vec<(&'a String, &'a T)> {
        let is_unlisted = |name: &str| listed.is_some_and(|listed| !listed.contains_key(name));
        let existing = existing.into_iter().flatten();
        existing.filter(|(name, _)| is_unlisted(name) && self.covers(section, &[name])).collect()
    }

    fn place(&self, (section, name, line): Subject<'_>) -> String {
        let file = self.file.owners.listing(section, name).map(|file| format!("{}: ", file.name));
        let line = if line == 0 { String::new() } else { format!("line {line}: ") };
        format!("{}{line}{} {name}", file.unwrap_or_default(), section.kind())
    }
}

/// A value before and after a change.
fn transition(key: &str, before: Option<String>, after: Option<String>) -> String {
    let [before, after] = [before, after].map(|value| value.unwrap_or_else(|| "unset".to_owned()));
    format!("{key} {before} -> {after}")
}
