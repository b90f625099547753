//! The settings from the command line.

use client::{Address, Properties};
use net::tls::TlsAcceptor;
use security::Secret;
use terminal::words::quote;

use crate::connectors::ConnectCluster;

/// The configuration of a console. No request changes it.
pub struct Settings {
    pub listen: Address,
    pub tls: Option<TlsAcceptor>,
    /// The URL that browsers use, if it is not that of the listener.
    pub public_url: Option<String>,
    /// The access token, which a browser exchanges for a session.
    pub token: Secret,
    pub bootstrap_servers: String,
    pub client_properties: Properties,
    /// The file of the client properties, for the commands that pages show.
    pub command_config: Option<String>,
    /// Whether everyone uses the SASL login of the client properties instead of signing in.
    pub shares_login: bool,
    pub connect: Option<ConnectCluster>,
    pub schema_registry: Option<schema::Registry>,
    pub allows_changes: bool,
    pub allows_records: bool,
}

impl Settings {
    /// The command line that runs a tool on this cluster, quoted for a shell.
    pub(crate) fn command(&self, tool: &str, arguments: &[&str]) -> String {
        let start = format!("klamm {tool} {}", self.connection_options());
        arguments.iter().fold(start, |line, argument| line + " " + &quote(argument))
    }

    /// The options that connect a tool to this cluster.
    pub(crate) fn connection_options(&self) -> String {
        let file =
            self.command_config.as_ref().map(|it| format!(" --command-config {}", quote(it)));
        format!("--bootstrap-server {}{}", quote(&self.bootstrap_servers), file.unwrap_or_default())
    }
}
