//! Plans the changes of connectors.

use inspection::connector_secrets::{contains_secret, is_secret_key};
use security::HIDDEN;

use super::{Action, Mode, Operation, Planner, transition};
use crate::definitions::{SecretSource, Setting};
use crate::ownership::Section;

const KIND: Section = Section::Connectors;
/// The key with which `klamm connectors snapshot` sends a request to a connector.
const SIGNALS: &str = "klamm.signals";

impl Planner<'_> {
    /// A worker replaces the whole configuration, so the listed keys are merged into the others.
    pub(super) fn plan_connectors(&mut self) {
        let existing = self.state.definitions.connectors.as_ref();
        for (name, wanted) in self.file.connectors.iter().flatten() {
            let current = existing.and_then(|connectors| connectors.get(name));
            let mut config = current.map(|current| current.config.clone()).unwrap_or_default();
            let mut details = Vec::new();
            let subject = (KIND, name.as_str(), wanted.line);
            let unlisted = config.iter().filter(|(key, setting)| {
                !wanted.config.contains_key(*key) && *key != SIGNALS && setting.value().is_some()
            });
            let removed = self.removals(
                subject,
                unlisted.map(|(key, _)| key.clone()).collect(),
                String::clone,
            );
            for (key, setting) in
                wanted.config.iter().chain(removed.iter().map(|key| (key, &Setting::Null)))
            {
                let before = config.get(key).filter(|before| before.value().is_some());
                let is_unchanged = match setting {
                    Setting::From(SecretSource::Read(Ok(secret))) => {
                        before.and_then(Setting::value) == Some(secret.reveal())
                    }
                    // An existing secret is left alone if its source is not available.
                    Setting::From(source) => {
                        if let (SecretSource::Read(Err(reason)), Some(_)) = (source, before) {
                            self.plan
                                .not_compared
                                .push(format!("{key} of the connector {name}: {reason}"));
                        }
                        before.is_some()
                    }
                    _ => before.and_then(Setting::value) == setting.value(),
                };
                if !is_unchanged {
                    details.push(difference(key, before, setting));
                    config.insert(key.clone(), setting.clone());
                    config.retain(|other, it| other != key || !matches!(it, Setting::Null));
                }
            }
            match (current, config.get("connector.class").and_then(Setting::value)) {
                (Some(_), _) if details.is_empty() || self.mode == Mode::CreateMissing => {}
                (_, None) => self.refuse(subject, "its config needs connector.class"),
                (Some(_), _) => {
                    _ = self.add(Action::Update, subject, details, Operation::PutConnector(config))
                }
                (None, Some(class)) => {
                    let details = vec![class.to_owned()];
                    self.add(Action::Create, subject, details, Operation::PutConnector(config));
                }
            }
        }
    }

    pub(super) fn prune_connectors(&mut self) {
        let existing = self.state.definitions.connectors.as_ref();
        for (name, _) in self.unlisted(KIND, self.file.connectors.as_ref(), existing) {
            self.add(Action::Delete, (KIND, name, 0), Vec::new(), Operation::DeleteConnector);
        }
    }
}

fn difference(key: &str, before: Option<&Setting>, after: &Setting) -> String {
    let may_be_secret = |setting: &Setting| match setting {
        Setting::Text(text) => is_secret_key(key) || contains_secret(text),
        Setting::Hidden(_) | Setting::From(_) => true,
        Setting::Null => false,
    };
    let is_hidden = may_be_secret(after) || before.is_some_and(may_be_secret);
    let shown = |setting: &Setting| match setting {
        Setting::Null => None,
        Setting::Text(text) if !is_hidden => Some(text.clone()),
        _ => Some(HIDDEN.to_owned()),
    };
    transition(key, before.and_then(shown), shown(after))
}
