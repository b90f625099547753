//! Records: pages, live updates, details and downloads.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::Query;
use axum::http::Version;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use record_text::Subjects;
use record_text::decoder::Decoders;
use record_text::line::State;
use serde::Deserialize;

use crate::error::{ApiError, Result};
use crate::http::Caller;
use crate::http::events::{self, Sink};
use crate::json::Long;
use crate::records::{Details, Entry, Export, Follow, Format, Reader, Search, Selection, Source};

/// The place of one record.
#[derive(Deserialize)]
pub(super) struct RecordQuery {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

#[derive(Deserialize)]
pub(super) struct SearchBody {
    cursor: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct ExportQuery {
    format: Format,
}

#[derive(Deserialize)]
#[serde(tag = "part", rename_all = "lowercase")]
pub(super) enum PartQuery {
    Key,
    Value,
    /// The whole record, as a line of an export.
    Record,
}

/// Sends the event `command`, then `page` until the page is complete.
pub(super) async fn search(
    caller: Caller,
    Query(mut selection): Query<Selection>,
    Json(body): Json<SearchBody>,
) -> Response {
    selection.cursor = body.cursor;
    selection.subjects = caller.subjects().map(Arc::new);
    events::stream(|sink| async move {
        let reader = open(&caller, &selection, false, &sink).await?;
        let mut search = Search::start(reader, &selection).await?;
        loop {
            search = search.step().await?;
            let report = search.report();
            sink.send("page", &report).await?;
            if report.is_complete {
                return Ok(());
            }
        }
    })
}

/// Sends the events `command` and `cursor`, then `update`. No record written after the first update
/// is missed.
pub(super) async fn follow(caller: Caller, Query(mut selection): Query<Selection>) -> Response {
    selection.subjects = caller.subjects().map(Arc::new);
    events::stream(|sink| async move {
        let reader = open(&caller, &selection, true, &sink).await?;
        let mut follow = Follow::start(reader, &selection).await?;
        let mut cursor = None;
        loop {
            // The cursor changes only when the topic gets more partitions.
            let previous = std::mem::replace(&mut cursor, follow.cursor()?);
            if cursor != previous {
                sink.send("cursor", &cursor).await?;
            }
            sink.send("update", &follow.report()).await?;
            follow = follow.step().await?;
        }
    })
}

/// Counts the offsets that an export would read.
pub(super) async fn count(
    caller: Caller,
    Query(selection): Query<Selection>,
) -> Result<Json<Long>> {
    let reader = Reader::open(&caller.clients.admin, &selection.topic).await?;
    Ok(Json(Long(Export::start(reader, &selection, Format::Csv).await?.offset_count())))
}

pub(super) async fn export(
    caller: Caller,
    Query(mut selection): Query<Selection>,
    Query(ExportQuery { format }): Query<ExportQuery>,
    version: Version,
) -> Result<Response> {
    // Without chunks, an interrupted response looks complete.
    if version == Version::HTTP_10 {
        return Err(ApiError::bad_request(
            "an export needs HTTP/1.1; configure the proxy (nginx: proxy_http_version 1.1)",
        ));
    }
    let reader = Reader::open(&caller.clients.admin, &selection.topic).await?;
    selection.subjects = caller.subjects().map(Arc::new);
    let export = Export::start(reader, &selection, format).await?;
    let name = format!("{}.{}", selection.topic, format.extension());
    Ok(attachment(&name, Body::from_stream(export.into_stream().await?)))
}

pub(super) async fn describe(
    caller: Caller,
    Query(record): Query<RecordQuery>,
    Query(decoders): Query<Decoders>,
) -> Result<Json<Details>> {
    let decoders = decoders.for_topic(&record.topic).with_subjects(caller.subjects().map(Arc::new));
    Ok(Json(record.read(&caller, move |entry| Details::new(entry, &decoders)).await?))
}

pub(super) async fn download(
    caller: Caller,
    Query(record): Query<RecordQuery>,
    Query(part): Query<PartQuery>,
) -> Result<Response> {
    let key = |entry: &Entry<'_>| entry.record.key.map(Vec::from);
    let value = |entry: &Entry<'_>| entry.record.value.map(Vec::from);
    let (ending, bytes) = match part {
        PartQuery::Key => ("key.bin", record.read(&caller, key).await?),
        PartQuery::Value => ("value.bin", record.read(&caller, value).await?),
        PartQuery::Record => ("jsonl", Some(record.line(&caller, caller.subjects(), None).await?)),
    };
    let bytes = bytes.ok_or_else(|| ApiError::not_found("this part of the record is null"))?;
    let RecordQuery { topic, partition, offset } = record;
    Ok(attachment(&format!("{topic}-{partition}-{offset}.{ending}"), bytes.into()))
}

impl RecordQuery {
    /// The record as a line of an export. `state` replaces the state of a record that is no marker.
    pub(super) async fn line(
        &self,
        caller: &Caller,
        subjects: Option<Subjects>,
        state: Option<State>,
    ) -> Result<Vec<u8>> {
        let mut reader = Reader::open(&caller.clients.admin, &self.topic).await?;
        let topic = Arc::clone(&reader.topic);
        let write = move |entry: &Entry<'_>| {
            let state = state.filter(|_| !entry.state.is_control()).unwrap_or(entry.state);
            let (source, mut line) =
                (Source { topic: &topic, subjects: subjects.as_ref() }, Vec::new());
            source.write_line(&Entry { state, ..*entry }, &mut line).map(|()| line)
        };
        Ok(reader.record((self.partition, self.offset), write).await??)
    }

    async fn read<T: Send + 'static>(
        &self,
        caller: &Caller,
        convert: impl Fn(&Entry<'_>) -> T + Send + 'static,
    ) -> Result<T> {
        let mut reader = Reader::open(&caller.clients.admin, &self.topic).await?;
        reader.record((self.partition, self.offset), convert).await
    }
}

async fn open(
    caller: &Caller,
    selection: &Selection,
    is_live: bool,
    sink: &Sink,
) -> Result<Reader> {
    let reader = Reader::open(&caller.clients.admin, &selection.topic).await?;
    let arguments = selection.arguments(is_live);
    let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
    let command = caller.settings.command("console-consumer", &arguments);
    sink.send("command", &command).await?;
    Ok(reader)
}

/// A file that a browser saves and never renders. The name of an existing topic needs no escaping.
fn attachment(name: &str, body: Body) -> Response {
    let disposition = format!("attachment; filename=\"{name}\"");
    let headers = [(CONTENT_TYPE, "application/octet-stream"), (CONTENT_DISPOSITION, &disposition)];
    (headers, body).into_response()
}
