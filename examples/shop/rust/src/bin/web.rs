//! The web server: publishes the actions of visitors.
//!
//! The visitor is the key: the same key comes to the same partition, so a visitor's events keep
//! their order. All go through one producer with acks=all, which never writes a record twice nor
//! out of order when it has to try again. With acks=1 a purchase could be lost with the broker
//! that took it, with acks=0 on the way there.

use std::time::Duration;

use anyhow::Result;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Json, Router};
use jiff::Timestamp;
use klamm_client::Record;
use klamm_client::producer::{Acks, Delivery, Producer};
use serde_json::json;
use shop::{Event, TOPIC, connect, setting};
use tokio::net::TcpListener;
use uuid::Uuid;

type Visit = Path<(String, String, String)>;
type Failure = (StatusCode, String);

#[tokio::main]
async fn main() -> Result<()> {
    let producer = Producer::builder(&connect().await?)
        .acks(Acks::All)
        .max_block(Duration::from_secs(10))
        .delivery_timeout(Duration::from_secs(10))
        .build()?;
    let visits = Router::new()
        .route("/{visitor}/{action}/{product}", post(visit))
        .with_state(producer.clone());
    let address = format!("127.0.0.1:{}", setting("PORT", "8080"));
    let listener = TcpListener::bind(&address).await?;
    println!("web: visits are welcome: POST http://{address}/VISITOR/ACTION/PRODUCT");
    let stopped = async { _ = tokio::signal::ctrl_c().await };
    axum::serve(listener, visits)
        .with_graceful_shutdown(stopped)
        .await?;
    producer.close().await?;
    Ok(())
}

async fn visit(
    State(producer): State<Producer>,
    Path((visitor, action, product)): Visit,
) -> Result<Response, Failure> {
    let is_purchase = match action.as_str() {
        "view" | "cart" => false,
        "purchase" => true,
        _ => return Ok(StatusCode::NOT_FOUND.into_response()),
    };
    let written = publish(&producer, visitor, action, product)
        .await
        .map_err(unavailable)?;
    if !is_purchase {
        // Asynchronous: nobody waits for the broker. A crash of this server loses what it had not
        // sent yet.
        return Ok(StatusCode::ACCEPTED.into_response());
    }
    // Synchronous: the visitor gets an answer when the broker has the purchase, and an error when
    // it may not have it.
    let written = written.await.map_err(unavailable)?;
    let place = json!({ "partition": written.partition, "offset": written.offset });
    Ok((StatusCode::CREATED, Json(place)).into_response())
}

/// Returns when the event is queued; whether the broker has it is known later.
async fn publish(
    producer: &Producer,
    visitor: String,
    action: String,
    product: String,
) -> klamm_client::Result<Delivery> {
    let time = Timestamp::now().as_millisecond();
    let event = Event {
        id: Uuid::new_v4(),
        visitor,
        action,
        product,
        time,
    };
    let value = json!(event).to_string();
    producer
        .send(Record::new(TOPIC, value).with_key(event.visitor))
        .await
}

fn unavailable(error: klamm_client::Error) -> Failure {
    (StatusCode::SERVICE_UNAVAILABLE, error.to_string())
}
