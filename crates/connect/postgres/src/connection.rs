//! The settings of a connection, and an open connection.
//!
//! Invariants: a connection attempt ends within its timeout, and TCP keepalives detect a server
//! that has vanished in about a minute.

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use connect_api::Secret;
use protocol::address::split_host_port;
use tokio::task::AbortHandle;
use tokio::time::timeout;
use tokio_postgres::config::{ChannelBinding, TargetSessionAttrs};
use tokio_postgres::{Client, Config};
use tokio_postgres_rustls::MakeRustlsConnect;

use crate::error::{Cause, DatabaseError};
use crate::tls::{BindingMode, SslMode, TlsSettings};

/// The SQLSTATE of a client that `pg_hba.conf` does not admit.
const REJECTED: &str = "28000";

/// The settings of a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectionSettings {
    /// Hosts and ports, which are tried in order.
    pub servers: Vec<(String, u16)>,
    pub database: String,
    pub user: String,
    pub password: Option<Secret>,
    pub tls: TlsSettings,
    pub application_name: String,
    /// Options for the backend, such as `-c search_path=shop`.
    pub options: Option<String>,
    /// The time for each server, including TLS and the login.
    pub connect_timeout: Duration,
    /// Whether read-only servers are skipped.
    pub requires_primary: bool,
}

/// A client whose socket is closed when it is dropped, even while a statement is running.
pub struct Connection {
    client: Client,
    driver: AbortHandle,
}

impl ConnectionSettings {
    /// The idle time before the first TCP keepalive.
    pub const KEEPALIVE_IDLE: Duration = Duration::from_secs(30);
    /// The time between TCP keepalives.
    pub const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
    /// The time for which sent data or keepalives may stay unacknowledged.
    pub const TCP_USER_TIMEOUT: Duration = Duration::from_secs(60);

    /// Settings without a password, with `sslmode=prefer`.
    pub fn new(host: &str, port: u16, database: &str, user: &str) -> Self {
        Self {
            servers: vec![(host.to_owned(), port)],
            database: database.to_owned(),
            user: user.to_owned(),
            password: None,
            tls: TlsSettings::default(),
            application_name: "Klamm Connect".to_owned(),
            options: None,
            connect_timeout: Duration::from_secs(10),
            requires_primary: false,
        }
    }

    /// Connects to the first server that accepts the connection.
    ///
    /// # Errors
    /// The error of the last server.
    pub async fn connect(&self) -> Result<Connection, DatabaseError> {
        let tls = MakeRustlsConnect::new(self.tls.client_config()?);
        let attempt = |host, port, mode| {
            let (config, tls) = (self.driver_config(host, port, mode), tls.clone());
            async move { Ok(config.connect(tls).await?) }
        };
        let (client, driver) = self.connect_with(attempt).await?;
        let driver = net::spawn(async {
            if let Err(error) = driver.await.map_err(DatabaseError::from) {
                tracing::info!("the connection to PostgreSQL has ended: {error}");
            }
        });
        Ok(Connection { client, driver: driver.abort_handle() })
    }

    /// Calls `attempt` for each host and port until it succeeds. With `sslmode=prefer`, a server
    /// that rejects the client is tried again without TLS, as in libpq.
    ///
    /// # Errors
    /// The error of the last server.
    pub async fn connect_with<'a, T, F: Future<Output = Result<T, DatabaseError>>>(
        &'a self,
        attempt: impl Fn(&'a str, u16, SslMode) -> F,
    ) -> Result<T, DatabaseError> {
        let is_rejection = |error: &DatabaseError| error.code.as_deref() == Some(REJECTED);
        let timed_out = |_| Err(DatabaseError::new(Cause::Unavailable, "timed out"));
        let mut failure = DatabaseError::new(Cause::Other, "no PostgreSQL server is configured");
        for (host, port) in &self.servers {
            let limited = |mode| timeout(self.connect_timeout, attempt(host, *port, mode));
            let mut error = match limited(self.tls.mode).await.unwrap_or_else(timed_out) {
                Ok(connection) => return Ok(connection),
                Err(error) => error,
            };
            if self.tls.mode == SslMode::Prefer && is_rejection(&error) {
                match limited(SslMode::Disable).await.unwrap_or_else(timed_out) {
                    Ok(connection) => return Ok(connection),
                    Err(plain) if is_rejection(&plain) => {}
                    Err(plain) => error = plain.context(format_args!("{error}; without TLS")),
                }
            }
            failure = error.context(format_args!("connect to PostgreSQL at {host}:{port}"));
        }
        Err(failure)
    }

    fn driver_config(&self, host: &str, port: u16, mode: SslMode) -> Config {
        let mut config = Config::new();
        config.host(host).port(port).dbname(&self.database).user(&self.user);
        config.application_name(&self.application_name);
        config.keepalives_idle(Self::KEEPALIVE_IDLE).keepalives_interval(Self::KEEPALIVE_INTERVAL);
        config.tcp_user_timeout(Self::TCP_USER_TIMEOUT);
        config.channel_binding(match self.tls.channel_binding {
            BindingMode::Disable => ChannelBinding::Disable,
            BindingMode::Prefer => ChannelBinding::Prefer,
            BindingMode::Require => ChannelBinding::Require,
        });
        config.ssl_mode(match mode {
            SslMode::Disable => tokio_postgres::config::SslMode::Disable,
            SslMode::Prefer => tokio_postgres::config::SslMode::Prefer,
            _ => tokio_postgres::config::SslMode::Require,
        });
        if let Some(password) = &self.password {
            config.password(password.reveal());
        }
        if let Some(options) = &self.options {
            config.options(options);
        }
        if self.requires_primary {
            config.target_session_attrs(TargetSessionAttrs::ReadWrite);
        }
        config
    }
}

/// Parses `HOST`, `HOST:PORT` or `[ADDRESS]:PORT`.
pub fn parse_server(server: &str, default_port: u16) -> Option<(String, u16)> {
    let (host, port, _) = split_host_port(server);
    let port = port.map_or(Ok(default_port), str::parse).ok()?;
    let host = if host.is_empty() { "localhost" } else { host };
    (!host.contains('@')).then(|| (host.to_owned(), port))
}

impl Deref for Connection {
    type Target = Client;

    fn deref(&self) -> &Client {
        &self.client
    }
}

impl DerefMut for Connection {
    fn deref_mut(&mut self) -> &mut Client {
        &mut self.client
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}
