//! Lists, alters and resets the offsets of a source connector (KIP-875).
//!
//! A field that equals a provided value is shown and accepted as its variable.

use connect_api::source::{OffsetMap, SourceConnector};
use connect_api::{Error, Result};
use serde_json::value::RawValue;

use crate::connector::ConfiguredConnector;
use crate::host::ConnectorOffset;
use crate::kafka::kafka_error;
use crate::offsets::{ConnectorOffsets, OffsetChange, json};

pub(super) async fn list(connector: &ConfiguredConnector) -> Result<Vec<ConnectorOffset>> {
    let hidden: Vec<_> = provided_values(connector).map(|(text, value)| (value, text)).collect();
    let show =
        |map| json::encode(&substitute(&map, &hidden)).map(|it| RawValue::from_string(it).ok());
    let offsets = ConnectorOffsets::open(connector, &connector.name).await?.offsets().await?;
    let shown = offsets
        .into_iter()
        .map(|it| Ok(ConnectorOffset { partition: show(it.partition)?, offset: show(it.offset)? }));
    shown.collect()
}

/// Returns whether the connector has checked the change.
pub(super) async fn modify(
    connector: &ConfiguredConnector,
    source: &dyn SourceConnector,
    requested: Option<Vec<ConnectorOffset>>,
) -> Result<bool> {
    let offsets = ConnectorOffsets::open(connector, &connector.name).await?;
    let changes: Vec<_> = match requested {
        Some(requested) => {
            requested.into_iter().map(|it| parse(connector, it)).collect::<Result<_>>()?
        }
        None => offsets.partitions().await?.into_iter().map(|it| (it, None)).collect(),
    };
    let is_checked = source.alter_offsets(connector.config(), &changes).await?;
    let mut transaction = None;
    if connector.worker.config.is_exactly_once() && !changes.is_empty() {
        let producer =
            transaction.insert(connector.producer(&connector.source_producer_properties(0))?);
        let begun = producer.init_transactions().await.and_then(|()| producer.begin_transaction());
        begun.map_err(kafka_error("begin transaction"))?;
    }
    offsets.commit(&changes, transaction.as_ref()).await?;
    Ok(is_checked)
}

fn parse(connector: &ConfiguredConnector, requested: ConnectorOffset) -> Result<OffsetChange> {
    let provided: Vec<_> = provided_values(connector).collect();
    let decode = |raw: Box<RawValue>| {
        json::decode(raw.get().as_bytes()).map(|map| substitute(&map, &provided))
    };
    let partition =
        requested.partition.ok_or_else(|| Error::failed("Partition objects cannot be null"))?;
    Ok((decode(partition)?, requested.offset.map(decode).transpose()?))
}

/// The original text and the value of each key that has variables.
fn provided_values(connector: &ConfiguredConnector) -> impl Iterator<Item = (&str, &str)> {
    let entries = connector.config().iter();
    entries.filter_map(|(key, value)| Some((connector.resolved.original(key)?, value.trim())))
}

fn substitute(map: &OffsetMap, replacements: &[(&str, &str)]) -> OffsetMap {
    let entries = map.entries().iter().cloned().map(|(name, value)| {
        let found = replacements.iter().find(|(from, _)| value.as_str() == Some(from));
        (name, found.map_or(value, |(_, to)| (*to).into()))
    });
    entries.collect()
}
