//! Plans the changes of settings: those of topics, of groups, of metrics subscriptions, and the
//! cluster-wide defaults.

use client::admin::{ConfigEntry, ConfigOp};
use inspection::topic_settings::{inherited_value, may_lose_records, with_units};
use protocol::nearest::nearest;

use super::{Action, Mode, Operation, Planner, Subject, transition};
use crate::ownership::Section;
use crate::settings::Settings;

impl Planner<'_> {
    pub(super) fn plan_settings(&mut self, section: Section) {
        let existing = self.state.definitions.settings.get(&section);
        for (name, wanted) in self.file.settings.get(&section).into_iter().flatten() {
            let subject = (section, name.as_str(), wanted.line);
            let mut config = wanted.config.clone();
            let current = existing.and_then(|all| all.get(name)).map(|it| it.config.clone());
            if self.mode == Mode::CreateMissing {
                // Every cluster has some defaults, so each of them counts as an object of its own.
                let has = |key: &String| {
                    current
                        .as_ref()
                        .is_some_and(|it| section != Section::Defaults || it.contains_key(key))
                };
                config.retain(|key, value| value.is_some() && !has(key));
            }
            self.check_keys(subject, &wanted.config);
            self.configure(subject, &config, &current.unwrap_or_default());
        }
    }

    pub(super) fn prune_settings(&mut self, section: Section) {
        let (listed, existing) = (&self.file.settings, &self.state.definitions.settings);
        for (name, current) in self.unlisted(section, listed.get(&section), existing.get(&section))
        {
            let removals = current.config.keys().map(ConfigOp::delete).collect();
            let operation = Operation::Configure(section.resource(name), removals);
            self.add(Action::Delete, (section, name, 0), Vec::new(), operation);
        }
    }

    /// A broker may know keys that Klamm does not, so only a likely typing error is refused here.
    pub(super) fn check_keys(&mut self, subject @ (section, ..): Subject<'_>, wanted: &Settings) {
        let known = || section.keys().map(|key| key.name);
        for key in wanted.keys().filter(|key| known().all(|name| name != *key)) {
            // A topic's key such as `retention.ms` has the prefix `log.` among the defaults.
            let similar = known().find(|name| name.strip_prefix("log.") == Some(key));
            if let Some(similar) = similar.or_else(|| nearest(key, known())) {
                self.refuse(subject, format!("unknown setting {key}; did you mean {similar}?"));
            }
        }
    }

    /// Adds the change that turns the `current` settings of an object into the `wanted` settings.
    pub(super) fn configure(
        &mut self,
        subject: Subject<'_>,
        wanted: &Settings,
        current: &Settings,
    ) {
        let (section, name, _) = subject;
        let shown = |key: &&String| {
            let value = current[*key].as_deref().unwrap_or_default();
            format!("{key} {}", with_units(key, value))
        };
        let removed = self.removals(subject, section.unlisted(wanted, current), shown);
        let wanted = wanted.iter().map(|(key, value)| (key, value.as_deref()));
        let (mut operations, mut details, mut can_lose_records) = (Vec::new(), Vec::new(), false);
        for (key, value) in wanted.chain(removed.into_iter().map(|key| (key, None))) {
            let own = current.get(key).and_then(Option::as_deref);
            if section.is_same(key, own, value) {
                continue;
            }
            let (before, inherited) = self.effective(subject, key);
            let (before, after) =
                (own.map(str::to_owned).or(before), value.map(str::to_owned).or(inherited));
            let has_records = section == Section::Topics
                || section == Section::Defaults && self.state.has_topics();
            can_lose_records |=
                has_records && may_lose_records(key, before.as_deref(), after.as_deref());
            let shown = |value: Option<String>, is_default: bool| {
                let origin = if is_default { " (default)" } else { "" };
                Some(format!("{}{origin}", with_units(key, &value?)))
            };
            details.push(transition(
                key,
                shown(before, own.is_none()),
                shown(after, value.is_none()),
            ));
            operations
                .push(value.map_or_else(|| ConfigOp::delete(key), |it| ConfigOp::set(key, it)));
        }
        if !operations.is_empty() {
            let operation = Operation::Configure(section.resource(name), operations);
            self.add(Action::Update, subject, details, operation).can_lose_records =
                can_lose_records;
        }
    }

    /// Returns the value that a key has now, and the value that it would have if it were removed.
    fn effective(
        &self,
        (section, name, _): Subject<'_>,
        key: &str,
    ) -> (Option<String>, Option<String>) {
        let find = |entries: &'_ [ConfigEntry], key: &str| {
            entries.iter().find(|it| it.name == key).cloned()
        };
        match section {
            Section::Topics => {
                let entry =
                    self.state.topic_settings.get(name).and_then(|entries| find(entries, key));
                entry.map_or((None, None), |entry| (entry.value.clone(), inherited_value(&entry)))
            }
            Section::Defaults => {
                let value = |key: &str| find(&self.state.broker_settings, key)?.value;
                let in_ms = |key: &str, unit_ms: i64| {
                    Some(
                        value(key)?
                            .parse::<i64>()
                            .ok()?
                            .saturating_mul(unit_ms)
                            .max(-1)
                            .to_string(),
                    )
                };
                let in_other_units = || {
                    in_ms("log.retention.minutes", 60_000)
                        .or_else(|| in_ms("log.retention.hours", 3_600_000))
                };
                (
                    value(key).or_else(|| in_other_units().filter(|_| key == "log.retention.ms")),
                    None,
                )
            }
            _ => (None, None),
        }
    }
}
