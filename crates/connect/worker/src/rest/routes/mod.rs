//! The paths of the REST API and their handlers.

mod configs;
mod lifecycle;
mod loggers;
mod offsets;
mod plugins;
mod resources;
mod root;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::{get, post, put};
use hyper::{Method, StatusCode};

use super::api::Api;
use super::response::{RestError, RestResult};

/// The operations of `listeners`.
pub(super) fn regular() -> Router<Api> {
    let connector = Router::new()
        .route("/", get(configs::info).delete(configs::delete))
        .route("/config", get(configs::get).put(configs::put).patch(configs::patch))
        .route("/tasks", get(configs::tasks).post(configs::put_tasks))
        .route("/fence", put(lifecycle::fence))
        .route("/status", get(lifecycle::status))
        .route("/pause", put(lifecycle::pause))
        .route("/resume", put(lifecycle::resume))
        .route("/stop", put(lifecycle::stop))
        .route("/restart", post(lifecycle::restart))
        .route("/tasks/{task}/status", get(lifecycle::task_status))
        .route("/tasks/{task}/restart", post(lifecycle::restart_task))
        .route("/topics", get(lifecycle::topics))
        .route("/topics/reset", put(lifecycle::reset_topics))
        .route("/resources", get(resources::list))
        .route("/resources/drop", post(resources::remove))
        .route("/offsets", get(offsets::get).patch(offsets::alter).delete(offsets::reset));
    Router::new()
        .route("/", get(root::server_info))
        .route("/health", get(root::health))
        .route("/connectors", get(configs::list).post(configs::create))
        .nest("/connectors/{connector}", connector)
        .route("/connector-plugins", get(plugins::list))
        .route("/connector-plugins/{plugin}/config", get(plugins::keys))
        .route("/connector-plugins/{plugin}/config/validate", put(plugins::validate))
}

/// The operations of `admin.listeners`.
pub(super) fn admin() -> Router<Api> {
    Router::new()
        .route("/admin/loggers", get(loggers::list))
        .route("/admin/loggers/{logger}", get(loggers::get).put(loggers::put))
}

/// Adds the responses for other paths and methods.
pub(super) fn finish(routes: Router<Api>, api: Api) -> Router {
    routes
        .fallback(async || RestError::from(StatusCode::NOT_FOUND))
        .method_not_allowed_fallback(other_method)
        // The service has limited the body already.
        .layer(DefaultBodyLimit::disable())
        .with_state(api)
}

/// The router adds the `Allow` header.
async fn other_method(method: Method) -> RestResult<()> {
    if method == Method::OPTIONS { Ok(()) } else { Err(StatusCode::METHOD_NOT_ALLOWED.into()) }
}
