//! TLS handshakes with the current stores, for the client ports or for the ports between servers.
//!
//! Invariants:
//! - Handshakes run on the background runtime, so their signatures delay no request.
//! - Host names come from the caller, never from a reverse lookup (CVE-2026-24281).
//! - With reloading, a handshake sees the files as they are, or else the last usable ones.

use std::io::{self, ErrorKind};
use std::sync::Arc;

use net::SpawnInSet;
use net::timers::Timers;
use net::tls::{Reloading, TlsContext, TlsError, Watch};
use net::transport::Connection;
use security::tls::{Certificate, Purpose, Timestamp};
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tracing::{info, warn};

use crate::config::{ConfigError, TlsFiles, TlsSettings, with_zookeeper_keys};
use crate::sockets::invalid;

/// The first byte of a TLS handshake. No packet is so large that its length begins with it.
pub(crate) const FIRST_BYTE: u8 = 0x16;

#[derive(Debug)]
pub(crate) struct Tls {
    settings: TlsSettings,
    runtime: Handle,
    timers: Timers,
    context: Reloading<TlsContext>,
}

impl Tls {
    pub(crate) fn load(settings: &TlsSettings, runtime: &Handle) -> Result<Arc<Self>, ConfigError> {
        let files = settings.read_files()?;
        let first = load_context(settings, &files)?;
        let watches = Vec::from_iter(settings.reloads.then(|| watch(settings, files)));
        let context = Reloading::new(first, watches);
        let (settings, runtime) = (settings.clone(), runtime.clone());
        Ok(Arc::new(Self { settings, runtime, timers: Timers::start(), context }))
    }

    /// Also returns the subject of the peer's certificate, if it has sent one. With
    /// `clientHostnameVerification`, that certificate must be valid for one of `hosts`.
    pub(crate) async fn accept(
        self: &Arc<Self>,
        connection: Connection,
        hosts: Vec<String>,
    ) -> io::Result<(Connection, Option<String>)> {
        let tls = Arc::clone(self);
        let handshake = async move {
            let context = tls.context.current().await;
            let accepted = context.acceptor.accept_with_chain(connection, &tls.timers).await;
            let (connection, chain) = accepted.map_err(|error| failure(&tls.settings, &error))?;
            let Some((own, issuers)) = chain.split_first() else {
                return Ok((connection, None));
            };
            let subject = Certificate::parse(own).map(|certificate| certificate.subject);
            let trust = &context.stores.trust;
            let names_host = |host: &String| {
                host.as_str().try_into().is_ok_and(|host| {
                    trust.verify(own, issuers, Purpose::Client, Some(&host), now()).is_ok()
                })
            };
            if tls.settings.verifies_client_host && !hosts.iter().any(names_host) {
                let reason = format!(
                    "the certificate {:?} is not valid for {}; see {}clientHostnameVerification",
                    subject.unwrap_or_default(),
                    hosts.join(" or "),
                    tls.settings.prefix
                );
                return Err(invalid(reason));
            }
            Ok((connection, subject))
        };
        self.run(handshake).await?
    }

    pub(crate) async fn connect(
        &self,
        connection: Connection,
        host: &str,
    ) -> io::Result<Connection> {
        let (context, host) = (self.context.clone(), host.to_owned());
        self.run(async move { context.current().await.connector.connect(connection, &host).await })
            .await?
            .map_err(|error| failure(&self.settings, &error))
    }

    /// Dropping the future aborts the handshake.
    async fn run<T: Send + 'static>(
        &self,
        handshake: impl Future<Output = T> + Send + 'static,
    ) -> io::Result<T> {
        let mut task = JoinSet::new();
        task.spawn_boxed_on(handshake, &self.runtime);
        Ok(task.join_next().await.expect("a task was spawned")?)
    }
}

/// A store may change together with its password file, so one watch covers all files.
fn watch(settings: &TlsSettings, files: TlsFiles) -> Watch<TlsContext> {
    let (source, settings) = (settings.clone(), settings.clone());
    let read = move || source.read_files().map_err(|error| error.to_string());
    Watch::new(Ok(files), read, move |_, files| {
        let load = |files| load_context(&settings, files).map_err(|error| error.to_string());
        let loaded = files.as_ref().map_err(String::clone).and_then(load);
        match &loaded {
            Ok(_) => info!("reloaded the stores of {}*", settings.prefix),
            Err(reason) => warn!("{reason}; keeping the previous stores"),
        }
        loaded.ok()
    })
}

fn load_context(settings: &TlsSettings, files: &TlsFiles) -> Result<TlsContext, ConfigError> {
    files.load(|config, stores| {
        for problem in stores.problems(&[], now()) {
            warn!("{}keyStore.location: {problem}", settings.prefix);
        }
        TlsContext::new(config, stores, settings.client_auth)
    })
}

fn failure(settings: &TlsSettings, error: &TlsError) -> io::Error {
    let is_lost = error.is_network_error();
    let kind = if is_lost { ErrorKind::ConnectionAborted } else { ErrorKind::InvalidData };
    io::Error::new(kind, format!("TLS handshake: {}", with_zookeeper_keys(settings.prefix, error)))
}

/// The clock by which rustls verifies certificates, also in simulation.
fn now() -> Timestamp {
    Timestamp(net::clock::wall_ms() / 1000)
}
