//! Chooses the target of a command that has Kafka's connection options.
//!
//! These commands use a profile only if `--profile` names it. The command line may then add
//! settings such as timeouts, but no other address or credential.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use client::Properties;
use terminal::arguments::{OptionSpec, Values};

use crate::profiles::{Profile, SERVERS, Service, Store, is_connection_key};
use crate::{ProfileRefusal, Source, Target, cluster};

type Settings = BTreeMap<String, String>;

impl Target {
    /// The target of a tool whose only client settings are in the file of `--command-config`.
    ///
    /// # Errors
    /// As [`Self::of_tool`].
    pub fn of_options(values: &Values) -> Result<Self> {
        Self::of_tool(values, values.last(OptionSpec::COMMAND_CONFIG.long), [])
    }

    /// The target of a tool with a client's file, and with arguments of the form `name=value`.
    ///
    /// # Errors
    /// Fails if the profile or the file cannot be read, or the arguments contradict the profile.
    pub fn of_tool<'a>(
        values: &Values,
        path: Option<&str>,
        pairs: impl IntoIterator<Item = &'a str>,
    ) -> Result<Self> {
        let file = path.map(cluster::file).transpose()?.unwrap_or_default();
        Self::of_settings(values, (path, file), pairs)
    }

    /// Like [`Self::of_tool`], for a tool that has already read the file, which may be a pipe.
    ///
    /// # Errors
    /// As [`Self::of_tool`].
    pub fn of_settings<'a>(
        values: &Values,
        file: (Option<&str>, Settings),
        pairs: impl IntoIterator<Item = &'a str>,
    ) -> Result<Self> {
        let pairs = cluster::settings_of(pairs)?;
        let profile = named_profile(values).map_err(ProfileRefusal)?;
        let has_profile = profile.is_some();
        let combined = Self::combine(values, profile, file, pairs);
        combined.map_err(|error| if has_profile { ProfileRefusal(error).into() } else { error })
    }

    fn combine(
        values: &Values,
        profile: Option<Profile>,
        (path, mut file): (Option<&str>, Settings),
        pairs: Settings,
    ) -> Result<Self> {
        let brokers = values.last(OptionSpec::BOOTSTRAP_SERVER.long);
        let controllers = values.last(OptionSpec::BOOTSTRAP_CONTROLLER.long);
        let mut target = Self {
            properties: Properties::new(),
            servers: controllers.or(brokers).map(str::to_owned),
            names_controllers: controllers.is_some(),
            profile: Profile::default(),
            source: Source::Addresses,
            client_file: path.map(str::to_owned),
            is_confirmed: false,
            service_name: None,
        };
        let Some(mut profile) = profile else {
            file.extend(pairs);
            target.properties = Properties::from_iter(cluster::with_values_of_providers(file)?);
            if values.takes_profile() {
                target.default_to_properties();
            }
            return Ok(target);
        };
        let name = &profile.name;
        ensure!(controllers.is_none(), "the profile {name} has the addresses; pass no others");
        brokers.map(|given| profile.check_servers(given, "--bootstrap-server")).transpose()?;
        profile.add_file(path.unwrap_or_default(), file)?;
        profile.add_file("the command line", pairs)?;
        profile.resolve()?;
        let (servers, properties) =
            (Some(profile.servers().to_owned()), profile.client_properties());
        Ok(Self { properties, servers, profile, source: Source::Profile, ..target })
    }

    /// Uses `bootstrap.servers` of the properties if no option names an address.
    pub fn default_to_properties(&mut self) {
        if self.servers.is_none() {
            self.prefer_properties();
        }
    }

    /// Uses `bootstrap.servers` of the properties even if an option names an address.
    pub fn prefer_properties(&mut self) {
        if let Some(servers) = self.properties.get(SERVERS).filter(|_| self.profile().is_none()) {
            self.servers = Some(servers.to_owned());
        }
    }

    /// Uses these brokers if nothing else names an address.
    pub fn default_to(&mut self, servers: &str) {
        self.servers.get_or_insert_with(|| servers.to_owned());
    }

    /// Checks that settings which the command applies itself do not replace an address or a
    /// credential of the profile. `source` names the settings in the error.
    ///
    /// # Errors
    /// Fails if a setting contradicts the profile.
    pub fn check_settings<'a>(
        &self,
        source: &str,
        settings: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<()> {
        let Some(profile) = self.profile() else { return Ok(()) };
        let is_of_profile = |key: &str| {
            is_connection_key(key)
                && Service::of_key(key).is_none_or(|service| self.endpoint(service).is_some())
        };
        // A key may repeat, for example for each client of a worker, so check every value.
        settings
            .into_iter()
            .map(|(key, value)| (key.trim().to_owned(), value.to_owned()))
            .filter(|(key, _)| is_of_profile(key))
            .try_for_each(|setting| profile.clone().add_file(source, [setting].into()))
    }
}

/// The profile of `--profile`.
pub(crate) fn named_profile(values: &Values) -> Result<Option<Profile>> {
    let mut names = values.all(OptionSpec::PROFILE.long);
    let name = names.next();
    ensure!(names.next().is_none(), "--profile is given twice");
    name.map(|name| Store::read()?.get(name)).transpose()
}

#[cfg(test)]
mod tests {
    use terminal::arguments::jopt;

    use super::*;

    const OPTIONS: &[OptionSpec] = &[
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::BOOTSTRAP_CONTROLLER,
        OptionSpec::COMMAND_CONFIG,
    ];

    fn target(program: &str, line: &str, file: &str, pairs: &str) -> Result<Target> {
        let words = Vec::from_iter(line.split_whitespace().map(str::to_owned));
        let values = jopt::parse_call(program, OPTIONS, &words).map_err(anyhow::Error::msg)?.values;
        let settings = |text: &str| cluster::settings_of(text.split_whitespace()).unwrap();
        let profile = values.last("profile").map(|name| Profile {
            name: name.to_owned(),
            settings: [(SERVERS, "prod:1"), ("sasl.jaas.config", "hush")].into_iter().collect(),
            ..Profile::default()
        });
        let file = (values.last("command-config"), settings(file));
        Target::combine(&values, profile, file, settings(pairs))
    }

    #[test]
    fn a_profile_supplies_the_address_and_the_credentials() {
        let target = target("klamm topics", "--profile prod", "linger.ms=5", "acks=1").unwrap();
        assert_eq!((target.servers(), &*target.options()), ("prod:1", "--profile prod"));
        assert_eq!(target.properties.names(), ["acks", "linger.ms", "sasl.jaas.config"]);
    }

    #[test]
    fn nothing_sends_the_credentials_of_a_profile_elsewhere() {
        for (line, file, pairs) in [
            ("--bootstrap-server other:1", "", ""),
            ("--bootstrap-controller prod:1", "", ""),
            ("--command-config f", "bootstrap.servers=other:1", ""),
            ("", "", "bootstrap.servers=other:1"),
            ("", "", "security.protocol=SASL_PLAINTEXT"),
        ] {
            let refusal = target("klamm topics", &format!("--profile prod {line}"), file, pairs);
            assert!(refusal.unwrap_err().to_string().contains("profile prod"), "{line} {pairs}");
        }
    }

    #[test]
    fn an_override_cannot_replace_the_address_of_a_profile_however_it_is_spaced() {
        let target = target("klamm connect start", "--profile prod", "", "").unwrap();
        assert!(target.check_settings("--override", [("group.id", "a")]).is_ok());
        for key in ["bootstrap.servers", " bootstrap.servers", "bootstrap.servers "] {
            assert!(target.check_settings("--override", [(key, "other:1")]).is_err(), "{key}");
        }
    }

    #[test]
    fn a_later_setting_does_not_hide_an_earlier_one_with_the_same_key() {
        let target = target("klamm connect start", "--profile prod", "", "").unwrap();
        let check = |all: [&str; 2]| target.check_settings("a file", all.map(|it| (SERVERS, it)));
        assert!(check(["prod:1", "prod:1"]).is_ok());
        assert!(check(["other:1", "prod:1"]).is_err());
    }

    #[test]
    fn under_kafkas_name_a_tool_takes_neither_a_profile_nor_the_address_of_a_file() {
        assert!(target("kafka-topics", "--profile prod", "", "").is_err());
        let of =
            |program| target(program, "--command-config f", "bootstrap.servers=a:1", "").unwrap();
        assert_eq!((of("kafka-topics").servers(), of("klamm topics").servers()), ("", "a:1"));
        assert_eq!(of("klamm topics").options(), "--bootstrap-server a:1 --command-config f");
    }
}
