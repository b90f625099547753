//! Decides which cluster a command acts on, and connects to that cluster.
//!
//! Each command turns its options into one [`Target`], and makes all its connections with that
//! value. Klamm's own commands use [`Target::choose`], which has defaults. Kafka's tools, and the
//! commands that start servers, use [`Target::of_tool`], which uses only what the command line
//! names.
//!
//! Invariants:
//! - The addresses and the credentials of a target come from the same source.
//! - Every connection that a profile selects is checked against the profile's cluster id.

#![forbid(unsafe_code)]

mod choice;
pub mod cluster;
mod connecting;
pub mod https;
pub mod local;
pub mod profiles;
pub mod services;
mod tool;

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use client::Properties;
use terminal::Style;
use terminal::words::quote;

use profiles::{Endpoint, Profile, Service};

pub use choice::{BROKERS, CLIENT_FILE, CONNECT, PROFILE, REGISTRY, YES};

/// A cluster with its registry, its Connect worker and their credentials.
#[derive(Debug, Clone)]
pub struct Target {
    /// The settings of the brokers' client. A command may add its own, such as a client id.
    pub properties: Properties,
    /// None if nothing names an address.
    servers: Option<String>,
    names_controllers: bool,
    /// The cluster id and the services. The profile has no name if the source is not a profile.
    profile: Profile,
    source: Source,
    client_file: Option<String>,
    is_confirmed: bool,
    /// The description of the registry or the worker, if the command uses nothing else and has no
    /// profile.
    service_name: Option<String>,
}

/// A failure to use a profile. It must fail even a tool that exits with 0 after other failures.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct ProfileRefusal(anyhow::Error);

/// The origin of the addresses and the credentials.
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
    /// Prints the cluster's name before a change that can be undone. The name goes to standard
    /// error, so that the output of the command stays the same in every cluster.
    pub fn announce(&self) {
        terminal::complain(&format!("Changing {}.", self.name()), "", Style::Warning);
    }

    /// Prints the cluster's name before a change that cannot be undone. If the profile is only a
    /// default, also prompts the user for confirmation.
    ///
    /// # Errors
    /// Fails if the user declines, or if the session is not interactive and `--yes` is missing.
    pub fn confirm(&self, change: &str) -> Result<()> {
        let (name, profile) = (self.name(), &self.profile.name);
        let must_prompt = self.source == Source::DefaultProfile && !self.is_confirmed;
        ensure!(
            !must_prompt || terminal::is_interactive(),
            "this would {change} in {name}; pass --profile {profile} or --yes to confirm"
        );
        terminal::complain(&format!("About to {change} in {name}."), &name, Style::Warning);
        if must_prompt { terminal::ask_to_continue() } else { Ok(()) }
    }

    /// Like [`Self::confirm`], but prompts in any cluster. It is for a loss that the user may not
    /// expect from the command.
    ///
    /// # Errors
    /// As [`Self::confirm`].
    pub fn insist(&self, change: &str) -> Result<()> {
        let name = self.name();
        ensure!(
            self.is_confirmed || terminal::is_interactive(),
            "in {name}, this would {change}; pass --yes to confirm"
        );
        terminal::complain(&format!("About to {change}, in {name}."), &name, Style::Warning);
        if self.is_confirmed { Ok(()) } else { terminal::ask_to_continue() }
    }

    /// Describes the cluster for a message.
    pub fn name(&self) -> String {
        let Self { profile, .. } = self;
        match self.source {
            Source::Addresses => self
                .service_name
                .clone()
                .unwrap_or_else(|| format!("the cluster at {}", self.servers())),
            _ => format!("the cluster {} ({})", profile.name, profile.servers()),
        }
    }

    /// The comma-separated addresses of the first nodes to connect to.
    pub fn servers(&self) -> &str {
        self.servers.as_deref().unwrap_or_default()
    }

    /// Whether the addresses are those of controllers, from `--bootstrap-controller`.
    pub const fn names_controllers(&self) -> bool {
        self.names_controllers
    }

    /// The cluster's registry or worker, if one is known.
    pub fn endpoint(&self, service: Service) -> Option<Endpoint> {
        self.profile.endpoint(service)
    }

    /// The settings of a serializer, or none if the cluster has no known registry.
    pub fn registry_settings(&self) -> Option<BTreeMap<String, String>> {
        self.endpoint(Service::Registry).map(|_| self.profile.registry_settings())
    }

    /// The options that connect a suggested command to the same cluster.
    pub fn options(&self) -> String {
        if let Some(profile) = self.profile() {
            return format!("--profile {}", quote(&profile.name));
        }
        let role = if self.names_controllers { "controller" } else { "server" };
        let file =
            self.client_file.as_deref().map(|file| format!(" --command-config {}", quote(file)));
        format!("--bootstrap-{role} {}{}", quote(self.servers()), file.unwrap_or_default())
    }

    fn profile(&self) -> Option<&Profile> {
        (self.source != Source::Addresses).then_some(&self.profile)
    }
}
