//! Interactive queries: the instance that has a key, views of local stores, and their lags.
//!
//! Invariant: only [`Instance::store_lags`] sends a request, so queries work without the brokers.

use client::admin::OffsetSpec;
use client::producer::key_partition;
use client::{Admin, TopicPartition};

use super::instance::Instance;
use super::local_state::Role;
use super::status::State;
use crate::error::{Error, ErrorKind, Result};
use crate::metrics::StoreKind;
use crate::restore::listed_offset;
use crate::routing::{HostInfo, InstanceMetadata, KeyMetadata};
use crate::serdes::{Serde, encode};
use crate::state::{KeyValueStore, StoreAccess, StoreSpec, StoreView};

/// The position of one partition of a local store in its changelog, as Java's `LagInfo`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoreLag {
    /// The name of the store.
    pub store: String,
    /// The partition of the store.
    pub partition: i32,
    /// The offset of the next record to restore; the end offset if the task is running.
    pub current_offset: i64,
    /// The high watermark of the changelog.
    pub end_offset: i64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Freshness {
    /// Running tasks only.
    Current,
    /// Also standby and restoring tasks.
    Stale,
}

impl Instance {
    /// Read-only views of a global store, or of the partitions of a store that are active on this
    /// instance. As in Java, they include writes that are not committed yet. Get the views for each
    /// query, because tasks move.
    ///
    /// # Errors
    /// If there is no such store or it has other types, and [`ErrorKind::StoreUnavailable`] unless
    /// the instance is running.
    pub fn stores<S: StoreView>(&self, name: &str) -> Result<Vec<S>> {
        self.views(name, None, Freshness::Current)
    }

    /// As [`Self::stores`], including the partitions of standby and restoring tasks.
    pub fn stale_stores<S: StoreView>(&self, name: &str) -> Result<Vec<S>> {
        self.views(name, None, Freshness::Stale)
    }

    /// A read-only view of one partition of a store, even while other partitions are being
    /// restored. A global store ignores the partition.
    ///
    /// # Errors
    /// If there is no such store or it has other types, and [`ErrorKind::StoreUnavailable`] unless
    /// the task of the partition is running on this instance.
    pub fn store<S: StoreView>(&self, name: &str, partition: i32) -> Result<S> {
        let view = self.views(name, Some(partition), Freshness::Current)?.pop();
        view.ok_or_else(|| unavailable(name, &format!("partition {partition} is not active here")))
    }

    /// As [`Self::store`], but also of a standby or restoring task; see [`Self::store_lags`].
    pub fn stale_store<S: StoreView>(&self, name: &str, partition: i32) -> Result<S> {
        let view = self.views(name, Some(partition), Freshness::Stale)?.pop();
        view.ok_or_else(|| unavailable(name, &format!("partition {partition} is not here")))
    }

    /// The value of a key in a key-value store, if its partition is active on this instance.
    ///
    /// # Errors
    /// As [`Self::stores`], and if the store cannot be read.
    pub fn get<K: Serde, V: Serde>(&self, store: &str, key: &K) -> Result<Option<V>> {
        let partitions = self.stores::<KeyValueStore<K, V>>(store)?;
        partitions.iter().find_map(|partition| partition.get(key).transpose()).transpose()
    }

    /// The `application.server` of this instance.
    pub fn host(&self) -> Option<HostInfo> {
        self.shared.settings.group.endpoint.as_ref().map(HostInfo::new)
    }

    /// The instances with an `application.server` in the last assignment, ordered by host. There
    /// are none before the first assignment.
    pub fn metadata_for_all_instances(&self) -> Vec<InstanceMetadata> {
        self.shared.router.routes().instances.clone()
    }

    /// The instances that have an active or standby partition of a store.
    ///
    /// # Errors
    /// If there is no such store.
    pub fn metadata_for_store(&self, store: &str) -> Result<Vec<InstanceMetadata>> {
        self.spec(store)?;
        let mut instances = self.metadata_for_all_instances();
        instances.retain(|it| it.stores.contains(store) || it.standby_stores.contains(store));
        Ok(instances)
    }

    /// The partition and the instances of a key, if the input of the store is partitioned as by
    /// Java's producer. For a window or session store, pass the key with or without its window.
    ///
    /// # Errors
    /// As [`Self::metadata_for_key_with`], and if the key is null or cannot be serialized.
    pub fn metadata_for_key<K: Serde>(&self, store: &str, key: &K) -> Result<KeyMetadata> {
        let mut bytes = encode(key)?.ok_or_else(|| {
            Error::new(ErrorKind::Serialization, format!("query store {store}: the key is null"))
        })?;
        if matches!(self.spec(store)?.format.kind(), StoreKind::Window | StoreKind::Session) {
            bytes.truncate(K::partitioned_len(&bytes).unwrap_or(bytes.len()));
        }
        self.metadata_for_key_with(store, &*bytes, key_partition)
    }

    /// As [`Self::metadata_for_key`], with a function of the key and the number of partitions.
    ///
    /// # Errors
    /// If there is no such store or partition, or no `application.server` is known, and
    /// [`ErrorKind::StoreUnavailable`] before the first assignment and after the shutdown.
    pub fn metadata_for_key_with<K: ?Sized>(
        &self,
        store: &str,
        key: &K,
        partitioner: impl FnOnce(&K, i32) -> i32,
    ) -> Result<KeyMetadata> {
        self.spec(store)?;
        let (state, routes) = (self.state(), self.shared.router.routes());
        if !matches!(state, State::Running | State::Rebalancing) {
            Err(unavailable(store, &format!("the instance is {state}")))
        } else if self.shared.plan.topology.global_stores.contains(store) {
            Ok(routes.locate_global(self.host()))
        } else if state == State::Running && routes.instances.is_empty() && self.host().is_none() {
            let message = format!("query store {store}: no instance has an application.server");
            Err(Error::new(ErrorKind::Config, message))
        } else {
            routes.locate(store, |count| partitioner(key, count))
        }
    }

    /// The lags of the active and standby stores of this instance that have a changelog. It lists
    /// the end offsets from the brokers, so call it periodically and not for each query.
    ///
    /// # Errors
    /// If the offsets cannot be listed within `default.api.timeout.ms`.
    pub async fn store_lags(&self) -> Result<Vec<StoreLag>> {
        let application_id = &self.shared.plan.topology.application_id;
        let assigned = self.shared.local_state.assigned(|_, _| true).into_iter();
        let logged = assigned.filter_map(|(task, role, store)| {
            let topic = store.spec().changelog_topic(application_id)?;
            let stored = store.position().offset(task.partition).unwrap_or(0);
            let local = (store.spec().name.to_string(), (role != Role::Running).then_some(stored));
            Some((TopicPartition::new(topic, task.partition), local))
        });
        let (changelogs, locals): (Vec<_>, Vec<_>) = logged.unzip();
        let admin = Admin::new(&self.shared.cluster)?;
        let ends = admin.list_offsets(&changelogs, OffsetSpec::Latest).await;
        let lags = changelogs.iter().zip(locals).map(|(changelog, (store, stored))| {
            let end_offset = listed_offset(&ends, changelog)?;
            let current_offset = stored.unwrap_or(end_offset);
            Ok(StoreLag { store, partition: changelog.partition, current_offset, end_offset })
        });
        lags.collect()
    }

    fn views<S: StoreView>(
        &self,
        name: &str,
        partition: Option<i32>,
        freshness: Freshness,
    ) -> Result<Vec<S>> {
        self.spec(name)?.check_view::<S>()?;
        let local = &self.shared.local_state;
        if let Some(store) = local.global_stores.iter().find(|it| *it.spec().name == *name) {
            if freshness == Freshness::Current {
                self.check_global(name)?;
            }
            return Ok(vec![StoreAccess::view(store, None)?]);
        }
        let assigned = local.assigned(|task, spec| {
            partition.is_none_or(|partition| partition == task.partition) && *spec.name == *name
        });
        let mut views = Vec::new();
        for (task, role, store) in assigned {
            if role == Role::Running || freshness == Freshness::Stale {
                views.push(StoreAccess::view(&store, None)?);
            } else if role == Role::Restoring {
                return Err(unavailable(name, &format!("task {task} is being restored")));
            }
        }
        if views.is_empty() && self.state() != State::Running {
            return Err(unavailable(name, &format!("the instance is {}", self.state())));
        }
        Ok(views)
    }

    /// Fails unless a global store has caught up and is being updated.
    fn check_global(&self, store: &str) -> Result<()> {
        let state = self.state();
        if !matches!(state, State::Running | State::Rebalancing) {
            Err(unavailable(store, &format!("the instance is {state}")))
        } else if self.shared.status.is_bootstrapped(store) {
            Ok(())
        } else {
            Err(unavailable(store, "it is being restored"))
        }
    }

    fn spec(&self, store: &str) -> Result<&StoreSpec> {
        let unknown = || Error::new(ErrorKind::Topology, format!("there is no store {store}"));
        self.shared.plan.topology.stores.get(store).ok_or_else(unknown)
    }
}

impl StoreLag {
    /// The number of offsets that the store is behind, including those of transaction markers.
    pub fn offset_lag(&self) -> i64 {
        (self.end_offset - self.current_offset).max(0)
    }
}

fn unavailable(store: &str, cause: &str) -> Error {
    Error::new(ErrorKind::StoreUnavailable, format!("query store {store}: {cause}"))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use client::Cluster;
    use tokio::net::TcpListener;

    use super::*;
    use crate::testing::simulation::{SimulatedDirectory, start};
    use crate::{Config, Consumed, Streams};

    #[tokio::test]
    async fn a_global_store_is_stale_before_its_bootstrap_and_after_the_shutdown() {
        let silent_broker = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = silent_broker.local_addr().unwrap().to_string();
        let app = Streams::new("app");
        let _table = app.global_table_with::<String, i64>("prices", Consumed::new(), "prices");
        let (config, directory) = (Config::new(&address), SimulatedDirectory::new(1));
        let connect = |_| Ok(Cluster::builder(&address).build().unwrap());
        let started = start(app.build(), config, directory, Arc::new(|| Duration::ZERO), connect);
        let instance = started.await.unwrap();
        let get = || instance.get::<String, i64>("prices", &"tea".into()).map_err(|it| it.kind());
        assert_eq!(get(), Err(ErrorKind::StoreUnavailable));
        assert!(instance.stale_store::<KeyValueStore<String, i64>>("prices", 0).is_ok());
        instance.shared.status.set_bootstrapped(&"prices".into());
        assert_eq!(get(), Ok(None));
        instance.shared.status.stop();
        assert_eq!(get(), Err(ErrorKind::StoreUnavailable));
    }
}
