//! The requests that list and drop what a source connector keeps in its source system.
//!
//! Invariant: a resource that another connector or client may need is never dropped.

use std::collections::BTreeMap;
use std::time::Duration;

use connect_api::ConfigMap;
use connect_api::source::Resource;
use futures_util::future::join_all;
use serde::Serialize;
use tokio::time::timeout;

use super::Herder;
use super::error::{HerderError, HerderResult};

const CLASS: &str = "connector.class";
/// The time in which another connector must list its resources.
const LISTING_TIMEOUT: Duration = Duration::from_secs(10);
const DROP_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Serialize)]
pub(crate) struct ListedResource {
    id: String,
    kind: String,
    name: String,
    statement: String,
    /// Another user that may need the resource.
    shared_with: Option<String>,
}

impl Herder {
    pub(crate) async fn resources(&self, name: &str) -> HerderResult<Vec<ListedResource>> {
        let config = self.connector_config(name).await?;
        let own = self.host().resources(&config, Vec::new()).await?;
        let users = self.other_users(name, &config).await;
        let list = |resource: Resource| {
            let shared_with = other_user(&resource, &users);
            let Resource { id, kind, name, statement, .. } = resource;
            ListedResource { id, kind, name, statement, shared_with }
        };
        Ok(own.into_iter().map(list).collect())
    }

    /// Drops the resources of a stopped connector that have these ids.
    pub(crate) async fn drop_resources(&self, name: &str, ids: Vec<String>) -> HerderResult<()> {
        let (lock, config) = self.lock_stopped(name).await?;
        for resource in self.resources(name).await?.iter().filter(|it| ids.contains(&it.id)) {
            if let ListedResource { kind, name, shared_with: Some(user), .. } = resource {
                return Err(HerderError::BadRequest(format!("{user} may need {kind} {name}")));
            }
        }
        self.complete("drop resources", DROP_TIMEOUT, async move |herder| {
            let _lock = lock;
            Ok(herder.host().resources(&config, ids).await.map(drop)?)
        })
        .await
    }

    /// The names of the other connectors of the same class, by the ids of their resources. A
    /// connector that cannot reach its system is omitted, since this one has just reached its own.
    async fn other_users(&self, name: &str, config: &ConfigMap) -> BTreeMap<String, String> {
        let mut listings = Vec::new();
        for other in self.connectors().await.into_iter().filter(|other| other != name) {
            let stored = self.stored_config(&other);
            if simple_class(&stored) == simple_class(config) {
                listings.push(async move {
                    let listing = self.host().resources(&stored, Vec::new());
                    let listed = timeout(LISTING_TIMEOUT, listing).await.ok().and_then(Result::ok);
                    listed.into_iter().flatten().map(move |it| (it.id, other.clone()))
                });
            }
        }
        join_all(listings).await.into_iter().flatten().collect()
    }
}

/// The shortest alias of a connector's class.
fn simple_class(config: &ConfigMap) -> Option<&str> {
    Some(config.get(CLASS)?.trim().rsplit('.').next()?.trim_end_matches("Connector"))
}

/// A related object that belongs to none of the connectors has a user whose needs are unknown.
fn other_user(resource: &Resource, users: &BTreeMap<String, String>) -> Option<String> {
    match users.get(&resource.id) {
        Some(connector) => Some(format!("connector {connector}")),
        None if resource.related.iter().all(|id| users.contains_key(id)) => None,
        None => Some("another client".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resource_is_shared_unless_all_possible_users_are_known_not_to_use_it() {
        let users = BTreeMap::from([("slot".to_owned(), "b".to_owned())]);
        let user = |id: &str, related: &str| {
            let related = related.split_whitespace().map(str::to_owned).collect();
            other_user(&Resource { id: id.to_owned(), related, ..Resource::default() }, &users)
        };
        assert_eq!(user("slot", "").as_deref(), Some("connector b"));
        assert_eq!(user("publication", "slot foreign").as_deref(), Some("another client"));
        assert_eq!((user("publication", "slot"), user("own", "")), (None, None));
    }
}
