//! Feeds the replication stream to the decoder, and adds heartbeats.

use std::sync::Arc;
use std::time::Duration;
use std::{mem, vec};

use connect_api::source::OffsetMap;
use connect_api::{Record, Result};
use tokio::time::{Instant, timeout_at};

use crate::clock;
use crate::events::{Decoder, Envelopes, TableDefinition};
use crate::position::Position;
use crate::server::{catalog, failure};
use crate::wire::pgoutput::{Message, Relation};
use crate::wire::{self, Connection, DatabaseResult, Purpose, Received, ReplicationStream};

pub(super) struct Streaming {
    pub(super) stream: ReplicationStream,
    envelopes: Arc<Envelopes>,
    decoder: Decoder,
    received: vec::IntoIter<Received>,
    /// The connection for the catalog and heartbeat queries; opened on demand.
    queries: Option<Connection>,
    /// The transaction of the last lookup in this poll, whose other tables need no new checks.
    visible_xid: Option<u32>,
    next_heartbeat: Option<Instant>,
    /// The position of the last offset that was returned.
    reported: Option<Position>,
}

impl Streaming {
    pub(super) fn new(
        stream: ReplicationStream,
        envelopes: Arc<Envelopes>,
        decoder: Decoder,
    ) -> Self {
        let next_heartbeat =
            envelopes.settings.replication.heartbeat_interval.map(|_| Instant::now());
        let received = vec::IntoIter::default();
        Self {
            stream,
            envelopes,
            decoder,
            received,
            queries: None,
            visible_xid: None,
            next_heartbeat,
            reported: None,
        }
    }

    /// Returns as soon as there are records, with the offset after them if it is new. Progress
    /// without records waits for the deadline, so other tables cause few offset commits.
    pub(super) async fn poll(
        &mut self,
        deadline: Instant,
    ) -> Result<(Vec<Record>, Option<OffsetMap>)> {
        let deadline = self.next_heartbeat.map_or(deadline, |next| next.min(deadline));
        self.visible_xid = None;
        self.decoder.set_time(clock::now_ns());
        loop {
            if self.received.as_slice().is_empty() {
                let Ok(batch) = timeout_at(deadline, self.stream.next_batch()).await else { break };
                let slot = &self.envelopes.settings.replication.slot;
                let batch = batch.map_err(|it| it.context(format_args!("stream from slot {slot}")));
                self.received = batch.map_err(failure)?.into_iter();
                self.decoder.set_time(clock::now_ns());
            }
            self.decode_received().await?;
            if !self.decoder.records.is_empty() || Instant::now() >= deadline {
                break;
            }
        }
        if let Some(interval) = self.envelopes.settings.replication.heartbeat_interval
            && self.next_heartbeat.is_some_and(|next| next <= Instant::now())
        {
            self.add_heartbeat(interval).await;
        }
        let position = self.decoder.position();
        let is_new = self.reported.replace(position) != Some(position);
        Ok((mem::take(&mut self.decoder.records), is_new.then(|| self.decoder.offset())))
    }

    async fn decode_received(&mut self) -> Result<()> {
        while self.decoder.records.len() < self.envelopes.settings.batch_records_max {
            match self.received.next() {
                None => break,
                Some(Received::Progress(lsn)) => self.decoder.advance(lsn),
                Some(Received::Data(lsn, data)) => match Message::parse(data).map_err(failure)? {
                    Message::Relation(relation) => {
                        let definition = self.look_up(&relation).await.map_err(|error| {
                            failure(error.context(format_args!("look up table {}", relation.name)))
                        })?;
                        self.decoder.define(relation.id, definition.as_ref())?;
                    }
                    message => self.decoder.decode(lsn, message)?,
                },
            }
        }
        Ok(())
    }

    async fn look_up(&mut self, relation: &Relation) -> DatabaseResult<Option<TableDefinition>> {
        let settings = Arc::clone(&self.envelopes.settings);
        if !settings.is_captured(&relation.name)? {
            return Ok(None);
        }
        let publication = &settings.replication.publication;
        let xid = self.decoder.xid();
        if self.visible_xid.replace(xid) == Some(xid)
            && let Some(connection) = &mut self.queries
        {
            return catalog::streamed(connection, relation, publication).await.map(Some);
        }
        let connection = self.queries().await?;
        catalog::wait_until_visible(connection, xid).await?;
        catalog::streamed(connection, relation, publication).await.map(Some)
    }

    async fn add_heartbeat(&mut self, interval: Duration) {
        if let Some(query) = self.envelopes.settings.replication.heartbeat_query.clone()
            && let Err(error) = async { self.queries().await?.execute(&query).await }.await
        {
            tracing::warn!("run heartbeat.action.query: {error}");
            self.queries = None;
        }
        self.decoder.records.push(self.envelopes.heartbeat(clock::now_ns()));
        self.next_heartbeat = Some(Instant::now() + interval);
    }

    async fn queries(&mut self) -> DatabaseResult<&mut Connection> {
        // The server or a firewall may have closed the idle connection.
        if let Some(mut connection) = self.queries.take()
            && connection.execute("").await.is_ok()
        {
            return Ok(self.queries.insert(connection));
        }
        Ok(self.queries.insert(wire::connect(&self.envelopes.settings, Purpose::Queries).await?))
    }
}
