//! The replication slot and the publication that a deleted PostgreSQL source would leave behind.

use std::fmt::{self, Display};

use anyhow::{Result, bail};
use serde::Deserialize;
use serde_json::{Value, json};

/// The kind of the resource that keeps WAL.
const SLOT: &str = "replication slot";
/// The consequence of dropping a slot.
pub const DROP_WARNING: &str = "Without the slot, the changes that the connector has not yet \
                                read are gone, and a new connector needs a new snapshot.";

/// An entry of a worker's `/connectors/NAME/resources`.
#[derive(Debug, Deserialize)]
pub struct Resource {
    id: String,
    pub kind: String,
    pub name: String,
    statement: String,
    /// Another user that may need the resource.
    shared_with: Option<String>,
}

/// The resources of a connector that is about to be deleted.
#[derive(Debug, Default)]
pub struct Resources {
    listed: Vec<Resource>,
    /// The configured slot, and the reason why the worker did not list it.
    unlisted: Option<(String, String)>,
}

/// The name of the slot in a connector's configuration, or `None` if the connector has no slot.
pub fn slot_name(config: &Value) -> Option<&str> {
    let class = config["connector.class"].as_str()?.trim();
    let class = class.trim_start_matches("io.debezium.connector.postgresql.");
    (matches!(class, "PostgresConnector" | "Postgres") && config["snapshot.mode"] != "initial_only")
        .then(|| config["slot.name"].as_str().unwrap_or("debezium"))
}

impl Resources {
    /// Reads the worker's listing. It fails on Kafka's worker, and while the database is down.
    pub fn new(slot: &str, listing: Result<Value, String>) -> Self {
        match listing.and_then(|list| Vec::deserialize(list).map_err(|error| error.to_string())) {
            Ok(listed) => Self { listed, unlisted: None },
            Err(reason) => Self { listed: Vec::new(), unlisted: Some((slot.to_owned(), reason)) },
        }
    }

    /// The resources that only this connector uses.
    pub fn exclusive(&self) -> impl Iterator<Item = &Resource> {
        self.listed.iter().filter(|resource| resource.shared_with.is_none())
    }

    /// The body of the request that drops the exclusive resources, or `None` if there are none.
    ///
    /// # Errors
    /// When the connector may have a slot that the request would not drop.
    pub fn drop_request(&self) -> Result<Option<Value>> {
        if let Some((slot, reason)) = &self.unlisted {
            bail!("the worker cannot drop {SLOT} {slot}: {reason}");
        }
        for resource in self.listed.iter().filter(|resource| resource.kind == SLOT) {
            if let Some(user) = &resource.shared_with {
                bail!("{resource} cannot be dropped, because {user} uses it too");
            }
        }
        let ids = Vec::from_iter(self.exclusive().map(|resource| &resource.id));
        Ok((!ids.is_empty()).then(|| json!({"ids": ids})))
    }

    /// A sentence for each resource that stays after the deletion.
    pub fn notices(&self, drops_exclusive: bool) -> Vec<String> {
        let harm = "keeps WAL until the database's disk is full";
        let describe = |resource: &Resource| {
            let statement = &resource.statement;
            Some(match &resource.shared_with {
                Some(user) => format!("The {resource} stays, because {user} may need it."),
                None if drops_exclusive => return None,
                None if resource.kind == SLOT => format!(
                    "The {resource} stays, and {harm}. Unless a new connector will read it, run \
                     `{statement}` in the database."
                ),
                None => format!("The {resource} stays. To drop it, run `{statement}`."),
            })
        };
        let unlisted = self.unlisted.iter().map(|(slot, _)| {
            format!(
                "If the database has the {SLOT} {slot}, that slot stays and {harm}. Unless another \
                 connector reads it, drop it with pg_drop_replication_slot."
            )
        });
        self.listed.iter().filter_map(describe).chain(unlisted).collect()
    }
}

impl Display for Resource {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.kind, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resources(slot_user: Option<&str>, publication_user: Option<&str>) -> Resources {
        let entry = |id: &str, kind: &str, user| {
            let mut entry = json!({"id": id, "kind": kind, "name": id, "statement": "DROP"});
            entry["shared_with"] = json!(user);
            entry
        };
        let entries = [entry("s", SLOT, slot_user), entry("p", "publication", publication_user)];
        Resources::new("s", Ok(json!(entries)))
    }

    #[test]
    fn a_shared_publication_stays_and_a_shared_or_unknown_slot_is_an_error() {
        let request = |resources: Resources| resources.drop_request().map_err(|it| it.to_string());
        assert_eq!(request(resources(None, None)), Ok(Some(json!({"ids": ["s", "p"]}))));
        assert_eq!(request(resources(None, Some("b"))), Ok(Some(json!({"ids": ["s"]}))));
        assert!(request(resources(Some("b"), None)).unwrap_err().contains("b uses it too"));
        let unlisted = Resources::new("s", Err("down".to_owned()));
        assert!(unlisted.notices(false)[0].contains("replication slot s"));
        assert!(request(unlisted).unwrap_err().ends_with("down"));
        let notices = resources(None, Some("b")).notices(true);
        assert_eq!(notices, ["The publication p stays, because b may need it."]);
    }
}
