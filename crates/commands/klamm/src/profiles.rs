//! `klamm profile add`, `use`, `list`, `show` and `remove`.
//!
//! Invariant: no command prints a secret, and none takes one as an argument.

use std::collections::BTreeSet;
use std::path::absolute;
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use client::cluster::parse_addresses;
use client::{Cluster, ErrorKind};
use inspection::SILENCE;
use process::runtime;
use security::HIDDEN;
use target::cluster;
use target::profiles::{Profile, SERVERS, Service, Store, is_connection_key, with_scheme};
use terminal::arguments::{Control, OptionSpec, Values};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::{Cell, Column, Layout, Output, Table};
use terminal::text_file;

const ADDRESSES: OptionSpec = OptionSpec::BOOTSTRAP_SERVER.not_required().with_short('b');
const FROM: OptionSpec = OptionSpec::optional(
    "from",
    "FILE",
    "Import the addresses and the TLS and SASL settings of a client's properties file.",
);
const TLS: OptionSpec = OptionSpec::flag("tls", "Connect with TLS.");
const CA_FILE: OptionSpec =
    OptionSpec::optional("ca-file", "FILE", "Connect with TLS, and trust these PEM certificates.");
const USER: OptionSpec = OptionSpec::optional("user", "NAME", "Log in with SASL as this user.");
const PASSWORD_FILE: OptionSpec = OptionSpec::optional(
    "password-file",
    "FILE",
    "The file that has the password of --user. The FILE - is standard input.",
);
const MECHANISM: OptionSpec = OptionSpec::optional(
    "mechanism",
    "SCRAM-SHA-512|SCRAM-SHA-256|PLAIN",
    "The SASL mechanism of --user. Default: SCRAM-SHA-512.",
);
const REGISTRY: OptionSpec = OptionSpec::optional(
    Service::Registry.option(),
    "URL",
    "The cluster's schema registry. $KLAMM_SCHEMA_REGISTRY_USER may hold its USER:PASSWORD.",
);
const CONNECT: OptionSpec = OptionSpec::optional(
    Service::Connect.option(),
    "URL",
    "A Connect worker of the cluster. $KLAMM_CONNECT_USER may hold its USER:PASSWORD.",
);
const UPDATE: OptionSpec = OptionSpec::flag(
    "update",
    "Change an existing profile. It keeps its other settings, and learns the cluster id again.",
);
const NONE: OptionSpec =
    OptionSpec::flag("none", "Use no profile, so that the cluster on this machine is the default.");

pub const ADD: Control = Control {
    about: "Stores the addresses and credentials of a cluster under a name, in a file that only \
            you can read: $KLAMM_PROFILES, or else ~/.config/klamm/profiles.json.",
    options: &[
        ADDRESSES,
        FROM,
        TLS,
        CA_FILE,
        USER,
        PASSWORD_FILE,
        MECHANISM,
        REGISTRY,
        CONNECT,
        UPDATE,
        OptionSpec::HELP,
    ],
    operand: "NAME",
};

pub const USE: Control = Control {
    about: "Makes a profile the default of the short commands, such as `topics list` and \
            `consume`. All other commands use a profile only with --profile.",
    options: &[NONE, OptionSpec::HELP],
    operand: "[PROFILE]",
};

pub const LIST: Control =
    Control { about: "Lists the profiles.", options: &[OptionSpec::HELP], operand: "" };

pub const SHOW: Control = Control {
    about: "Prints the settings of a profile, by default the current one, without its secrets.",
    options: &[OptionSpec::HELP],
    operand: "[PROFILE]",
};

pub const REMOVE: Control = Control {
    about: "Removes a profile with its credentials. The cluster does not change.",
    options: &[OptionSpec::HELP],
    operand: "PROFILE",
};

pub fn add(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, Some(name))) = ADD.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    ensure!(
        name.starts_with(|first: char| first.is_ascii_alphanumeric())
            && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter)),
        "the name of a profile has only letters, digits, and . _ - after its first character"
    );
    let starting_point = |store: &Store| match values.has(UPDATE.long) {
        true => store.get(&name),
        false if store.find(&name).is_some() => {
            bail!("the profile {name} exists; --update changes it")
        }
        false => Ok(Profile { name: name.clone(), ..Profile::default() }),
    };
    let mut profile = starting_point(&Store::read()?)?;
    let former = profile.clone();
    configure(&mut profile, &values)?;
    check_moved_secrets(&former, &profile, &values)?;
    profile.cluster_id = cluster_id(&profile)?;
    Store::change(|store| starting_point(store).map(|_| store.insert(&profile)))?;
    out.rows([object(&profile, false)], || {
        format!(
            "Saved the profile {name}. Pass --profile {name}, or make it the default with `klamm \
             profile use {name}`.\n"
        )
    })?;
    Ok(ExitCode::SUCCESS)
}

pub fn make_current(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, name)) = USE.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    ensure!(name.is_some() != values.has(NONE.long), "name a profile, or pass --none");
    Store::change(|store| store.set_current(name.as_deref()))?;
    match name {
        Some(name) => writeln!(out, "The short commands now use the profile {name}.")?,
        None => writeln!(out, "The short commands now use the cluster on this machine.")?,
    }
    Ok(ExitCode::SUCCESS)
}

pub fn list(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    if LIST.read(call, out)?.is_none() {
        return Ok(ExitCode::SUCCESS);
    }
    let store = Store::read()?;
    let rows = store.all().map(|profile| {
        let is_current = store.current() == Some(&profile.name);
        vec![
            Cell::of(profile.name.as_str()),
            Cell::with_text(is_current, if is_current { "*" } else { "" }),
            Cell::of(profile.servers()),
            Cell::of(profile.cluster_id),
        ]
    });
    let columns = vec![
        Column::fitted("name", "NAME").essential(),
        Column::fitted("isCurrent", "CURRENT").essential(),
        Column::fitted("bootstrapServers", "BROKERS"),
        Column::fitted("clusterId", "CLUSTER-ID"),
    ];
    out.table(&Table { layout: Layout::HEADED_AT_ONCE, columns, rows: rows.collect() })?;
    Ok(ExitCode::SUCCESS)
}

pub fn show(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((_, name)) = SHOW.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let store = Store::read()?;
    let name = name.as_deref().or(store.current()).context("no profile is current; name one")?;
    let profile = store.get(name)?;
    out.rows([object(&profile, store.current() == Some(name))], || {
        let id = profile.cluster_id.as_deref().unwrap_or("not known yet");
        let lines = profile.settings.iter().map(|(key, it)| format!("{key}={}\n", shown(key, it)));
        format!("# profile {name}, cluster id {id}\n{}", String::from_iter(lines))
    })?;
    Ok(ExitCode::SUCCESS)
}

pub fn remove(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    if let Some((_, Some(name))) = REMOVE.read_with_operand(call, out)? {
        Store::change(|store| store.remove(&name))?;
        writeln!(out, "Removed the profile {name}.")?;
    }
    Ok(ExitCode::SUCCESS)
}

fn configure(profile: &mut Profile, values: &Values) -> Result<()> {
    let settings = &mut profile.settings;
    if let Some(path) = values.last(FROM.long) {
        let (kept, others): (Vec<_>, Vec<_>) =
            cluster::file(path)?.into_iter().partition(|(key, _)| is_connection_key(key));
        settings.extend(kept);
        if !others.is_empty() {
            let keys = Vec::from_iter(others.into_iter().map(|(key, _)| key)).join(", ");
            terminal::warn(format_args!("a profile only connects, so it leaves out {keys}"));
        }
    }
    settings.extend(values.last(ADDRESSES.long).map(|it| (SERVERS.to_owned(), it.to_owned())));
    if let Some(path) = values.last(CA_FILE.long) {
        settings.retain(|key, _| !key.starts_with("ssl.truststore."));
        settings.set("ssl.truststore.type", "PEM");
        settings.set("ssl.truststore.certificates", text_file::read(path)?);
    }
    let login = login(values)?;
    let protocol = settings.get("security.protocol").unwrap_or_default().to_uppercase();
    let uses_tls = protocol.contains("SSL") || values.has(TLS.long) || values.has(CA_FILE.long);
    match (protocol.contains("SASL") || !login.is_empty(), uses_tls) {
        (true, true) => settings.set("security.protocol", "SASL_SSL"),
        (true, false) => settings.set("security.protocol", "SASL_PLAINTEXT"),
        (false, true) => settings.set("security.protocol", "SSL"),
        (false, false) => {}
    }
    settings.extend(login);
    for service in [Service::Registry, Service::Connect] {
        if let Some(url) = values.last(service.option()) {
            let option = service.option();
            ensure!(
                !url.contains('@'),
                "--{option} takes no credentials; --help names the variable"
            );
            settings.set(service.url_key(), with_scheme(url));
            settings.extend(service.variable("USER").map(|it| (service.user_key().into(), it)));
        }
    }
    // Make the paths absolute, because the profile is used from any working directory.
    for (key, path) in settings.iter_mut() {
        if key.ends_with("store.location") && !path.is_empty() && !path.starts_with("${") {
            *path = absolute(&path)?.display().to_string();
        }
    }
    ensure!(!profile.servers().is_empty(), "name the brokers with --bootstrap-server");
    Ok(())
}

/// A stored secret was meant for the profile's former address. If the address changes, the user
/// must therefore provide the secret again.
fn check_moved_secrets(former: &Profile, profile: &Profile, values: &Values) -> Result<()> {
    let is_kept = |key| {
        let is_same = former.settings.get(key) == profile.settings.get(key);
        is_same && former.settings.get(key).is_some() && !values.has(FROM.long)
    };
    let addresses = |profile: &Profile| {
        BTreeSet::from_iter(profile.servers().split(',').map(|it| it.trim().to_owned()))
    };
    ensure!(
        !is_kept("sasl.jaas.config")
            || values.has(USER.long)
            || !addresses(former).is_disjoint(&addresses(profile)),
        "the stored login is for {}; for other brokers, pass --user or --from again",
        former.servers()
    );
    for service in [Service::Registry, Service::Connect] {
        let [old, new] = [former, profile].map(|it| it.settings.get(service.url_key()));
        ensure!(
            old == new || !is_kept(service.user_key()) || service.variable("USER").is_some(),
            "the stored password is for {}; for another URL, set {} again",
            old.unwrap_or_default(),
            service.variable_name("USER")
        );
    }
    Ok(())
}

/// The SASL settings of `--user`.
fn login(values: &Values) -> Result<Vec<(String, String)>> {
    let (user, path) = match (values.last(USER.long), values.last(PASSWORD_FILE.long)) {
        (Some(user), Some(path)) => (user, path),
        (None, None) if !values.has(MECHANISM.long) => return Ok(Vec::new()),
        _ => bail!("a login needs both --user and --password-file"),
    };
    let mechanism = values.last(MECHANISM.long).unwrap_or("SCRAM-SHA-512").to_uppercase();
    let module = match mechanism.as_str() {
        "SCRAM-SHA-512" | "SCRAM-SHA-256" => "scram.ScramLoginModule",
        "PLAIN" => "plain.PlainLoginModule",
        _ => {
            bail!("--mechanism takes SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN; for others, use --from")
        }
    };
    let password = text_file::read_or_input(path)?;
    let [user, password] = [user, password.trim_end_matches(['\r', '\n'])]
        .map(|text| text.replace('\\', r"\\").replace('"', r#"\""#));
    let jaas = format!(
        "org.apache.kafka.common.security.{module} required username=\"{user}\" \
         password=\"{password}\";"
    );
    Ok(vec![("sasl.mechanism".to_owned(), mechanism), ("sasl.jaas.config".to_owned(), jaas)])
}

/// Queries the cluster's id. A cluster that does not respond may start later, so that case is only
/// a warning. Invalid settings and a refused login are errors.
fn cluster_id(profile: &Profile) -> Result<Option<String>> {
    let mut profile = profile.clone();
    profile.resolve()?;
    parse_addresses(profile.servers())?;
    let properties = profile.client_properties();
    let connecting = async {
        let connecting = Cluster::connect_to(profile.servers(), &properties);
        Ok(tokio::time::timeout(2 * SILENCE, connecting).await)
    };
    let reason = match runtime::run(connecting)? {
        Ok(Ok(cluster)) => return Ok(cluster.metadata().cluster_id().map(str::to_owned)),
        Ok(Err(error)) if is_final(&error) => {
            return Err(error).context(format!("connect to {}", profile.servers()));
        }
        Ok(Err(error)) => error.to_string(),
        Err(_) => format!("{} does not respond", profile.servers()),
    };
    terminal::warn(format_args!(
        "{reason}; the profile learns its cluster id when it is first used"
    ));
    Ok(None)
}

fn is_final(error: &client::Error) -> bool {
    // A host name may resolve only in another network, such as a VPN.
    let is_unresolvable =
        matches!(error.property_error(), Some(client::PropertyError::Unresolvable));
    matches!(error.kind(), ErrorKind::Config | ErrorKind::Authentication | ErrorKind::Tls)
        && !is_unresolvable
}

fn object(profile: &Profile, is_current: bool) -> Object {
    let settings = profile.settings.iter();
    let settings = settings.fold(Object::new(), |all, (key, it)| all.with(key, shown(key, it)));
    Object::new()
        .with("name", profile.name.as_str())
        .with("isCurrent", is_current)
        .with("clusterId", profile.cluster_id.clone())
        .with_json("settings", &settings.finish())
}

/// Shows only the values that are known to be public, because any other key may hold a secret.
pub(super) fn shown<'a>(key: &str, value: &'a str) -> &'a str {
    let public =
        [".servers", ".protocol", ".mechanism", ".type", ".location", ".algorithm", ".url"];
    let is_public = public.iter().any(|ending| key.ends_with(ending));
    if is_public && !value.contains(['@', '?']) { value } else { HIDDEN }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_that_are_known_to_be_public_are_shown() {
        assert_eq!(shown("security.protocol", "SSL"), "SSL");
        for (key, value) in [("new.key", "x"), ("ssl.keystore.key", "x"), ("connect.url", "u:p@h")]
        {
            assert_eq!(shown(key, value), HIDDEN);
        }
    }
}
