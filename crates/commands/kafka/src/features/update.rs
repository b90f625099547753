//! `upgrade`, `downgrade` and `disable`: change feature levels, and report the outcomes.

use std::collections::BTreeMap;
use std::io::Write;

use anyhow::{Result, anyhow, bail};
use client::admin::UpgradeType;
use client::exception::Exception;
use inspection::failure;
use metadata::features::{FEATURES, METADATA_VERSION, release};
use protocol::Collect;
use target::Target;
use target::cluster::{self, FirstCall};
use terminal::arguments::Values;
use terminal::json_line::Object;

use crate::support::json_fields::JsonFields;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Update {
    /// The subcommand, for messages.
    verb: String,
    upgrade_type: UpgradeType,
    levels: BTreeMap<String, i16>,
    is_dry_run: bool,
}

pub(super) type Outcomes = BTreeMap<String, Result<(), Exception>>;

impl Update {
    /// Reads the arguments of `upgrade`, `downgrade` or `disable`, and warns of deprecated options.
    ///
    /// # Errors
    /// Fails if the arguments are invalid, contradict each other, or name no feature.
    pub(super) fn parse(verb: &str, values: &Values, out: &mut dyn Write) -> Result<Self> {
        let upgrade_type = match (verb, values.has("unsafe")) {
            ("upgrade", _) => UpgradeType::Upgrade,
            (_, false) => UpgradeType::SafeDowngrade,
            (_, true) => UpgradeType::UnsafeDowngrade,
        };
        let mut update = Self {
            verb: verb.to_owned(),
            upgrade_type,
            levels: BTreeMap::new(),
            is_dry_run: values.has("dry-run"),
        };
        let metadata = values.last("metadata");
        let has_features = metadata.is_some() || values.has("feature");
        if let Some(name) = values.last("release-version") {
            if has_features {
                bail!("Can not specify `release-version` with other feature flags.");
            }
            update.set_release(name)?;
        }
        if let Some(name) = metadata {
            let flag = " `metadata` flag is deprecated and may be removed in a future release.";
            writeln!(out, "{flag}")?;
            update.set(METADATA_VERSION, release(name)?.level())?;
        }
        for given in values.all("feature") {
            let (name, level) = match update.is_disabling() {
                true => (given, 0),
                false => name_and_level(given)?,
            };
            update.set(name, level)?;
        }
        if update.levels.is_empty() {
            bail!("You must specify at least one feature to {verb}");
        }
        Ok(update)
    }

    fn set_release(&mut self, name: &str) -> Result<()> {
        let version = release(name)?;
        self.set(METADATA_VERSION, version.level())?;
        for feature in FEATURES {
            let level = feature.default_level(version);
            // Level 0 cannot be reached by an upgrade.
            if level > 0 || self.upgrade_type != UpgradeType::Upgrade {
                self.set(feature.name, level)?;
            }
        }
        Ok(())
    }

    fn set(&mut self, name: &str, level: i16) -> Result<()> {
        match self.levels.insert(name.to_owned(), level) {
            None => Ok(()),
            Some(_) => bail!("Feature {name} was specified more than once."),
        }
    }

    /// Sends the update to the active controller, or to a broker that forwards the update.
    ///
    /// # Errors
    /// Fails if connecting fails without a Kafka exception. Every exception becomes an outcome.
    pub(super) async fn perform(&self, target: &Target) -> Result<Outcomes> {
        let first = FirstCall::new("updateFeatures");
        let admin = match cluster::admin_with_controller(target, first).await {
            Ok(admin) => admin,
            // Kafka's tool reports the exception for each feature.
            Err(error) => {
                let exception = failure::find_exception(&error).ok_or(error)?;
                let names = self.levels.keys().cloned();
                return Ok(names.map(|name| (name, Err(exception.clone()))).collect_map());
            }
        };
        let outcomes =
            admin.update_features(&self.levels, self.upgrade_type, self.is_dry_run).await;
        Ok(outcomes.into_iter().map(|(name, it)| (name, it.map_err(Exception::from))).collect_map())
    }

    fn is_disabling(&self) -> bool {
        self.verb == "disable"
    }

    pub(super) fn objects(&self, outcomes: &Outcomes) -> impl Iterator<Item = Object> {
        outcomes.iter().map(|(name, outcome)| {
            Object::new()
                .with("feature", name.as_str())
                .with("level", self.level(name))
                .with("isDryRun", self.is_dry_run)
                .with_outcome(outcome.as_ref().err())
        })
    }

    /// Returns the text of Kafka's tool, with a line for each feature.
    pub(super) fn report(&self, outcomes: &Outcomes) -> String {
        let verb = &self.verb;
        let mut text = String::new();
        for (name, outcome) in outcomes {
            let level = self.level(name);
            let line = match (outcome, self.is_disabling()) {
                (Ok(()), true) => format!("{name} {} disabled.", self.done()),
                (Ok(()), false) => format!("{name} {} {verb}d to {level}.", self.done()),
                (Err(Exception { message, .. }), true) => {
                    format!("{} {verb} {name}. {message}", self.not_done())
                }
                (Err(Exception { message, .. }), false) => {
                    format!("{} {verb} {name} to {level}. {message}", self.not_done())
                }
            };
            text.push_str(&line);
            text.push('\n');
        }
        text
    }

    fn level(&self, feature: &str) -> i16 {
        self.levels.get(feature).copied().unwrap_or(0)
    }

    fn done(&self) -> &'static str {
        if self.is_dry_run { "can be" } else { "was" }
    }

    fn not_done(&self) -> &'static str {
        if self.is_dry_run { "Can not" } else { "Could not" }
    }
}

/// Parses `feature=level`.
///
/// # Errors
/// Fails if the equals sign is missing or the level is not a 16-bit integer.
pub(super) fn name_and_level(given: &str) -> Result<(&str, i16)> {
    let Some((name, level)) = given.split_once('=') else {
        bail!("Can't parse feature=level string {given}: equals sign not found.");
    };
    let (name, level) = (name.trim(), level.trim());
    let number = level.parse().map_err(|_| {
        anyhow!("Can't parse feature=level string {given}: unable to parse {level} as a short.")
    })?;
    Ok((name, number))
}

#[cfg(test)]
mod tests {
    use terminal::arguments::argparse::Parsed;

    use super::*;
    use crate::features::options::TOOL;
    use crate::testing::words;

    fn parse(line: &str) -> Result<Update, String> {
        let Ok(Parsed::Run { subcommand, values }) = TOOL.parse("tool", &words(line)) else {
            panic!("{line}");
        };
        let update = Update::parse(subcommand, &values, &mut Vec::new());
        update.map_err(|error| error.to_string())
    }

    #[test]
    fn levels_come_from_features_from_a_release_or_from_a_metadata_version() {
        let levels =
            |line| -> Vec<(String, i16)> { parse(line).unwrap().levels.into_iter().collect() };
        let level = |name: &str, level| (name.to_owned(), level);
        let two = [level("a", 1), level("b", 2)];
        assert_eq!(levels("upgrade --feature b=2 --feature a=1"), two);
        assert_eq!(levels("disable --feature a"), [level("a", 0)]);
        let metadata = [level(METADATA_VERSION, 22)];
        assert_eq!(levels("downgrade --metadata 4.0-IV0"), metadata);
        let of_release = [level("kraft.version", 1), level(METADATA_VERSION, 21)];
        assert_eq!(levels("upgrade --release-version 3.9-IV0"), of_release);
        assert_eq!(levels("downgrade --release-version 3.9-IV0").len(), 7);
        let upgrade_type = |line| parse(line).unwrap().upgrade_type;
        let downgrade = upgrade_type("downgrade --feature a=1");
        assert_eq!(downgrade, UpgradeType::SafeDowngrade);
        let disable = upgrade_type("disable --feature a --unsafe");
        assert_eq!(disable, UpgradeType::UnsafeDowngrade);
    }

    #[test]
    fn arguments_that_make_no_update_are_refused() {
        let check = |line, expected: &str| assert_eq!(parse(line).unwrap_err(), expected);
        check("upgrade", "You must specify at least one feature to upgrade");
        check("disable", "You must specify at least one feature to disable");
        check("upgrade --feature x=1 --feature x=2", "Feature x was specified more than once.");
        check(
            "upgrade --feature x=y",
            "Can't parse feature=level string x=y: unable to parse y as a short.",
        );
        check(
            "downgrade --release-version 4.3 --feature x=1",
            "Can not specify `release-version` with other feature flags.",
        );
        let refusal = parse("upgrade --metadata 9.9").unwrap_err();
        assert!(refusal.starts_with("Unknown metadata.version '9.9'. "), "{refusal}");
    }

    #[test]
    fn it_is_told_of_each_feature_how_it_went() {
        let outcomes = Outcomes::from([
            ("a".to_owned(), Ok(())),
            ("b".to_owned(), Err(Exception::illegal_argument("No."))),
        ]);
        let report = |line| parse(line).unwrap().report(&outcomes);
        let text = report("upgrade --feature a=1 --feature b=2");
        assert_eq!(text, "a was upgraded to 1.\nCould not upgrade b to 2. No.\n");
        let text = report("downgrade --feature a=1 --feature b=2 --dry-run");
        assert_eq!(text, "a can be downgraded to 1.\nCan not downgrade b to 2. No.\n");
        let text = report("disable --feature a --feature b");
        assert_eq!(text, "a was disabled.\nCould not disable b. No.\n");
        let update = parse("downgrade --feature a=1 --feature b=2 --dry-run").unwrap();
        let objects: Vec<_> = update.objects(&outcomes).map(Object::finish).collect();
        let refused = r#"{"feature":"b","level":2,"isDryRun":true,"error":"No.","#.to_owned()
            + r#""exception":"java.lang.IllegalArgumentException"}"#;
        assert_eq!(objects[1], refused);
    }
}
