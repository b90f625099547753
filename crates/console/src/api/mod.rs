//! The JSON API: the route table, and one file of handlers per resource.
//!
//! Invariant: ids travel in query parameters or bodies, never in paths, where browsers and proxies
//! would rewrite `..` and `%2F`.

mod acls;
mod balancer;
mod changes;
mod configs;
mod connectors;
mod groups;
mod overview;
mod produce;
mod quotas;
mod records;
mod replica_map;
mod schemas;
mod session;
mod topics;
mod transactions;

use axum::Json;
use axum::handler::Handler;

use crate::http::{Class, Route};

pub(crate) fn routes() -> Vec<Route> {
    let upload = produce::upload.layer(produce::BODY_LIMIT);
    vec![
        Route::get("/api/session", Class::SignIn, session::describe),
        Route::post("/api/session", Class::SignIn, session::open),
        Route::post("/api/session/end", Class::View, session::close),
        Route::get("/api/routes", Class::View, async || Json(routes())),
        Route::get("/api/events", Class::View, overview::events),
        Route::get("/api/overview", Class::View, overview::describe),
        Route::get("/api/node/config", Class::View, configs::of_broker),
        Route::get("/api/topics", Class::View, topics::list),
        Route::get("/api/topic", Class::View, topics::describe),
        Route::get("/api/topic/config", Class::View, configs::of_topic),
        Route::get("/api/map", Class::View, replica_map::describe),
        Route::get("/api/balancer", Class::View, balancer::describe),
        Route::get("/api/balancer/plan", Class::View, balancer::plan),
        Route::get("/api/groups", Class::View, groups::list),
        Route::get("/api/group", Class::View, groups::describe),
        Route::get("/api/transactions", Class::View, transactions::list),
        Route::get("/api/acls", Class::View, acls::list),
        Route::get("/api/quotas", Class::View, quotas::list),
        Route::get("/api/connectors", Class::View, connectors::list),
        Route::get("/api/connector", Class::View, connectors::describe),
        Route::get("/api/connector/plugins", Class::View, connectors::plugins),
        Route::post("/api/connector/config", Class::RecordsChange, connectors::config),
        Route::get("/api/schemas", Class::View, schemas::list),
        Route::get("/api/schema", Class::View, schemas::describe),
        Route::post("/api/records/search", Class::Records, records::search),
        Route::get("/api/records/follow", Class::Records, records::follow),
        Route::get("/api/records/count", Class::Records, records::count),
        Route::get("/api/records/export", Class::Records, records::export),
        Route::post("/api/records/produce", Class::RecordsChange, upload),
        Route::get("/api/record", Class::Records, records::describe),
        Route::get("/api/record/download", Class::Records, records::download),
        Route::post("/api/record/replay", Class::RecordsChange, produce::replay),
        Route::post("/api/changes/preview", Class::Change, changes::preview),
        Route::post("/api/changes/apply", Class::Change, changes::apply),
    ]
}
