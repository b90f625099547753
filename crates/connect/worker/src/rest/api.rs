//! The state that request handlers share.
//!
//! The server accepts requests before the herder exists. A request then waits for the part that it
//! needs, or fails with 503 while Kafka is unreachable.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use connect_tasks::host::Host;
use hyper::StatusCode;
use tokio::sync::watch;

use super::loggers::Loggers;
use super::response::{RestError, RestResult};
use crate::herder::Herder;

#[derive(Clone)]
pub(crate) struct Api {
    pub startup: watch::Receiver<Startup>,
    pub loggers: Arc<Loggers>,
}

/// The progress of a worker's startup.
#[derive(Default)]
pub(crate) struct Startup {
    /// The reason why the worker cannot connect to Kafka or join its group.
    pub problem: Option<String>,
    pub cluster_id: Option<String>,
    pub services: Option<Services>,
    /// Whether the worker has joined its group, or created the connectors of its files.
    pub is_complete: bool,
}

#[derive(Clone)]
pub(crate) struct Services {
    pub herder: Herder,
    pub host: Arc<dyn Host>,
}

impl Api {
    pub(super) async fn cluster_id(&self) -> RestResult<String> {
        self.wait_for(|startup| startup.cluster_id.clone()).await
    }

    pub(super) async fn services(&self) -> RestResult<Services> {
        self.wait_for(|startup| startup.services.clone()).await
    }

    async fn wait_for<T>(&self, part: fn(&Startup) -> Option<T>) -> RestResult<T> {
        let unavailable = |message: &str| RestError::new(StatusCode::SERVICE_UNAVAILABLE, message);
        let mut receiver = self.startup.clone();
        let startup = receiver.wait_for(|it| it.problem.is_some() || part(it).is_some()).await;
        let startup = startup.map_err(|_| unavailable("Worker is shutting down."))?;
        part(&startup).ok_or_else(|| unavailable(&startup.message()))
    }
}

impl Startup {
    /// The explanation for clients while the startup is incomplete.
    pub(crate) fn message(&self) -> String {
        let problem = self.problem.as_ref().map(|problem| format!(" {problem}"));
        format!("Worker is still starting up.{}", problem.unwrap_or_default())
    }
}

impl FromRequestParts<Api> for Herder {
    type Rejection = RestError;

    async fn from_request_parts(_: &mut Parts, api: &Api) -> RestResult<Self> {
        Ok(api.services().await?.herder)
    }
}
