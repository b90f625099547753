//! Checks the key stores, trust stores and OAuth key sets of the listeners.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Arc;

use broker::node::NodeCredentials;
use config::{BrokerConfig, OAuthConfig, SecurityConfig};
use net::clock;
use security::Secret;
use security::sasl::oauth::{KeySet, Location};
use security::tls::OwnCertificateError::ExpiresSoon;
use security::tls::{StoreFiles, StoreSource, Stores, Timestamp, TlsConfig};
use storage::disk::Disk;

use super::report::{Area, Report};

/// The distinguished name of the node's certificate, by listener.
pub(super) type Subjects = BTreeMap<String, String>;

/// Checks the settings of the file, and also the `effective` settings where dynamic values change
/// them, because a starting node uses both.
pub(super) async fn check(
    disk: &Arc<dyn Disk>,
    config: &BrokerConfig,
    effective: Option<&BrokerConfig>,
    report: &mut Report,
) -> Subjects {
    let (area, now) = (&mut report.of("security"), Timestamp(clock::wall_ms() / 1000));
    let of_file = &config.security.listeners;
    let changed = effective.iter().flat_map(|effective| &effective.security.listeners);
    let changed = changed.filter(|(name, listener)| of_file.get(*name) != Some(listener));
    let mut subjects = Subjects::new();
    for (name, listener) in of_file.iter().chain(changed) {
        // Each listener is loaded separately, so that its error does not hide the errors of others.
        let listeners = BTreeMap::from([(name.clone(), listener.clone())]);
        let single = SecurityConfig { listeners, ..config.security.clone() };
        match NodeCredentials::load(disk, &single, now).await {
            // A running node keeps its open connections despite these problems, but a new process
            // could not connect.
            Ok(credentials) if listener.is_outgoing => {
                credentials.problems.iter().for_each(|it| area.refused(it));
            }
            Ok(credentials) => credentials.problems.iter().for_each(|it| area.warning(it)),
            Err(error) => area.refused(error),
        }
        if let Some(stores) = listener.tls.as_ref().and_then(|tls| read_stores(&tls.config)) {
            describe(name, &stores, now, area);
            let subject = stores.keys.first().map(|key| key.certificate.subject.clone());
            subjects.extend(subject.map(|subject| (name.clone(), subject)));
        }
        if let Some(oauth) = &listener.oauth {
            check_key_set(name, oauth, area);
        }
    }
    subjects
}

/// Returns `None` if the stores cannot be used. The caller has already reported that error.
fn read_stores(config: &TlsConfig) -> Option<Stores> {
    let read = |source: &Option<StoreSource>| match source.as_ref().and_then(StoreSource::path) {
        Some(path) => fs::read(path).ok().map(Secret::new),
        None => Some(Secret::default()),
    };
    let (key_store, trust_store) = (read(&config.key_store)?, read(&config.trust_store)?);
    Stores::parse(config, &StoreFiles { key_store, trust_store }).ok()
}

fn describe(listener: &str, stores: &Stores, now: Timestamp, area: &mut Area<'_>) {
    let expiring = stores.problems(&[], now);
    for problem in expiring.iter().filter(|it| matches!(it, ExpiresSoon { .. })) {
        area.warning(format_args!("listener {listener}: {problem}"));
    }
    let first = stores.own_certificates().into_iter().min_by_key(|it| it.not_after);
    if let Some(certificate) = first.filter(|_| expiring.is_empty()) {
        area.ok(format_args!(
            "listener {listener}: the stores are readable; the first certificate to expire is \
             {:?}, on {}",
            certificate.subject, certificate.not_after
        ));
    }
}

fn check_key_set(listener: &str, oauth: &OAuthConfig, area: &mut Area<'_>) {
    let Location::File(path) = &oauth.jwks.location else {
        return area.unchecked(format_args!("listener {listener}: the OAuth keys are not fetched"));
    };
    let about = format!("listener {listener}: OAuth key set {}", path.display());
    match fs::read(path).map(|bytes| KeySet::parse(&bytes)) {
        Ok(Some(keys)) => area.ok(format_args!("{about}: signing keys: {}", keys.key_count())),
        Ok(None) => area.refused(format_args!("{about}: it is malformed")),
        Err(error) => area.refused(format_args!("{about}: {error}")),
    }
}
