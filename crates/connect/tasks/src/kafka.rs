//! Connects to Kafka, creates topics, and translates the client's errors.

use std::fmt::Display;
use std::time::Duration;

use client::admin::NewTopic;
use client::exception::Exception;
use client::{Admin, Cluster, ErrorCode, Properties};
use connect_api::sink::TopicIds;
use connect_api::{Error, Result, TopicPartition};

/// The backoff before a failed call to Kafka is repeated.
pub(crate) const RETRY_BACKOFF: Duration = Duration::from_millis(250);

/// Fetches the confirmed topic ids of those partitions that exist.
pub(crate) async fn topic_ids(
    cluster: &Cluster,
    partitions: &[TopicPartition],
) -> client::Result<TopicIds> {
    let names = Vec::from_iter(partitions.iter().map(|it| it.topic.as_str()));
    let (metadata, mut ids) = (cluster.refresh_agreed(&names).await?, TopicIds::new());
    metadata.check_confirmed()?;
    for partition @ TopicPartition { topic: name, partition: index } in partitions {
        match metadata.topic_error(name) {
            None | Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
            Some(code) => return Err(client::topics::topic_error(name, code)),
        }
        let topic = metadata.topic(name).filter(|topic| topic.partition(*index).is_some());
        ids.extend(topic.map(|topic| (partition.clone(), topic.id)));
    }
    Ok(ids)
}

/// A cluster that connects on first use, on the current runtime, and logs unreachable nodes.
pub fn connect(properties: &Properties) -> Result<Cluster> {
    let builder = Cluster::builder(properties.get("bootstrap.servers").unwrap_or_default());
    let id = properties.get("client.id").unwrap_or_default().to_owned();
    let cluster = builder.properties(properties).build();
    let cluster = cluster.map_err(kafka_error(format!("create client {id}")))?;
    cluster.on_unreachable(move |address, error| {
        if error.to_string().contains(&address.to_string()) {
            tracing::warn!("{id}: {error}");
        } else {
            tracing::warn!("{id}: connect to {address}: {error}");
        }
    });
    cluster.on_wrong_advertised_address(|warning| tracing::warn!("{warning}"));
    Ok(cluster)
}

/// Translates the failure of `action`, for `map_err`.
pub fn kafka_error(action: impl Display) -> impl FnOnce(client::Error) -> Error {
    move |error| {
        let message = format!("{action}: {error}");
        if error.kind() == client::ErrorKind::Config {
            return Error::config(message);
        }
        let new = if error.is_retriable() { Error::retriable } else { Error::failed };
        new(message).with_class(Exception::from(error).qualified_class())
    }
}

/// Creates a topic unless it exists, which then needs no permission to create it. Returns whether
/// this call created it.
pub(crate) async fn ensure_topic(admin: &Admin, topic: &NewTopic) -> client::Result<bool> {
    if admin.describe_topics(&[&topic.name]).await.values().all(Result::is_ok) {
        return Ok(false);
    }
    match admin.create_topic(topic.clone()).await {
        Ok(()) => Ok(true),
        Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Repeats a call for as long as its error is retriable.
pub(crate) async fn retry<T, F: Future<Output = client::Result<T>>>(
    mut call: impl FnMut() -> F,
) -> client::Result<T> {
    loop {
        match call().await {
            Err(error) if error.is_retriable() => tracing::warn!("retrying a request: {error}"),
            result => return result,
        }
        tokio::time::sleep(RETRY_BACKOFF).await;
    }
}
