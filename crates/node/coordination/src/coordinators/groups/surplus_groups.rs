//! Reports the idle groups that a coordinator has expired early because it had too many. The log
//! names each group, and one health finding covers all coordinators of the broker.

use std::sync::Mutex;
use std::time::Duration;

use context::environment::Environment;
use context::findings::Finding;
use coordinator::GroupId;
use protocol::health_checks;
use protocol::ids::BrokerId;
use protocol::sync::lock;
use tokio::task::AbortHandle;
use tracing::warn;

/// The time for which the finding outlasts the last expired group.
const REPORT_DURATION: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug)]
pub(super) struct SurplusGroups {
    broker_id: BrokerId,
    environment: Environment,
    /// The task that holds the current finding until the finding is due to be withdrawn.
    holder: Mutex<Option<AbortHandle>>,
}

impl SurplusGroups {
    pub(super) fn new(broker_id: BrokerId, environment: Environment) -> Self {
        Self { broker_id, environment, holder: Mutex::default() }
    }

    pub(super) fn report(&self, groups: &[GroupId]) {
        let Some(last) = groups.last() else {
            return;
        };
        for group in groups {
            warn!(
                "expired the offsets of the idle group {:?} before the records of its topics, \
                 because its coordinator has reached klamm.offsets.max.idle.groups",
                group.as_str()
            );
        }
        let raised = self.environment.findings.raise(Finding {
            check: health_checks::IDLE_GROUPS_EXPIRED,
            is_critical: false,
            message: format!(
                "In the last 24 hours, broker {} has reached its limit of idle groups, and has \
                 expired offsets whose topics still keep records. Its log names the groups, most \
                 recently {:?}.",
                self.broker_id.0,
                last.as_str()
            ),
            next_step: "Before you start such a group again, set its position with `klamm groups \
                        seek`. Delete the groups that you no longer need, or raise \
                        klamm.offsets.max.idle.groups."
                .to_owned(),
            partitions: Vec::new(),
        });
        let timers = self.environment.timers.clone();
        let holder = net::spawn(async move {
            timers.sleep(REPORT_DURATION).await;
            drop(raised);
        });
        self.replace_holder(Some(holder.abort_handle()));
    }

    fn replace_holder(&self, holder: Option<AbortHandle>) {
        if let Some(previous) = std::mem::replace(&mut *lock(&self.holder), holder) {
            previous.abort();
        }
    }
}

impl Drop for SurplusGroups {
    fn drop(&mut self) {
        self.replace_holder(None);
    }
}
