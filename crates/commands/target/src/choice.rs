//! Chooses the target of Klamm's own commands, such as `klamm topics list`.
//!
//! The first of these sources decides: `--profile`; an address in `--bootstrap-server` or
//! `--command-config`; the variable `KLAMM_PROFILE`; the current profile; this machine.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use security::ConfigMap;
use terminal::arguments::{OptionSpec, Values};

use crate::local::{self, LocalBroker};
use crate::profiles::{Endpoint, Profile, SERVERS, Service, Store, with_scheme};
use crate::services::{self, Given};
use crate::tool::named_profile;
use crate::{Source, Target, cluster};

pub const PROFILE: OptionSpec = OptionSpec {
    help: "The cluster to use. Default: $KLAMM_PROFILE, or else the current profile, or else the \
           cluster on this machine.",
    ..OptionSpec::PROFILE
};
pub const BROKERS: OptionSpec = OptionSpec::optional(
    "bootstrap-server",
    "HOST:PORT,...",
    "The brokers to connect to, instead of a profile.",
)
.with_short('b');
pub const CLIENT_FILE: OptionSpec =
    OptionSpec::optional("command-config", "FILE", "A client's properties file.");
pub const REGISTRY: OptionSpec = OptionSpec::optional(
    Service::Registry.option(),
    "URL",
    "The schema registry. Default: that of the profile, or of the cluster on this machine.",
);
pub const CONNECT: OptionSpec = OptionSpec::optional(
    Service::Connect.option(),
    "URL",
    "A Connect worker. Default: that of the profile, or of the cluster on this machine.",
);
pub const YES: OptionSpec = OptionSpec::flag(
    "yes",
    "Do not ask first, for example because a default profile selects the cluster.",
);

impl Target {
    /// The cluster that the options and the defaults select, with its registry and its worker.
    ///
    /// # Errors
    /// Fails if a profile or a file cannot be read, or two sources disagree.
    pub fn choose(values: &Values) -> Result<Self> {
        let mut target = Self::choose_brokers(values)?;
        let local =
            target.local_broker().map_or([None, None], |it| [it.registry_url, it.worker_url]);
        let (profile, source) = (&mut target.profile, target.source);
        for (service, local_url) in [Service::Registry, Service::Connect].into_iter().zip(local) {
            let given = values.last(service.option()).map(with_scheme);
            if let Some(url) = given.as_deref().filter(|_| source != Source::Addresses) {
                profile.check_url(service, url, &format!("--{}", service.option()))?;
            }
            match (profile.endpoint(service), given) {
                (Some(own), Some(given)) => ensure!(
                    own.url == given,
                    "--{} and --command-config name different URLs; use only one",
                    service.option()
                ),
                (Some(_), None) => {}
                (None, given) => {
                    // A profile ignores the variable, which may be left over from work on another
                    // cluster.
                    let variable = service.variable("URL").filter(|_| source == Source::Addresses);
                    let url = match given {
                        Some(given) => Some(given),
                        None => variable_or_local(service, variable, local_url)?,
                    };
                    add_service(profile, service, url);
                }
            }
        }
        Ok(target)
    }

    /// Like [`Self::choose`], but the target has a registry and a worker only if a profile or a
    /// client's file names them.
    ///
    /// # Errors
    /// As [`Self::choose`].
    pub fn choose_brokers(values: &Values) -> Result<Self> {
        let path = values.last(CLIENT_FILE.long);
        let file = path.map(|path| Ok::<_, anyhow::Error>((path, cluster::file(path)?)));
        let (profile, source) = select(values, file.transpose()?)?;
        Ok(Self {
            client_file: path.map(str::to_owned),
            ..Self::of_source(values, profile, source)?
        })
    }

    /// Like [`Self::choose`], for a command that uses only a registry or a worker. A URL takes the
    /// place of the brokers' address. `default_url` applies if nothing names a cluster.
    ///
    /// # Errors
    /// Also fails if the cluster has no such service.
    pub fn choose_service(
        values: &Values,
        service: Service,
        given: &Given<'_>,
        default_url: &str,
    ) -> Result<(Self, Endpoint)> {
        let (has_profile, variable) = (values.has(PROFILE.long), service.variable("URL"));
        let names_cluster = has_profile || values.has(BROKERS.long);
        let has_url =
            given.url.is_some() || variable.is_some() && Store::read()?.default_name().is_none();
        let (profile, source) = match has_url && !names_cluster {
            true => (Profile::default(), Source::Addresses),
            false => select(values, None)?,
        };
        if let (Source::DefaultProfile, Some(url)) = (source, &variable) {
            profile.check_url(service, url, &service.variable_name("URL"))?;
        }
        let mut target = Self::of_source(values, profile, source)?;
        // The user's own credentials replace those of the profile of a local test cluster.
        let is_generated = source == Source::Profile && !has_profile;
        let has_credentials = given.user.is_some() || !given.tls.is_empty();
        let named = match target.endpoint(service).filter(|_| is_generated && has_credentials) {
            Some(own) => Some(services::at(service, &own.url, given)),
            None => services::named(&target, service, given)?,
        };
        let endpoint = match named {
            Some(named) => Some(named),
            None => {
                let variable = variable.filter(|_| source == Source::Addresses);
                let local = target.local_broker().and_then(|broker| broker.url_of(service));
                // Without an address or a profile, the variable itself selects the service.
                let local = local.filter(|_| names_cluster || variable.is_none());
                let is_guess = !names_cluster && source != Source::DefaultProfile;
                let url = variable_or_local(service, variable, local)?;
                let url = url.or(is_guess.then(|| default_url.to_owned()));
                url.map(|url| services::at(service, &url, given))
            }
        };
        let endpoint = endpoint.with_context(|| target.lacking(service))?;
        target.service_name = Some(format!("the {} at {}", service.name(), shown(&endpoint.url)));
        Ok((target, endpoint))
    }

    fn of_source(values: &Values, mut profile: Profile, source: Source) -> Result<Self> {
        profile.resolve()?;
        Ok(Self {
            servers: Some(profile.servers().to_owned()),
            properties: profile.client_properties(),
            profile,
            source,
            client_file: None,
            names_controllers: false,
            is_confirmed: values.has(YES.long),
            service_name: None,
        })
    }

    /// Returns a broker of this cluster that the user runs on this machine.
    pub fn local_broker(&self) -> Option<LocalBroker> {
        let recorded = self.profile.cluster_id.as_ref();
        local::broker(self.servers())
            .filter(|broker| recorded.is_none_or(|id| *id == broker.serving.cluster_id))
    }

    fn lacking(&self, service: Service) -> String {
        let (kind, option) = (service.name(), service.option());
        match self.profile() {
            Some(Profile { name, .. }) => format!(
                "the profile {name} has no {kind}; add it with `klamm profile add {name} --update \
                 --{option} URL`"
            ),
            None => format!("{} has no {kind} on this machine; pass --url", self.name()),
        }
    }
}

/// Chooses between the URL of a service's variable and the URL of the cluster's own local service.
/// One host has several names, so only different ports show that the two are different services.
fn variable_or_local(
    service: Service,
    variable: Option<String>,
    local: Option<String>,
) -> Result<Option<String>> {
    if let (Some(variable), Some(local)) = (&variable, &local) {
        let port = |url| shown(url).split('/').next()?.rsplit_once(':').map(|(_, port)| port);
        ensure!(
            port(variable) == port(local),
            "{} names {}, but the {} of this cluster is at {}; unset the variable, or name the \
             URL with an option",
            service.variable_name("URL"),
            shown(variable),
            service.name(),
            shown(local)
        );
    }
    Ok(variable.or(local))
}

/// Returns a URL without its scheme and its credentials.
fn shown(url: &str) -> &str {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    rest.rsplit('@').next().unwrap_or(rest)
}

fn select(
    values: &Values,
    file: Option<(&str, BTreeMap<String, String>)>,
) -> Result<(Profile, Source)> {
    let servers = values.last(BROKERS.long);
    let with_file = |mut profile: Profile, source| {
        servers.map(|it| profile.check_servers(it, "--bootstrap-server")).transpose()?;
        file.clone().map(|(path, settings)| profile.add_file(path, settings)).transpose()?;
        Ok((profile, source))
    };
    if let Some(profile) = named_profile(values)? {
        return with_file(profile, Source::Profile);
    }
    let settings = ConfigMap::from_iter(file.iter().flat_map(|(_, settings)| settings));
    let mut own = Profile { settings, ..Profile::default() };
    if let (Some(servers), Some((path, _))) = (servers, &file) {
        let in_file = own.servers();
        ensure!(
            in_file.is_empty() || own.check_servers(servers, path).is_ok(),
            "--bootstrap-server names {servers}, but {path} has {in_file}; use only one"
        );
    }
    own.settings.extend(servers.map(|servers| (SERVERS.to_owned(), servers.to_owned())));
    if !own.servers().is_empty() {
        return Ok((own, Source::Addresses));
    }
    let store = Store::read()?;
    if let Some(name) = store.default_name() {
        return with_file(store.get(&name)?, Source::DefaultProfile);
    }
    let servers = local::servers()?.unwrap_or_else(|| local::DEFAULT_SERVERS.to_owned());
    // A secured test cluster needs credentials, and its start has generated a profile with them.
    let id = local::cluster_id(&servers).filter(|_| file.is_none());
    let is_generated = |it: &Profile| it.origin.is_some() && id.is_some() && it.cluster_id == id;
    if let Some(profile) = store.all().find(is_generated) {
        return Ok((profile, Source::Profile));
    }
    own.settings.set(SERVERS, servers);
    Ok((own, Source::Addresses))
}

/// Adds a service that the target's source does not name. The service gets the credentials of its
/// environment variable, never those of the source.
fn add_service(profile: &mut Profile, service: Service, url: Option<String>) {
    let Some(url) = url else { return };
    profile.settings.retain(|key, _| Service::of_key(key) != Some(service));
    profile.settings.set(service.url_key(), with_scheme(&url));
    profile.settings.extend(service.variable("USER").map(|user| (service.user_key().into(), user)));
}
