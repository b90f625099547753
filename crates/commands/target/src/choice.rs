//! Chooses the target of a short command, such as `klamm topics list`.
//!
//! The first of these sources decides: `--profile`; an address in `--bootstrap-server` or
//! `--command-config`; the variable `KLAMM_PROFILE`; the current profile; this machine.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use security::ConfigMap;
use terminal::arguments::{OptionSpec, Values};

use crate::profiles::{Profile, SERVERS, Service, Store, with_scheme};
use crate::tool::named_profile;
use crate::{Source, Target, cluster, local};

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
    "Do not ask first if $KLAMM_PROFILE or the current profile selects the cluster.",
);

impl Target {
    /// The cluster that the options and the defaults select.
    ///
    /// # Errors
    /// Fails if a profile or a file cannot be read, or two sources disagree.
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
                    // A profile ignores the variable, which may be left over from work on another
                    // cluster.
                    let variable = service.variable("URL").filter(|_| source == Source::Addresses);
                    add_service(&mut profile, service, given.or(variable).or(local_url));
                }
            }
        }
        Ok(Self {
            servers: Some(profile.servers().to_owned()),
            properties: profile.client_properties(),
            profile,
            source,
            client_file: path.map(str::to_owned),
            names_controllers: false,
            is_confirmed: values.has(YES.long),
        })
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
