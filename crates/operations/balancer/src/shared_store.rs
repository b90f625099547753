//! Opens the balancer's topic on first use, so that a process replays the topic only once.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result};
use client::Admin;
use client::admin::NewTopic;
use client::state_topic::StateTopic;
use inspection::TOOL_TIMEOUT;
use protocol::sync::lock;
use protocol::{ErrorCode, Uuid};
use tokio::time::{sleep, timeout};

use crate::orders::OWN_FACTOR;
use crate::{State, Store, TOPIC};

const CREATION_BACKOFF: Duration = Duration::from_millis(100);

/// The store of one client, which is absent until the balancer has had an order.
pub struct SharedStore {
    admin: Admin,
    store: Mutex<Option<Arc<Store>>>,
}

impl fmt::Debug for SharedStore {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("SharedStore").finish_non_exhaustive()
    }
}

impl SharedStore {
    pub fn new(admin: &Admin) -> Self {
        Self { admin: admin.clone(), store: Mutex::default() }
    }

    /// Returns the current state, which is empty if the topic does not exist.
    ///
    /// # Errors
    /// Fails if the topic cannot be read.
    pub async fn state(&self) -> Result<State> {
        let Some(store) = self.open(self.topic_id().await?).await? else {
            return Ok(State::default());
        };
        store.catch_up().await?;
        store.state()
    }

    /// Returns the store, and first creates the topic if it does not exist.
    ///
    /// # Errors
    /// Fails if the topic cannot be created or read.
    pub async fn created(&self) -> Result<Arc<Store>> {
        if let Some(store) = self.opened() {
            return Ok(store);
        }
        if self.topic_id().await?.is_none() {
            self.create().await?;
        }
        let opening = async {
            loop {
                match self.open(self.topic_id().await?).await? {
                    Some(store) => return Ok(store),
                    None => sleep(CREATION_BACKOFF).await,
                }
            }
        };
        let opened = timeout(TOOL_TIMEOUT, opening).await;
        opened.with_context(|| format!("wait for the topic {TOPIC}"))?
    }

    pub(super) fn opened(&self) -> Option<Arc<Store>> {
        lock(&self.store).clone()
    }

    /// Returns the store of the topic with this id, and forgets the store of a deleted topic.
    pub(super) async fn open(&self, id: Option<Uuid>) -> Result<Option<Arc<Store>>> {
        lock(&self.store).take_if(|store| Some(store.id()) != id);
        if let (Some(id), None) = (id, self.opened()) {
            let store = Arc::new(Store::open(&self.admin, id).await?);
            lock(&self.store).get_or_insert(store);
        }
        Ok(self.opened())
    }

    async fn topic_id(&self) -> Result<Option<Uuid>> {
        let described = self.admin.describe_topics(&[TOPIC]).await.into_values().next();
        match described.context("the response is empty")? {
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => Ok(None),
            topic => Ok(Some(topic.with_context(|| format!("describe the topic {TOPIC}"))?.id)),
        }
    }

    async fn create(&self) -> Result<()> {
        let factor = self.admin.describe_cluster().await?.nodes.len().min(OWN_FACTOR);
        let topic = NewTopic::new(TOPIC, 1, factor as i16)
            .with_config("cleanup.policy", "compact")
            .with_config("segment.bytes", (2 << 20).to_string())
            .with_config("min.insync.replicas", factor.div_ceil(2).to_string());
        match self.admin.create_topics(&[topic]).await.into_values().next() {
            Some(Err(error)) if error.code() != Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {
                Err(error).with_context(|| format!("create the topic {TOPIC}"))
            }
            _ => Ok(()),
        }
    }
}
