//! The cluster that a short command uses.
//!
//! The first of these sources decides: `--profile`; an address in `--bootstrap-server` or
//! `--command-config`; the variable `KLAMM_PROFILE`; the current profile; this machine.
//!
//! Invariant: the addresses and the credentials come from the same source.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use client::{Admin, Cluster};
use security::ConfigMap;
use terminal::Style;
use terminal::arguments::{OptionSpec, Values};
use tokio::time::Instant;

use crate::profiles::{self, Endpoint, Profile, SERVERS, Service, Store, with_scheme};
use crate::{cluster, local};

pub const PROFILE: OptionSpec = OptionSpec {
    help: "The cluster to use. Default: $KLAMM_PROFILE, or else the current profile, or else the \
           cluster on this machine.",
    ..profiles::PROFILE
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
    "Do not ask first if $KLAMM_PROFILE or the current profile selects the cluster.",
);

/// Kafka's tools wait a minute for a first response, which is too long for a person.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// A cluster with its services.
#[derive(Debug)]
pub struct Target {
    profile: Profile,
    source: Source,
    is_confirmed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    /// A profile that the command line names, or that was generated for the cluster on this
    /// machine.
    Profile,
    /// The profile of the environment, or the current profile. The user may have forgotten it.
    DefaultProfile,
    Addresses,
}

impl Target {
    /// The cluster that the options and the defaults select.
    ///
    /// # Errors
    /// When a profile or a file cannot be read, or two sources disagree.
    pub fn choose(values: &Values) -> Result<Self> {
        let path = values.last(CLIENT_FILE.long);
        let file = path.map(|path| Ok::<_, anyhow::Error>((path, cluster::file(path)?)));
        let (mut profile, source) = select(values, file.transpose()?)?;
        profile.resolve()?;
        let local = local::broker(profile.servers()).filter(|broker| {
            profile.cluster_id.as_ref().is_none_or(|recorded| *recorded == broker.cluster_id)
        });
        let local = local.map_or([None, None], |it| [it.registry_url, it.worker_url]);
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
                    // The variable may be left over from work on another cluster than the
                    // profile's.
                    let variable = service.variable("URL").filter(|_| source == Source::Addresses);
                    add_service(&mut profile, service, given.or(variable).or(local_url));
                }
            }
        }
        Ok(Self { profile, source, is_confirmed: values.has(YES.long) })
    }

    /// Connects to the brokers.
    ///
    /// # Errors
    /// When no broker responds in time, or the cluster is not that of the profile.
    pub async fn connect(&self) -> Result<Cluster> {
        self.connect_as(None).await
    }

    /// As [`Self::connect`], with another client id than that of the settings.
    pub async fn connect_as(&self, client_id: Option<&str>) -> Result<Cluster> {
        let (servers, mut properties) = (self.profile.servers(), self.properties());
        properties.extend(client_id.map(|name| ("client.id", name)));
        let deadline = Some(Instant::now() + CONNECT_TIMEOUT);
        let cluster = match cluster::connect_until(servers, &properties, deadline).await {
            Err(error) if cluster::is_retriable(&error) => {
                bail!("{} does not respond", self.name())
            }
            connected => connected.with_context(|| format!("connect to {}", self.name()))?,
        };
        if self.source != Source::Addresses {
            self.profile.check_cluster(&cluster)?;
        }
        Ok(cluster)
    }

    /// An admin client of the cluster.
    ///
    /// # Errors
    /// As [`Self::connect`].
    pub async fn admin(&self) -> Result<Admin> {
        Ok(Admin::new(&self.connect().await?)?)
    }

    /// Names the cluster before a change that deletes or rewinds. If the user has not named the
    /// profile, this asks first.
    ///
    /// # Errors
    /// When the answer is not yes, or nobody can be asked and `--yes` is missing.
    pub fn confirm(&self, change: &str) -> Result<()> {
        let (name, profile) = (self.name(), &self.profile.name);
        let must_ask = self.source == Source::DefaultProfile && !self.is_confirmed;
        ensure!(
            !must_ask || terminal::is_interactive(),
            "this would {change} in {name}; pass --profile {profile} or --yes to confirm"
        );
        terminal::complain(&format!("About to {change} in {name}."), &name, Style::Warning);
        if must_ask { terminal::ask_to_continue() } else { Ok(()) }
    }

    /// The cluster in a message.
    pub fn name(&self) -> String {
        let Self { profile, .. } = self;
        match self.source {
            Source::Addresses => format!("the cluster at {}", profile.servers()),
            _ => format!("the cluster {} ({})", profile.name, profile.servers()),
        }
    }

    pub fn servers(&self) -> &str {
        self.profile.servers()
    }

    pub fn properties(&self) -> client::Properties {
        self.profile.client_properties()
    }

    pub fn endpoint(&self, service: Service) -> Option<Endpoint> {
        self.profile.endpoint(service)
    }

    /// The settings of a serializer, or none if the cluster has no known registry.
    pub fn registry_settings(&self) -> Option<BTreeMap<String, String>> {
        self.endpoint(Service::Registry).map(|_| self.profile.registry_settings())
    }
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
    if let Some(name) = values.last(PROFILE.long) {
        return with_file(Store::read()?.get(name)?, Source::Profile);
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

/// Adds a service that the source lacks. It gets the credentials of its variable, not the source's.
fn add_service(profile: &mut Profile, service: Service, url: Option<String>) {
    let Some(url) = url else { return };
    profile.settings.retain(|key, _| Service::of_key(key) != Some(service));
    profile.settings.set(service.url_key(), with_scheme(&url));
    profile.settings.extend(service.variable("USER").map(|user| (service.user_key().into(), user)));
}
