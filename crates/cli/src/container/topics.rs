//! Creates the topics of `KAFKA_CREATE_TOPICS` in the background. Existing topics are not changed.

use std::thread;

use anyhow::Result;
use client::Admin;
use client::admin::NewTopic;
use config::BrokerConfig;
use protocol::{Backoff, ErrorCode};
use tracing::{error, info, warn};

use crate::server;

const BACKOFF: Backoff = Backoff::from_millis(250, 60_000);

pub(super) fn start_creation(mut topics: Vec<NewTopic>, config: BrokerConfig) {
    thread::spawn(move || {
        let mut failure_count = 0;
        while let Err(error) = create(&mut topics, &config) {
            warn!("create the topics of KAFKA_CREATE_TOPICS: {error:#}; retrying");
            failure_count += 1;
            thread::sleep(BACKOFF.delay(failure_count));
        }
    });
}

/// Leaves in `topics` those to retry, and fails if there are any.
fn create(topics: &mut Vec<NewTopic>, config: &BrokerConfig) -> Result<()> {
    let builder = server::own_cluster(config)?;
    let outcomes = tools::cluster::run(async {
        Ok(Admin::new(&builder.connect().await?)?.create_topics(topics).await)
    })?;
    let mut result = Ok(());
    for (name, outcome) in outcomes {
        match outcome.map_err(|error| (error.code(), error)) {
            Ok(()) => info!("created topic {name} of KAFKA_CREATE_TOPICS"),
            Err((Some(ErrorCode::TOPIC_ALREADY_EXISTS), _)) => {}
            // The other brokers may still be starting.
            Err((None | Some(ErrorCode::INVALID_REPLICATION_FACTOR), error)) => {
                result = Err(error.into());
                continue;
            }
            Err((_, error)) => error!("create topic {name} of KAFKA_CREATE_TOPICS: {error}"),
        }
        topics.retain(|topic| topic.name != name);
    }
    result
}
