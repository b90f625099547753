//! Producing records from a form, a file, or a record that was found.

use axum::Json;
use axum::extract::{DefaultBodyLimit, Query};
use bytes::Bytes;
use inspection::topic_owner::TopicOwner;
use record_text::line::{self, Placement, Schemas, State};
use schema::Part;
use serde::Deserialize;
use terminal::measures::count_of;

use super::records::RecordQuery;
use crate::audit;
use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::records::{Import, Layout, Produced, Reader, decode, encode, produce};

pub(super) const BODY_LIMIT: DefaultBodyLimit = DefaultBodyLimit::max(16 << 20);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Destination {
    topic: String,
    partition: Option<i32>,
    #[serde(default)]
    placement: Placement,
    /// Off by default, because retention would delete old records at once.
    #[serde(default)]
    keeps_timestamps: bool,
    /// Whether plain data may be written to a topic that has a schema.
    #[serde(default)]
    ignores_schemas: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InputQuery {
    layout: Layout,
    /// Whether keys are JSON, which is encoded with the latest version of the topic's subject.
    #[serde(default)]
    encodes_keys: bool,
    #[serde(default)]
    encodes_values: bool,
}

pub(super) async fn upload(
    caller: Caller,
    Query(destination): Query<Destination>,
    Query(input): Query<InputQuery>,
    body: Bytes,
) -> Result<Json<Produced>> {
    let (reader, mut import) = destination.read(&caller, input.layout, body).await?;
    for part in [Part::Key, Part::Value] {
        if part.choose(input.encodes_keys, input.encodes_values) {
            encode(&caller.schema_registry()?, &mut import.records, part).await?;
        }
    }
    let action = format!("Produce {}", count_of(import.records.len(), "record"));
    destination.write(&caller, &action, (reader, import)).await
}

/// The record does not pass through the page, which may have shown only its beginning.
pub(super) async fn replay(
    caller: Caller,
    Query(source): Query<RecordQuery>,
    Json(destination): Json<Destination>,
) -> Result<Json<Produced>> {
    // The user has chosen this record, so it is replayed even if its transaction was aborted.
    let subjects = caller.subjects().filter(|_| !destination.ignores_schemas);
    let line = source.line(&caller, subjects, Some(State::Plain)).await?;
    let read = destination.read(&caller, Layout::Jsonl, line.into()).await?;
    let action =
        format!("Replay offset {} of {}-{}", source.offset, source.topic, source.partition);
    destination.write(&caller, &action, read).await
}

impl Destination {
    async fn read(
        &self,
        caller: &Caller,
        layout: Layout,
        input: Bytes,
    ) -> Result<(line::Reader, Import)> {
        let topic = &self.topic;
        if let Some(owner) = TopicOwner::of(topic).filter(|_| TopicOwner::is_platform(topic)) {
            let (content, tool) = (owner.content(), "klamm console-producer");
            let message = format!("{topic} has {content}, so only `{tool}` writes to it");
            return Err(ApiError::bad_request(message));
        }
        let partition_count =
            Reader::open(&caller.clients.admin, topic).await?.topic.partitions.len();
        let schemas = match caller.subjects() {
            subjects if self.ignores_schemas => Schemas::Ignored(subjects),
            Some(subjects) => Schemas::checked(subjects, topic, true).await.map_err(|error| {
                ApiError::unavailable(format!("{error}, so the topic's schemas are unknown"))
            })?,
            None => Schemas::Unknown,
        };
        let mut reader = line::Reader::new(topic, partition_count, schemas);
        reader.template.partition = self.partition;
        reader.placement =
            if self.partition.is_some() { Placement::Ignore } else { self.placement };
        let parsed =
            decode(move |_| Import::parse(&mut reader, layout, &input).map(|it| (reader, it)));
        Ok(parsed.await??)
    }

    async fn write(
        self,
        caller: &Caller,
        action: &str,
        (reader, mut import): (line::Reader, Import),
    ) -> Result<Json<Produced>> {
        for (number, record) in (1..).zip(&mut import.records) {
            reader
                .admit(record)
                .map_err(|error| ApiError::conflict(format!("record {number}: {error}")))?;
            record.timestamp = record.timestamp.filter(|_| self.keeps_timestamps);
        }
        let (admin, topic) = (caller.clients.admin.clone(), self.topic);
        let description = format!("{action} to {topic}");
        let producing = async move { produce(&admin, &topic, import).await };
        Ok(Json(audit::logged(caller, &description, producing).await?))
    }
}
