//! Manages the *parts* of a test cluster: its schema registry, Connect worker and console.
//!
//! Invariant: a part belongs to the cluster if its file in `parts/` exists. Each later start thus
//! runs the same parts with the same settings, and deleting the cluster's directory removes them.

use std::ffi::OsString;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use context::random::Random;
use daemon::consoles::{CONSOLE, CONSOLE_PORT};
use process::background::{Launch, Started};
use process::control::number;
use process::running::{self, RunningNode};
use process::selection::real;
use process::{CONSOLE_PROCESS_NAME, REGISTRY_PROCESS_NAME, WORKER_PROCESS_NAME, private_files};
use security::Secret;
use target::profiles::Service;
use terminal::arguments::{OptionSpec, Values};

use super::directory::ClusterDirectory;
use super::properties::HOST;
use super::wiring;
use crate::credentials::User;

pub(super) const ALL: OptionSpec = OptionSpec::flag(
    "all",
    "Also start a schema registry, a Connect worker and the web console. In a secured cluster, \
     each of them requires a login. Later starts keep these parts.",
);
pub(super) const REGISTRY: OptionSpec =
    OptionSpec::flag("schema-registry", "Also start a schema registry, and print its address.");
pub(super) const REGISTRY_PORT: OptionSpec = OptionSpec::optional(
    "schema-registry-port",
    "PORT",
    "Like --schema-registry, on this port of 127.0.0.1 instead of 8081.",
);
pub(super) const CONNECT: OptionSpec =
    OptionSpec::flag("connect", "Also start a Connect worker, and print its address.");
pub(super) const CONNECT_PORT: OptionSpec = OptionSpec::optional(
    "connect-port",
    "PORT",
    "Like --connect, on this port of 127.0.0.1 instead of 8083.",
);

const FOLDER: &str = "parts";
/// The file with the login of the REST APIs, as `USER=PASSWORD`.
const PASSWORD_FILE: &str = "parts/passwords";
const PASSWORD_KEY: &str = "klamm.rest.password.file";

/// The variants are listed in the order in which the parts start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    Registry,
    Worker,
    Console,
}

/// A part that the options request.
pub(super) struct PartRequest {
    pub(super) part: Part,
    /// `None` keeps the part's current port.
    port: Option<u16>,
}

impl PartRequest {
    /// Returns the requested parts. Fails if a port is invalid, or this build lacks a part.
    pub(super) fn all_of(values: &Values) -> Result<Vec<Self>> {
        let mut requests = Vec::new();
        for part in Part::ALL {
            let (flag, port_option) = part.options();
            let port = values
                .has(port_option.long)
                .then(|| number(values, port_option.long, 0, 0..=u16::MAX));
            let (port, is_all) = (port.transpose()?, values.has(ALL.long));
            if is_all || port.is_some() || values.has(flag.long) {
                part.check_is_built()?;
                requests.push(Self { part, port });
            }
        }
        Ok(requests)
    }

    /// The stopped parts of a secured cluster that an earlier release has left without a password.
    pub(super) fn of_unprotected(cluster: &ClusterDirectory) -> Result<Vec<Self>> {
        let mut requests = Vec::new();
        for (part, process) in Part::of(cluster)? {
            if part.needs_password(cluster) && process.is_none() && part.login(cluster)?.is_none() {
                requests.push(Self { part, port: None });
            }
        }
        Ok(requests)
    }

    /// Writes the part's file, and returns whether its settings have changed.
    pub(super) fn save(&self, cluster: &ClusterDirectory) -> Result<bool> {
        let (part, file) = (self.part, self.part.file(cluster));
        if !file.exists() {
            let text = format!(
                "# The {} of this test cluster. To remove it, stop the cluster and delete this \
                 file.\n",
                part.name()
            );
            let created = private_files::ensure_folder(&cluster.path.join(FOLDER));
            let written = created.and_then(|()| fs::write(&file, text));
            written.with_context(|| format!("write {}", file.display()))?;
        }
        let port = self.port.or(part.port(cluster)?).unwrap_or(part.default_port());
        let mut settings = vec![("listeners", format!("http://{HOST}:{port}"))];
        if part.needs_password(cluster) {
            let passwords = cluster.path.join(PASSWORD_FILE);
            if !passwords.exists() {
                let password = Random::from_system()?.uuid();
                private_files::create(
                    &passwords,
                    &format!("{}={password}\n", User::admin().name()),
                )?;
            }
            settings.push((PASSWORD_KEY, passwords.display().to_string()));
        }
        wiring::update_file(&file, &settings)
    }
}

impl Part {
    pub(super) const ALL: [Self; 3] = [Self::Registry, Self::Worker, Self::Console];

    /// The parts that a cluster has, each with its process if it is running.
    pub(super) fn of(cluster: &ClusterDirectory) -> Result<Vec<(Self, Option<RunningNode>)>> {
        let parts = Self::ALL.into_iter().filter(|part| part.file(cluster).exists());
        parts.map(|part| Ok((part, part.process(cluster)?))).collect()
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Registry => Service::Registry.name(),
            Self::Worker => Service::Connect.name(),
            Self::Console => "console",
        }
    }

    /// The name of the part's option, file and log.
    pub(super) const fn id(self) -> &'static str {
        self.options().0.long
    }

    pub(super) const fn process_name(self) -> &'static str {
        match self {
            Self::Registry => REGISTRY_PROCESS_NAME,
            Self::Worker => WORKER_PROCESS_NAME,
            Self::Console => CONSOLE_PROCESS_NAME,
        }
    }

    pub(super) const fn service(self) -> Option<Service> {
        match self {
            Self::Registry => Some(Service::Registry),
            Self::Worker => Some(Service::Connect),
            Self::Console => None,
        }
    }

    pub(super) fn file(self, cluster: &ClusterDirectory) -> PathBuf {
        cluster.path.join(FOLDER).join(format!("{}.properties", self.id()))
    }

    /// The URL in the part's file, unless the system chooses the port.
    pub(super) fn configured_url(self, cluster: &ClusterDirectory) -> Result<Option<String>> {
        Ok(self
            .port(cluster)?
            .filter(|port| *port != 0)
            .map(|port| format!("http://{HOST}:{port}")))
    }

    /// The URL at which the part listens, or will listen.
    pub(super) fn url(self, cluster: &ClusterDirectory) -> Result<Option<String>> {
        let process = self.process(cluster)?;
        let published = process.and_then(|it| it.url_in(it.statement.serving.as_ref()?));
        Ok(published.or(self.configured_url(cluster)?))
    }

    /// The `USER:PASSWORD` of the part's REST API, if it has a password.
    pub(super) fn login(self, cluster: &ClusterDirectory) -> Result<Option<Secret>> {
        let Some(path) = self.setting(cluster, PASSWORD_KEY)? else { return Ok(None) };
        let first = target::cluster::file(&path)?.pop_first();
        Ok(first.map(|(user, password)| Secret::new(format!("{user}:{password}"))))
    }

    /// Starts the part, and returns its URL. The console's URL contains the access token.
    pub(super) fn start(self, cluster: &ClusterDirectory, servers: &str) -> Result<String> {
        let mut arguments = Vec::<OsString>::from(["klamm".into(), self.id().into()]);
        match self {
            Self::Console => {
                arguments.push(format!("--port={}", self.port(cluster)?.unwrap_or(0)).into())
            }
            _ => arguments.extend(["start".into(), self.file(cluster).into()]),
        }
        arguments.extend(["--bootstrap-server".into(), servers.into()]);
        if cluster.is_secure() {
            arguments.extend([
                "--command-config".into(),
                User::admin().client_file(&cluster.path).into(),
            ]);
        }
        let mut variables = Vec::from_iter(std::env::vars_os());
        for part in Self::ALL.into_iter().filter(|_| self == Self::Console) {
            let login = part.service().zip(part.login(cluster)?);
            variables.extend(
                login.map(|(it, login)| (it.variable_name("USER").into(), login.reveal().into())),
            );
        }
        let launch = Launch {
            kind: "part",
            program: std::env::current_exe().context("find program")?,
            arguments,
            variables: Some(variables),
            // Paths in a connector's configuration are relative to the user's working directory.
            directory: if self == Self::Worker {
                std::env::current_dir()?
            } else {
                cluster.path.clone()
            },
            log_file: cluster.path.join(format!("{}.out", self.id())),
        };
        let Started { outcome, complaint, .. } = launch.begin()?.finish()?;
        let report = outcome.map_err(|status| {
            let reason = String::from_utf8_lossy(&complaint).trim_end().to_owned();
            let reason = if reason.is_empty() { status.to_string() } else { reason };
            let is_port = reason.contains("listen on") || reason.contains("in use");
            let hint =
                if is_port { format!(" (see --{})", self.options().1.long) } else { String::new() };
            anyhow!("the {} has not started: {reason}{hint}", self.name())
        })?;
        std::io::stderr().write_all(&complaint)?;
        // A part's startup message ends with its URL.
        Ok(report.split_whitespace().next_back().unwrap_or_default().to_owned())
    }

    /// Stops the part, and returns whether it was running.
    pub(super) fn stop(self, cluster: &ClusterDirectory) -> Result<bool> {
        let Some(process) = self.process(cluster)? else { return Ok(false) };
        let stopped = process.ask_to_stop().and_then(|()| process.wait(None));
        stopped.with_context(|| format!("stop the {}", self.name()))
    }

    /// A part acts with the rights of the cluster's admin. The console has its own access token.
    fn needs_password(self, cluster: &ClusterDirectory) -> bool {
        cluster.is_secure() && self.service().is_some()
    }

    fn process(self, cluster: &ClusterDirectory) -> Result<Option<RunningNode>> {
        let is_own = |process: &RunningNode| match self {
            Self::Worker => {
                process.statement.config_file.as_deref().map(real) == Some(self.file(cluster))
            }
            _ => process.working_directory().is_ok_and(|directory| directory == cluster.path),
        };
        Ok(running::find(self.process_name())?.into_iter().find(is_own))
    }

    fn port(self, cluster: &ClusterDirectory) -> Result<Option<u16>> {
        let listener = self.setting(cluster, "listeners")?;
        Ok(listener.and_then(|url| url.trim_end_matches('/').rsplit(':').next()?.parse().ok()))
    }

    fn setting(self, cluster: &ClusterDirectory, key: &str) -> Result<Option<String>> {
        let file = Some(self.file(cluster)).filter(|file| Path::exists(file));
        let settings =
            file.map(|file| target::cluster::file(&file.to_string_lossy())).transpose()?;
        Ok(settings.and_then(|mut settings| settings.remove(key)))
    }

    const fn options(self) -> (OptionSpec, OptionSpec) {
        match self {
            Self::Registry => (REGISTRY, REGISTRY_PORT),
            Self::Worker => (CONNECT, CONNECT_PORT),
            Self::Console => (CONSOLE, CONSOLE_PORT),
        }
    }

    const fn default_port(self) -> u16 {
        match self {
            Self::Registry => 8081,
            Self::Worker => 8083,
            Self::Console => process::console_url::DEFAULT_PORT,
        }
    }

    fn check_is_built(self) -> Result<()> {
        let (what, feature, is_built) = match self {
            Self::Registry => ("a schema registry", "schemas", cfg!(feature = "schemas")),
            Self::Worker => ("a Connect worker", "connect", cfg!(feature = "connect")),
            Self::Console => ("the console", "console", cfg!(feature = "console")),
        };
        if is_built { Ok(()) } else { Err(process::omitted::error(what, feature)) }
    }
}
