//! Shared by the services: the topic, its events, and consumers that read them.

use std::env;
use std::time::Duration;

use anyhow::Result;
use klamm_client::admin::NewTopic;
use klamm_client::consumer::OffsetReset;
use klamm_client::{Admin, Cluster, Consumer, ErrorCode};
use serde::{Deserialize, Serialize};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::sleep;
use uuid::Uuid;

pub const TOPIC: &str = "shop-events";

/// An action of a visitor, stored in the topic as JSON.
#[derive(Serialize, Deserialize)]
pub struct Event {
    /// Distinguishes equal events from repeated ones.
    pub id: Uuid,
    pub visitor: String,
    pub action: String,
    pub product: String,
    /// Milliseconds since 1970.
    pub time: i64,
}

/// The value of an environment variable.
pub fn setting(name: &str, default: &str) -> String {
    env::var(name).unwrap_or_else(|_| default.to_owned())
}

/// A connection to the broker, where the topic is created if it is not there. It has three
/// partitions: three instances of a service can share the work, a fourth is a spare.
pub async fn connect() -> Result<Cluster> {
    let broker = setting("BOOTSTRAP_SERVERS", "127.0.0.1:9092");
    let cluster = Cluster::builder(&broker)
        // A producer may try twice in the ten seconds that a visitor waits at most.
        .property("socket.connection.setup.timeout.ms", "5000")
        .request_timeout(Duration::from_secs(5))
        .connect()
        .await?;
    let admin = Admin::new(&cluster)?;
    let created = admin.create_topics(&[NewTopic::new(TOPIC, 3, -1)]).await;
    for result in created.into_values() {
        match result {
            Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {}
            other => other?,
        }
    }
    Ok(cluster)
}

/// A member of a group. It continues at the group's committed offsets.
pub struct Member {
    consumer: Consumer,
    ctrl_c: Signal,
}

impl Member {
    pub async fn join(group: &str) -> Result<Self> {
        let mut consumer = Consumer::builder(&connect().await?)
            .group_id(group)
            // A new group starts with the first event in the topic.
            .auto_offset_reset(OffsetReset::Earliest)
            // Each service commits itself, before or after its work: at most or at least once.
            .enable_auto_commit(false)
            // After a crash the others of the group take over in six seconds, not in 45.
            .session_timeout(Duration::from_secs(6))
            .build()?;
        consumer.subscribe([TOPIC])?;
        let ctrl_c = signal(SignalKind::interrupt())?;
        Ok(Self { consumer, ctrl_c })
    }

    /// Waits for the next event. After Ctrl+C there is none.
    pub async fn next(&mut self) -> Result<Option<Event>> {
        loop {
            let record = tokio::select! {
                record = self.consumer.recv() => record,
                _ = self.ctrl_c.recv() => return Ok(None),
            };
            let record = match record {
                Ok(record) => record,
                Err(error) if error.is_retriable() => {
                    println!("trying again: {error}");
                    sleep(Duration::from_secs(1)).await;
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            let value = record.value.unwrap_or_default();
            match serde_json::from_slice(&value) {
                Ok(event) => return Ok(Some(event)),
                Err(_) => println!(
                    "skipped what is no event: {}",
                    String::from_utf8_lossy(&value)
                ),
            }
        }
    }

    /// Whether it succeeded: then the group will not see again what came up to here. Otherwise
    /// others may have the partition now, and get the event again.
    pub async fn commit(&mut self) -> bool {
        let result = self.consumer.commit_positions().await;
        if let Err(error) = &result {
            println!("not committed: {error}");
        }
        result.is_ok()
    }

    /// Leaves the group, so that the others take over at once.
    pub async fn leave(self) -> Result<()> {
        Ok(self.consumer.close().await?)
    }
}
