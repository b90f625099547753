//! Executes requests: it brings the store up to date, evaluates the request, and appends its
//! changes or says where to forward it.
//!
//! Invariants:
//! - A request sees every change that was acknowledged before it, at any instance. Only if the
//!   brokers do not respond, what the store has is served without that guarantee.
//! - No subject, version or id is reported as missing unless the store is up to date.

use std::sync::Arc;
use std::time::Duration;

use client::state_topic::{Role, Standing, WriteError, Writer};
use tokio::sync::{Mutex, Semaphore};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tracing::warn;

use crate::api::error::{
    ApiError, ApiResult, OPERATION_NOT_PERMITTED, OPERATION_TIMEOUT, SCHEMA_NOT_FOUND,
    SCHEMA_TOO_LARGE, STORE_ERROR, SUBJECT_NOT_FOUND, VERSION_NOT_FOUND,
};
use crate::api::{self, Outcome, Policy, Request};
use crate::audit::Caller;
use crate::store::Store;
use crate::topic::{RETRY_BACKOFF, Topic};

const MISSING: [u32; 3] = [SUBJECT_NOT_FOUND, VERSION_NOT_FOUND, SCHEMA_NOT_FOUND];
/// Far below the default of `producer.id.expiration.ms`, which is a day.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(600);
const CLAIM_BACKOFF: Duration = Duration::from_secs(1);
/// Bounds the memory and the threads that parsing takes.
const EVALUATION_COUNT_MAX: usize = 8;
const NO_RESPONSE: &str = "the brokers do not respond";
const DIVERGED: &str = "the topic has lost records or was recreated; see the registry's log";

pub(crate) struct Registry {
    pub(crate) topic: Topic,
    pub(crate) standing: Arc<Standing>,
    pub(crate) timeout: Duration,
    policy: Arc<Policy>,
    writer: Mutex<Writer>,
    /// None if requests are evaluated on their own task, as in a simulation.
    evaluations: Option<Arc<Semaphore>>,
}

pub(crate) enum Executed {
    Body(String),
    /// The request has changes, and this instance is not the writer. None was appended.
    NeedsWriter,
}

impl Registry {
    pub(crate) fn new(
        topic: Topic,
        policy: Policy,
        url: String,
        timeout: Duration,
        uses_threads: bool,
    ) -> Self {
        Self {
            topic,
            standing: Standing::new(),
            timeout,
            policy: Arc::new(policy),
            writer: Mutex::new(Writer::new(url)),
            evaluations: uses_threads.then(|| Arc::new(Semaphore::new(EVALUATION_COUNT_MAX))),
        }
    }

    pub(crate) async fn execute(
        &self,
        request: &Arc<Request>,
        caller: &mut Caller,
        deadline: Instant,
    ) -> ApiResult<Executed> {
        let is_ambiguous =
            request.is_by_id() && api::is_ambiguous(&self.topic.snapshot(), &self.policy, request);
        let is_current = (!request.is_by_id() || is_ambiguous)
            && !self.topic.state.has_diverged()
            && self.topic.follower.try_to_catch_up(self.timeout / 2).await;
        let (mut revision, mut outcome) = self.evaluate(request, deadline).await;
        let is_missing = outcome.as_ref().is_err_and(|it| MISSING.contains(&it.code));
        let may_be_elsewhere = is_ambiguous && self.topic.snapshot().contexts().len() > 1;
        if (is_missing || may_be_elsewhere) && !is_current {
            self.catch_up(deadline).await?;
            (revision, outcome) = self.evaluate(request, deadline).await;
            // The end offset of a former leader would hide a new id.
            if outcome.is_err() && request.is_by_id() {
                let confirmed = timeout_at(deadline, self.topic.follower.confirm_leaders()).await;
                confirmed.map_err(|_| store_error(NO_RESPONSE))?;
                self.catch_up(deadline).await?;
                (revision, outcome) = self.evaluate(request, deadline).await;
            }
        }
        let outcome = outcome?;
        caller.permit(&outcome.changes)?;
        if !outcome.changes.is_empty() {
            self.topic.index_digests();
        }
        let role = *self.standing.role().borrow();
        match role {
            _ if outcome.changes.is_empty() => return Ok(Executed::Body(outcome.body)),
            _ if self.topic.state.has_diverged() => return Err(store_error(DIVERGED)),
            Role::Excluded => {
                let message =
                    "This registry serves only reads while another product holds its group";
                return Err(ApiError::new(OPERATION_NOT_PERMITTED, message));
            }
            Role::Follower => return Ok(Executed::NeedsWriter),
            Role::Writer => {}
        }
        let write = self.write(request, caller, deadline, revision, outcome);
        let written = timeout_at(deadline, write).await;
        written.map_err(|_| {
            ApiError::new(OPERATION_TIMEOUT, "The change has timed out; it may still take effect")
        })?
    }

    /// Keeps the topic claimed while this instance is the writer. It never returns.
    pub(crate) async fn maintain_claim(&self) {
        let (mut role, mut claims) = (self.standing.role(), self.topic.state.claims.subscribe());
        let mut is_due = false;
        loop {
            // The sender is part of this registry.
            let _ = role.wait_for(|role| *role == Role::Writer).await;
            if !self.standing.is_writer() {
                sleep(RETRY_BACKOFF).await;
                continue;
            }
            let claim = async {
                let mut writer = self.writer.lock().await;
                self.ensure_claim(&mut writer).await?;
                if is_due { writer.renew(&self.topic).await } else { Ok(()) }
            };
            match timeout(self.timeout, claim).await {
                Ok(Ok(())) => is_due = timeout(RENEWAL_INTERVAL, claims.changed()).await.is_err(),
                Ok(Err(WriteError::Diverged)) => std::future::pending().await,
                Ok(Err(error)) => warn!("claim the topic: {error}"),
                Err(_) => warn!("claim the topic: timed out"),
            }
            // Lets a deposed writer learn of its successor, instead of claiming the topic back.
            sleep(CLAIM_BACKOFF).await;
        }
    }

    /// `outcome` was evaluated at `revision`.
    async fn write(
        &self,
        request: &Arc<Request>,
        caller: &mut Caller,
        deadline: Instant,
        mut revision: u64,
        mut outcome: Outcome,
    ) -> ApiResult<Executed> {
        // A write that times out loses the claim, which delays the next one: under overload, none
        // would succeed. So a write begins only with time to finish.
        let turn = timeout_at(deadline - self.timeout / 4, self.writer.lock()).await;
        let mut writer = turn.map_err(|_| {
            ApiError::new(OPERATION_TIMEOUT, "The change was not made: earlier ones take too long")
        })?;
        while self.standing.is_writer() {
            let result = match self.ensure_claim(&mut writer).await {
                Ok(()) => {
                    if self.topic.snapshot().revision != revision {
                        let evaluated = self.evaluate(request, deadline).await;
                        (revision, outcome) = (evaluated.0, evaluated.1?);
                        caller.permit(&outcome.changes)?;
                    }
                    writer.append(&self.topic, &self.topic.encode(&outcome.changes)).await
                }
                Err(WriteError::Failed(error)) if error.is_retriable() => {
                    sleep(RETRY_BACKOFF).await;
                    continue;
                }
                Err(error) => Err(error),
            };
            match result {
                Ok(()) => return Ok(Executed::Body(outcome.body)),
                Err(WriteError::Fenced) => sleep(RETRY_BACKOFF).await,
                Err(error @ WriteError::TooLarge) => {
                    return Err(ApiError::new(SCHEMA_TOO_LARGE, error));
                }
                Err(WriteError::Diverged) => return Err(store_error(DIVERGED)),
                Err(error) => return Err(store_error(error)),
            }
        }
        Ok(Executed::NeedsWriter)
    }

    async fn ensure_claim(&self, writer: &mut Writer) -> Result<(), WriteError> {
        if writer.ensure_claim(&self.topic).await? {
            // Another registry may have deleted the schema with the highest id.
            let changes = self.topic.snapshot().unrecorded_highest_ids();
            writer.append(&self.topic, &self.topic.encode(&changes)).await?;
        }
        Ok(())
    }

    async fn catch_up(&self, deadline: Instant) -> ApiResult<()> {
        if self.topic.state.has_diverged() {
            return Err(store_error(DIVERGED));
        }
        let read = timeout_at(deadline, self.topic.follower.read_to_end()).await;
        read.map_err(|_| store_error(NO_RESPONSE))?.map_err(store_error)
    }

    /// Also returns the revision of the store that it has used.
    async fn evaluate(
        &self,
        request: &Arc<Request>,
        deadline: Instant,
    ) -> (u64, ApiResult<Outcome>) {
        let evaluate = |store: Store, policy: &Policy, request: &Request| {
            (store.revision, api::handle(&store, policy, request))
        };
        let Some(evaluations) = self.evaluations.as_ref().filter(|_| request.is_expensive()) else {
            return evaluate(self.topic.snapshot(), &self.policy, request);
        };
        let Ok(permit) = timeout_at(deadline, Arc::clone(evaluations).acquire_owned()).await else {
            return (
                0,
                Err(ApiError::new(OPERATION_TIMEOUT, "The registry is busy with other schemas")),
            );
        };
        let (store, policy, request) =
            (self.topic.snapshot(), Arc::clone(&self.policy), Arc::clone(request));
        let evaluated = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            evaluate(store, &policy, &request)
        });
        evaluated.await.unwrap_or_else(|error| (0, Err(store_error(error))))
    }
}

fn store_error(cause: impl std::fmt::Display) -> ApiError {
    ApiError::new(STORE_ERROR, format!("Error in the backend data store: {cause}"))
}
