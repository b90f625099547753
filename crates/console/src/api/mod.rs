//! The JSON API: the route table, and one file of handlers per resource.
//!
//! Invariant: ids travel in query parameters or bodies, never in paths, where browsers and proxies
//! would rewrite `..` and `%2F`.

mod acls;
mod configs;
mod connectors;
mod overview;
mod session;
mod topics;
mod transactions;

use axum::Json;

use crate::http::{Class, Route};

pub(crate) fn routes() -> Vec<Route> {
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
        Route::get("/api/transactions", Class::View, transactions::list),
        Route::get("/api/acls", Class::View, acls::list),
        Route::get("/api/connectors", Class::View, connectors::list),
        Route::get("/api/connector", Class::View, connectors::describe),
    ]
}
