//! Acceptors and connectors that follow the files of their stores, for servers and clients that
//! have no dynamic configuration.
//!
//! Invariants:
//! - A handshake sees each file as it is, or else its last usable content. Open connections stay.
//! - A store that cannot be used does not hold back the other one.
//! - Files are read outside the runtime's workers, by one thread at a time. All handshakes that
//!   wait share the next reload, so many idle connections do not delay the others.
//! - Contents are compared, not modification times, so a swapped symbolic link is noticed too.

use super::{TlsAcceptor, TlsConnector};
use crate::blocking::run_blocking;
use crate::clock::wall_ms;
use security::Secret;
use security::tls::{ClientAuth, RenewalRules, StoreError, Stores, Timestamp, TlsConfig};
use std::collections::BTreeMap;
use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::Mutex;
use tracing::{info, warn};

/// Only nodes must keep their names, and trust each other.
const RENEWAL_RULES: RenewalRules<'static> =
    RenewalRules { allows_dn_changes: true, allows_san_changes: true, peer_purposes: &[] };

type ReadFile = fn(&Path) -> io::Result<Vec<u8>>;
type Build<T> = Box<dyn Fn(&TlsConfig, &Stores) -> Result<T, StoreError> + Send>;
/// The content of a file, or the reason why it cannot be read.
type Content = Result<Secret<Vec<u8>>, String>;

/// A value that is built again when a store has changed. Clones share it.
#[derive(Clone)]
pub(super) struct Reloading<T> {
    state: Arc<Mutex<State<T>>>,
    /// The number of reloads that have begun. It changes only while `state` is locked.
    reloads: Arc<AtomicU64>,
}

struct State<T> {
    config: TlsConfig,
    read_file: ReadFile,
    build: Build<T>,
    /// Makes each change be parsed and logged once. Without pipes, which can be read only once.
    last_read: BTreeMap<PathBuf, Content>,
    in_use: BTreeMap<PathBuf, Content>,
    stores: Stores,
    value: T,
}

impl TlsAcceptor {
    /// Reads the stores now, and again before each handshake.
    ///
    /// # Errors
    /// When a store cannot be used now.
    pub fn reloading(
        config: &TlsConfig,
        client_auth: ClientAuth,
        read_file: ReadFile,
    ) -> Result<Self, StoreError> {
        let build = move |config: &TlsConfig, stores: &Stores| {
            Self::new(config, stores, client_auth).map(|acceptor| acceptor.0)
        };
        let (first, reloading) = Reloading::load(config, read_file, Box::new(build))?;
        Ok(Self(first, Some(reloading)))
    }

    pub(super) async fn current(&self) -> tokio_rustls::TlsAcceptor {
        match &self.1 {
            Some(reloading) => reloading.current().await,
            None => self.0.clone(),
        }
    }
}

impl TlsConnector {
    /// Reads the stores now, and again before each handshake.
    ///
    /// # Errors
    /// When a store cannot be used now.
    pub fn reloading(config: &TlsConfig, read_file: ReadFile) -> Result<Self, StoreError> {
        let build = |config: &TlsConfig, stores: &Stores| {
            Self::new(config, stores).map(|connector| connector.0)
        };
        let (first, reloading) = Reloading::load(config, read_file, Box::new(build))?;
        Ok(Self(first, Some(reloading)))
    }

    pub(super) async fn current(&self) -> tokio_rustls::TlsConnector {
        match &self.1 {
            Some(reloading) => reloading.current().await,
            None => self.0.clone(),
        }
    }
}

impl<T: Clone + Send + 'static> Reloading<T> {
    /// Also returns the first value.
    fn load(
        config: &TlsConfig,
        read_file: ReadFile,
        build: Build<T>,
    ) -> Result<(T, Self), StoreError> {
        let mut in_use = BTreeMap::new();
        for path in config.key_store.iter().chain(&config.trust_store).filter_map(|it| it.path()) {
            in_use.entry(path.to_owned()).or_insert_with(|| read(read_file, path));
        }
        let stores = parse(config, &in_use)?;
        let first = build(config, &stores)?;
        let mut last_read = in_use.clone();
        last_read.retain(|path, _| path.is_file());
        let (config, value) = (config.clone(), first.clone());
        let state = State { config, read_file, build, last_read, in_use, stores, value };
        Ok((first, Self { state: Arc::new(Mutex::new(state)), reloads: Arc::default() }))
    }

    async fn current(&self) -> T {
        let before = self.reloads.load(Ordering::SeqCst);
        let mut state = Arc::clone(&self.state).lock_owned().await;
        if self.reloads.load(Ordering::SeqCst) != before {
            return state.value.clone();
        }
        self.reloads.fetch_add(1, Ordering::SeqCst);
        run_blocking(move || {
            state.reload();
            state.value.clone()
        })
        .await
    }
}

impl<T> State<T> {
    fn reload(&mut self) {
        for path in Vec::from_iter(self.last_read.keys().cloned()) {
            let content = read(self.read_file, &path);
            if self.last_read.insert(path.clone(), content.clone()).as_ref() == Some(&content) {
                continue;
            }
            match self.replace(&path, content) {
                Ok(()) => info!("reloaded {} for new connections", path.display()),
                Err(error) => warn!("keeping the previous content of {}: {error}", path.display()),
            }
        }
    }

    fn replace(&mut self, path: &Path, content: Content) -> Result<(), Box<dyn Error>> {
        let mut files = self.in_use.clone();
        files.insert(path.to_owned(), content);
        let stores = parse(&self.config, &files)?;
        stores.check_renewal(&self.stores, RENEWAL_RULES, Timestamp(wall_ms() / 1000))?;
        self.value = (self.build)(&self.config, &stores)?;
        (self.in_use, self.stores) = (files, stores);
        Ok(())
    }
}

fn read(read_file: ReadFile, path: &Path) -> Content {
    read_file(path).map(Secret::new).map_err(|error| error.to_string())
}

fn parse(config: &TlsConfig, files: &BTreeMap<PathBuf, Content>) -> Result<Stores, StoreError> {
    Stores::load(config, |path| match &files[path] {
        Ok(content) => Ok(content.reveal().clone()),
        Err(reason) => Err(io::Error::other(reason.clone())),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn waiting_handshakes_share_one_reload() {
        static READS: AtomicU64 = AtomicU64::new(0);
        fn read_file(path: &Path) -> io::Result<Vec<u8>> {
            READS.fetch_add(1, Ordering::SeqCst);
            std::fs::read(path)
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/certificates/ca.crt");
        let config = TlsConfig::read(|key| (key == "ssl.truststore.location").then_some(path));
        let reloading = TlsConnector::reloading(&config.unwrap(), read_file).unwrap().1.unwrap();
        let busy = reloading.state.lock().await;
        tokio::join!(reloading.current(), reloading.current(), async move { drop(busy) });
        assert_eq!(READS.load(Ordering::SeqCst), 2);
        reloading.current().await;
        assert_eq!(READS.load(Ordering::SeqCst), 3);
    }
}
