//! Writes to the config log.
//!
//! Invariants:
//! - A write is planned on the log's end, and is read back before the next is planned.
//! - A write is not retried after its timeout, or after the leadership that it needs has ended.

use std::time::Duration;

use connect_core::config_log::{ConfigRecord, Rejection};
use connect_core::herder::{HerderCore, Route};

use super::Herder;
use super::error::{HerderError, HerderResult};
use crate::storage::FencableProducer;

const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// The worker that may write a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Writer {
    Leader,
    AnyWorker,
}

impl Herder {
    /// Fails unless this worker is the leader. Waits for a rebalance that may replace the leader.
    pub(super) async fn require_leadership(&self) -> HerderResult<()> {
        require_local(self.machine().wait_for(HerderCore::leader_route).await)
    }

    pub(super) async fn write_config(
        &self,
        writer: Writer,
        plan: impl FnOnce(&HerderCore) -> Result<Vec<ConfigRecord>, Rejection> + Send + 'static,
    ) -> HerderResult<()> {
        if writer == Writer::Leader {
            self.require_leadership().await?;
        }
        let mut guard = self.0.writer.clone().lock_owned().await;
        self.complete("write to the config topic", WRITE_TIMEOUT, async move |herder| {
            let producer = guard.as_mut().filter(|_| writer == Writer::Leader);
            let deposed = herder.machine().wait_until(|core| !core.is_leader());
            tokio::select! {
                biased;
                () = deposed, if writer == Writer::Leader => Err(HerderError::RebalanceNeeded(
                    "The worker has lost its leadership; the change may have taken effect".into(),
                )),
                result = herder.plan_and_write(writer, producer, plan) => result,
            }
        })
        .await
    }

    async fn plan_and_write(
        &self,
        writer: Writer,
        mut producer: Option<&mut FencableProducer>,
        plan: impl FnOnce(&HerderCore) -> Result<Vec<ConfigRecord>, Rejection>,
    ) -> HerderResult<()> {
        let log = &self.0.config_log;
        if let Some(producer) = &mut producer {
            self.verify_writer(writer)?;
            producer.claim().await?;
        }
        log.confirm_leaders().await;
        log.read_to_end().await?;
        self.verify_writer(writer)?;
        let mut records =
            Vec::from_iter(self.machine().read(plan)?.iter().map(ConfigRecord::encode));
        // The last record commits the others, so it is sent only when they are acknowledged.
        let Some(last) = records.pop() else { return Ok(()) };
        match producer {
            Some(producer) => producer.write([records, vec![last]]).await?,
            None => {
                log.write(records).await?;
                log.write(vec![last]).await?;
            }
        }
        Ok(log.read_to_end().await?)
    }

    fn verify_writer(&self, writer: Writer) -> HerderResult<()> {
        if writer == Writer::Leader && !self.machine().is_leader() {
            let message = "Request cannot be completed because a rebalance is expected";
            return Err(HerderError::RebalanceNeeded(message.into()));
        }
        Ok(())
    }

    /// Fences the previous leader. If that fails, the next write tries again.
    pub(super) async fn claim_leadership(self) -> HerderResult<()> {
        match &mut *self.0.writer.lock().await {
            Some(producer) => producer.release(),
            None => return Ok(()),
        }
        self.write_config(Writer::Leader, |_| Ok(Vec::new())).await
    }

    pub(super) async fn rotate_session_key(self) -> HerderResult<()> {
        let key = ConfigRecord::SessionKey(self.0.signer.generate_key(net::clock::wall_ms())?);
        let plan = |core: &HerderCore| Ok(Vec::from_iter(core.is_session_key_due().then_some(key)));
        self.write_config(Writer::Leader, plan).await
    }

    pub(crate) async fn set_cluster_logger_level(
        &self,
        namespace: &str,
        level: &str,
    ) -> HerderResult<()> {
        self.machine().wait_until(HerderCore::has_joined).await;
        let record = ConfigRecord::LoggerLevel { namespace: namespace.into(), level: level.into() };
        self.write_config(Writer::AnyWorker, |_| Ok(vec![record])).await
    }
}

pub(super) fn require_local(route: Route) -> HerderResult<()> {
    match route {
        Route::Local => Ok(()),
        Route::Leader(url) => Err(HerderError::NotLeader { url }),
        Route::Owner(url) => Err(HerderError::NotAssigned { url }),
        Route::Unassigned => Err(HerderError::RebalanceNeeded(
            "Cannot complete request because the connector or task is not assigned to a worker"
                .into(),
        )),
    }
}
