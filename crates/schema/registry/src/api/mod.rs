//! The REST API as a pure function: a request and a snapshot of the store give a response, and the
//! changes that must be appended before it is sent.
//!
//! Not the job of this module: HTTP, and whether the snapshot is current.

mod contracts;
mod deletion;
pub(crate) mod error;
mod registration;
mod request;
mod schemas;
mod settings;
mod subjects;
#[cfg(test)]
mod tests;

use schema_formats::{Format, Level};
use serde_json::{Value, json};

use crate::store::{Change, Mode, Store, Subject};
use error::{ApiError, ApiResult, METHOD_NOT_ALLOWED, NOT_FOUND};
pub(crate) use request::Request;

/// The configuration of the instance.
#[derive(Debug, Clone)]
pub(crate) struct Policy {
    pub(crate) default_level: Level,
    pub(crate) is_mode_mutable: bool,
    pub(crate) cluster_id: String,
    pub(crate) group_id: String,
}

#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) body: String,
    pub(crate) changes: Vec<Change>,
}

struct Call<'a> {
    store: &'a Store,
    policy: &'a Policy,
    request: &'a Request,
}

/// A route's handler for `GET`, `POST`, `PUT` and `DELETE`.
type Handler<'a> = Option<&'a dyn Fn() -> ApiResult<Outcome>>;

pub(crate) fn handle(store: &Store, policy: &Policy, request: &Request) -> ApiResult<Outcome> {
    let call = Call { store, policy, request };
    match Vec::from_iter(request.segments.iter().map(String::as_str))[..] {
        [] => call.dispatch(Some(&|| respond(json!({}))), Some(&|| respond(json!({}))), None, None),
        ["subjects"] => call.get(&|| call.list_subjects()),
        ["subjects", name, ref rest @ ..] => call.route_subject(&call.aliased(name), rest),
        ["schemas", ref rest @ ..] => call.route_schemas(rest),
        ["compatibility", "subjects", name, "versions", ref version @ ..] if version.len() < 2 => {
            let check = || call.check_compatibility(&call.aliased(name), version.first().copied());
            call.dispatch(None, Some(&check), None, None)
        }
        ["config", ref name @ ..] if name.len() < 2 => {
            let it = &request.subject(name.first().unwrap_or(&""));
            let (get, put) = (|| call.get_config(it), || call.put_config(it));
            call.dispatch(Some(&get), None, Some(&put), Some(&|| call.delete_config(it)))
        }
        ["mode", ref name @ ..] if name.len() < 2 => {
            let it = &request.subject(name.first().unwrap_or(&""));
            let (get, put) = (|| call.get_mode(it), || call.put_mode(it));
            call.dispatch(Some(&get), None, Some(&put), Some(&|| call.delete_mode(it)))
        }
        ["contexts"] => call.get(&|| call.list_contexts()),
        ["contexts", name] => call.dispatch(None, None, None, Some(&|| call.delete_context(name))),
        ["v1", "metadata", "highest-ids"] => call.get(&|| respond(store.highest_ids())),
        ["v1", "metadata", "id"] => {
            let clusters = json!({
                "kafka-cluster": policy.cluster_id,
                "schema-registry-cluster": policy.group_id,
            });
            call.get(&|| respond(json!({"scope": {"path": [], "clusters": clusters}, "id": ""})))
        }
        _ => Err(no_route()),
    }
}

impl Call<'_> {
    fn route_subject(&self, subject: &Subject, rest: &[&str]) -> ApiResult<Outcome> {
        match *rest {
            [] => self.dispatch(
                None,
                Some(&|| self.look_up(subject)),
                None,
                Some(&|| self.delete_subject(subject)),
            ),
            ["metadata"] => self.get(&|| self.latest_with_metadata(subject)),
            ["versions"] => self.dispatch(
                Some(&|| self.list_versions(subject)),
                Some(&|| self.register(subject)),
                None,
                None,
            ),
            ["versions", it] => {
                let (get, delete) =
                    (|| self.get_version(subject, it), || self.delete_version(subject, it));
                self.dispatch(Some(&get), None, None, Some(&delete))
            }
            ["versions", it, "schema"] => self.get(&|| self.get_version_text(subject, it)),
            ["versions", it, "referencedby"] => self.get(&|| self.list_referrers(subject, it)),
            _ => Err(no_route()),
        }
    }

    fn route_schemas(&self, rest: &[&str]) -> ApiResult<Outcome> {
        match *rest {
            [] => self.get(&|| self.list_schemas()),
            ["types"] => self.get(&|| respond(Format::ALL.map(Format::name).to_vec())),
            ["ids", id] => self.get(&|| self.get_by_id(id)),
            ["ids", id, "schema"] => self.get(&|| self.get_text_by_id(id)),
            ["ids", id, "subjects"] => self.get(&|| self.list_subjects_of_id(id)),
            ["ids", id, "versions"] => self.get(&|| self.list_versions_of_id(id)),
            ["guids", guid] => self.get(&|| self.get_by_guid(guid)),
            ["guids", guid, "ids"] => self.get(&|| self.list_ids_of_guid(guid)),
            _ => Err(no_route()),
        }
    }

    fn get(&self, handler: &dyn Fn() -> ApiResult<Outcome>) -> ApiResult<Outcome> {
        self.dispatch(Some(handler), None, None, None)
    }

    fn dispatch(
        &self,
        get: Handler<'_>,
        post: Handler<'_>,
        put: Handler<'_>,
        delete: Handler<'_>,
    ) -> ApiResult<Outcome> {
        let handler = match self.request.method.as_str() {
            "GET" | "HEAD" => get,
            "POST" => post,
            "PUT" => put,
            "DELETE" => delete,
            _ => None,
        };
        handler.ok_or_else(|| ApiError::new(METHOD_NOT_ALLOWED, "HTTP 405 Method Not Allowed"))?()
    }

    /// The subject of a path segment, or the one that it is an alias for, except in its import.
    fn aliased(&self, name: &str) -> Subject {
        let subject = self.request.subject(name);
        let is_import = self.store.own_mode(&subject) == Some(Mode::Import);
        self.store.alias_target(&subject).filter(|_| !is_import).unwrap_or(subject)
    }
}

/// Whether a request by id names a subject that does not have the id. A later record may give it.
pub(crate) fn is_ambiguous(store: &Store, policy: &Policy, request: &Request) -> bool {
    Call { store, policy, request }.lacks_named_subject()
}

fn respond(body: impl Into<Value>) -> ApiResult<Outcome> {
    respond_after(Vec::new(), body)
}

fn respond_after(changes: Vec<Change>, body: impl Into<Value>) -> ApiResult<Outcome> {
    Ok(Outcome { body: print(&body.into()), changes })
}

/// Faster than `to_string`, which passes every fragment through a formatter.
fn print(body: &Value) -> String {
    serde_json::to_string(body).expect("the keys of a JSON value are strings")
}

/// Python's serializers probe `/associations`, and tolerate only this status.
fn no_route() -> ApiError {
    ApiError::new(NOT_FOUND, "HTTP 404 Not Found")
}
