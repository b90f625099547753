//! The worker's version and health.

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hyper::StatusCode;

use crate::herder::Health;
use crate::rest::api::Api;
use crate::rest::response::{Fields, RestResult, json_response};

/// The release of Kafka whose API this is. Clients compare it to detect features.
const KAFKA_VERSION: &str = "4.3.1";

pub(super) async fn server_info(State(api): State<Api>) -> RestResult {
    let cluster_id = api.cluster_id().await?;
    Ok(json_response(Fields(vec![
        ("version", KAFKA_VERSION),
        ("commit", concat!("klamm-", env!("CARGO_PKG_VERSION"))),
        ("kafka_cluster_id", &cluster_id),
    ])))
}

pub(super) async fn health(State(api): State<Api>) -> Response {
    let services = {
        let startup = api.startup.borrow();
        startup.services.clone().filter(|_| startup.is_complete)
    };
    let health = match services {
        Some(services) => services.herder.health().await,
        None => Health::Starting,
    };
    let (code, status, message) = match health {
        Health::Healthy => {
            let message = "Worker has completed startup and is ready to handle requests.";
            (StatusCode::OK, "healthy", message.to_owned())
        }
        Health::Starting => {
            (StatusCode::SERVICE_UNAVAILABLE, "starting", api.startup.borrow().message())
        }
        Health::Unhealthy(reason) => {
            let message = format!(
                "Worker was unable to handle this request and may be unable to handle other \
                 requests. {reason}"
            );
            (StatusCode::INTERNAL_SERVER_ERROR, "unhealthy", message)
        }
    };
    (code, json_response(Fields(vec![("status", status), ("message", &message)]))).into_response()
}
