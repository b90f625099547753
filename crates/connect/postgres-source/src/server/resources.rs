//! Lists and drops the slot and the publication, which outlive a deleted connector.
//!
//! PostgreSQL does not record which publication a slot's reader uses, so every other `pgoutput`
//! slot of the database is related to the publication.

use std::time::Duration;

use connect_api::source::Resource;
use connect_postgres::{quote_identifier, quote_literal};
use serde::Deserialize;

use super::slot;
use crate::config::Settings;
use crate::wire::{self, DatabaseResult, Purpose};

const SLOT: &str = "replication slot";
/// The time for the server to notice that the stopped task has closed its stream.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Deserialize)]
struct Ids {
    slot: Option<String>,
    other_slots: Vec<String>,
    publication: Option<String>,
}

/// The slot comes first, because it cannot be read without the publication.
pub(crate) async fn list(settings: &Settings) -> DatabaseResult<Vec<Resource>> {
    let replication = &settings.replication;
    let Some(publication) = replication.streamed_publication() else { return Ok(Vec::new()) };
    // A slot exists on one server, whereas a publication is also on its standbys. A slot's id is a
    // hash, because its name may come from a config provider.
    let query = format!(
        "WITH slots AS (SELECT slot_name = '{}' AS is_own, encode(sha256(textsend(concat(
                extract(epoch FROM pg_postmaster_start_time()), '/', slot_name))), 'hex') AS id
            FROM pg_replication_slots WHERE database = current_database() AND plugin = 'pgoutput')
        SELECT (SELECT id FROM slots WHERE is_own) AS slot,
            ARRAY(SELECT id FROM slots WHERE NOT is_own) AS other_slots,
            (SELECT concat_ws('/', system_identifier, d.oid, p.oid)
                FROM pg_publication p, pg_database d, pg_control_system()
                WHERE pubname = {} AND datname = current_database()
                    AND pg_has_role(pubowner, 'USAGE')) AS publication",
        replication.slot,
        quote_literal(publication)
    );
    let mut connection = wire::connect(settings, Purpose::Queries).await?;
    let ids: Ids = connection.row(&query).await?;
    connection.close().await;
    let slot = ids.slot.map(|id| Resource {
        id,
        kind: SLOT.to_owned(),
        name: replication.slot.clone(),
        statement: slot::drop_statement(replication),
        related: Vec::new(),
    });
    let publication = ids.publication.map(|id| Resource {
        id,
        kind: "publication".to_owned(),
        name: publication.to_owned(),
        statement: format!("DROP PUBLICATION {}", quote_identifier(publication)),
        related: ids.other_slots,
    });
    Ok(slot.into_iter().chain(publication).collect())
}

pub(crate) async fn remove(settings: &Settings, resource: &Resource) -> DatabaseResult<()> {
    let Resource { kind, name, statement, .. } = resource;
    let mut connection = wire::connect(settings, Purpose::Queries).await?;
    if kind == SLOT {
        slot::read_released(&mut connection, &settings.replication, RELEASE_TIMEOUT).await?;
    }
    let dropped = connection.execute(statement).await;
    connection.close().await;
    dropped.map_err(|error| error.context(format_args!("drop {kind} {name}")))?;
    tracing::info!("dropped {kind} {name}");
    Ok(())
}
