//! Finds out whether the disks of other brokers respond. A broker whose own disk hangs asks before
//! it gives up anything, because a snapshot or a storage outage can freeze all disks at once.
//!
//! The question is a DescribeConfigs request for the broker key `KEY`, so Kafka's protocol is
//! unchanged. The other broker responds once it has synced a file in each log directory. Apache
//! Kafka and earlier releases respond at once, so their disks count as responsive.
//!
//! Invariant: at most one probe of a broker is blocked, however many brokers ask.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use metadata::image::ResourceKind;
use net::SpawnInSet;
use protocol::Collect;
use protocol::ErrorCode;
use protocol::generated::describe_configs_request::DescribeConfigsResource;
use protocol::generated::{DescribeConfigsRequest, DescribeConfigsResponse};
use protocol::ids::BrokerId;
use storage::directories::Apart;
use storage::directory_health;
use storage::disk::Disk;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::broker_peers::BrokerPeers;

const KEY: &str = "klamm.disk.probe";
/// The error for a resource whose broker has a disk that does not respond.
pub const SILENT: ErrorCode = ErrorCode::KAFKA_STORAGE_ERROR;
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// Leaves a second for a slow link.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Probes the disks of this broker for other brokers.
#[derive(Debug, Default)]
pub struct DiskProbe {
    turn: Arc<Mutex<()>>,
}

impl DiskProbe {
    /// Whether a request is the question of another broker.
    pub fn is_requested(request: &DescribeConfigsRequest<'_>) -> bool {
        matches!(&request.resources[..], [only]
            if matches!(only.configuration_keys.as_deref(), Some([key]) if key == KEY))
    }

    /// Whether all `directories` complete a write in time. An error is a response too.
    pub async fn responds(&self, disk: Arc<dyn Disk>, directories: Vec<PathBuf>) -> bool {
        let probed = async {
            let turn = Arc::clone(&self.turn).lock_owned().await;
            let mut probes = Apart::default();
            probes.begin(async move {
                for directory in directories {
                    let _ = directory_health::probe(&*disk, &directory).await;
                }
                drop(turn);
            });
            probes.next().await
        };
        timeout(PROBE_TIMEOUT, probed).await.is_ok()
    }
}

/// The unfenced brokers other than `local` whose disks respond.
pub async fn responsive_brokers(peers: &Arc<BrokerPeers>, local: BrokerId) -> BTreeSet<BrokerId> {
    let mut questions = JoinSet::new();
    for broker in peers.unfenced_brokers().into_iter().filter(|broker| *broker != local) {
        let peers = Arc::clone(peers);
        questions.spawn_boxed(async move { responds(&peers, broker).await.then_some(broker) });
    }
    questions.join_all().await.into_iter().flatten().collect_set()
}

async fn responds(peers: &BrokerPeers, broker: BrokerId) -> bool {
    let request = |_| DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ResourceKind::BROKER.0,
            resource_name: broker.to_string().into(),
            configuration_keys: Some(vec![KEY.into()]),
        }],
        ..DescribeConfigsRequest::default()
    };
    let Ok(response) = peers.ask(broker, REQUEST_TIMEOUT, request).await else {
        return false;
    };
    response.decode().is_ok_and(|response: DescribeConfigsResponse<'_>| {
        response.results.iter().all(|result| result.error_code != SILENT)
    })
}
