//! Registers a starting broker with the controller, reporting the broker's listeners, features, log
//! directories and previous epoch (KIP-631, KIP-858, KIP-966).

use super::{LifecycleError, LifecycleParts, LifecycleSettings, backoff, milliseconds_since};
use crate::ControllerChannel;
use context::metadata_log::CommittedMetadata;
use metadata::features::{INTER_BROKER_LISTENER, broker_ranges};
use net::transport::Address;
use protocol::generated::broker_registration_request::{Feature, Listener};
use protocol::generated::metadata::register_broker_record::BrokerEndpoint;
use protocol::generated::{BrokerRegistrationRequest, BrokerRegistrationResponse};
use protocol::{ApiKey, ErrorCode};
use quorum::FetchFailure;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

/// The data and channels that are needed to register this broker process.
pub(super) struct Registration<'a> {
    pub(super) settings: &'a LifecycleSettings,
    pub(super) controller: &'a ControllerChannel,
    pub(super) committed: &'a CommittedMetadata,
    pub(super) fetch_failure: &'a watch::Receiver<Option<FetchFailure>>,
}

impl<'a> Registration<'a> {
    pub(super) const fn of(parts: &'a LifecycleParts) -> Self {
        let LifecycleParts { settings, controller, committed, fetch_failure, .. } = parts;
        Self { settings, controller, committed, fetch_failure }
    }

    /// Registers the broker and returns its broker epoch. Failures are retried until the
    /// registration timeout, because there may be no active controller yet, or the session of the
    /// broker's previous process may still be active.
    ///
    /// # Errors
    /// Fails if the registration timeout expires.
    pub(super) async fn register(&self) -> Result<i64, LifecycleError> {
        let start = Instant::now();
        let max_wait = Duration::from_millis(self.settings.registration_timeout_ms);
        let longest_pause = Duration::from_millis(self.settings.heartbeat_interval_ms);
        let mut last = ErrorCode::REQUEST_TIMED_OUT;
        let registered = timeout(max_wait, async {
            for failure_count in 1.. {
                match self.try_once().await {
                    Ok(broker_epoch) => return Some(broker_epoch),
                    Err(error) => {
                        if error == ErrorCode::DUPLICATE_BROKER_REGISTRATION && error != last {
                            self.warn_of_other();
                        }
                        last = error;
                    }
                }
                sleep(backoff(failure_count, longest_pause)).await;
            }
            None
        });
        let registered = registered.await.ok().flatten();
        registered.ok_or_else(|| {
            let waited_ms = milliseconds_since(start);
            match last {
                ErrorCode::DUPLICATE_BROKER_REGISTRATION => {
                    LifecycleError::Duplicate { waited_ms, other: self.other_with_this_id() }
                }
                last => match self.fetch_failure.borrow().clone() {
                    // NOT_CONTROLLER also stands for a missing response, so report the more
                    // informative fetch failure instead.
                    Some(fetch_failure) if last == ErrorCode::NOT_CONTROLLER => {
                        LifecycleError::NoController { waited_ms, fetch_failure }
                    }
                    _ => LifecycleError::NotRegistered { waited_ms, last },
                },
            }
        })
    }

    fn warn_of_other(&self) {
        warn!(
            "wait for the session of {} to expire: it is another node with this node.id, or this \
             node before an unclean shutdown",
            self.other_with_this_id()
        );
    }

    /// Describes, for a message, the other broker that is registered with this broker's id. The
    /// description includes that broker's address if it is known.
    fn other_with_this_id(&self) -> String {
        let id = self.settings.broker_id;
        let committed = self.committed.latest();
        let other = committed.as_ref().and_then(|committed| committed.image().cluster().broker(id));
        match other.and_then(|other| other.endpoints.first()) {
            Some(BrokerEndpoint { host, port, .. }) => {
                format!("broker {id} at {}", Address::new(host.as_str(), *port))
            }
            None => format!("broker {id}"),
        }
    }

    /// Sends one registration request without retrying, and returns the broker epoch.
    ///
    /// # Errors
    /// Returns the error code from the controller, or NOT_CONTROLLER if no controller responds.
    pub(super) async fn try_once(&self) -> Result<i64, ErrorCode> {
        let version = *ApiKey::BrokerRegistration.stable_versions().end();
        let answer = self.controller.ask(&self.request(), version).await?;
        let response: BrokerRegistrationResponse = answer.decode()?;
        match response.error_code {
            ErrorCode::NONE => Ok(response.broker_epoch),
            refused => Err(refused),
        }
    }

    fn request(&self) -> BrokerRegistrationRequest<'_> {
        let settings = self.settings;
        let listeners = settings.listeners.iter().map(|listener| Listener {
            name: listener.name.as_str().into(),
            host: listener.host.as_str().into(),
            port: listener.port,
            security_protocol: listener.security_protocol,
        });
        let features = broker_ranges().into_iter().map(|(name, min, max)| Feature {
            name: name.into(),
            min_supported_version: min,
            max_supported_version: max,
        });
        let inter_broker = Feature {
            name: format!("{INTER_BROKER_LISTENER}{}", settings.inter_broker_listener).into(),
            min_supported_version: 0,
            max_supported_version: 1,
        };
        let replicas = settings.replicas.features().map(|(name, value)| Feature {
            name: name.into(),
            min_supported_version: 0,
            max_supported_version: value,
        });
        BrokerRegistrationRequest {
            broker_id: settings.broker_id,
            cluster_id: settings.cluster_id.as_str().into(),
            incarnation_id: settings.incarnation_id,
            listeners: listeners.collect(),
            features: features.chain([inter_broker]).chain(replicas).collect(),
            rack: settings.rack.as_deref().map(Into::into),
            is_migrating_zk_broker: false,
            log_dirs: settings.directories.clone(),
            previous_broker_epoch: settings.previous_broker_epoch.unwrap_or(-1),
        }
    }
}
