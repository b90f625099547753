//! Creates the topics of `KAFKA_CREATE_TOPICS` in the background. Existing topics are not changed.

use std::thread;

use anyhow::Result;
use client::Admin;
use client::admin::NewTopic;
use daemon::OwnNode;
use protocol::ErrorCode;
use tracing::{error, info};

use super::retry;

pub(super) fn start_creation(mut topics: Vec<NewTopic>, own: OwnNode) {
    thread::spawn(move || {
        let action = "create the topics of KAFKA_CREATE_TOPICS";
        retry::until_done(action, || create(&mut topics, &own));
    });
}

/// Creates the topics. Leaves the topics that need a retry in `topics`, and fails if there are any.
fn create(topics: &mut Vec<NewTopic>, own: &OwnNode) -> Result<()> {
    let builder = own.cluster()?;
    let outcomes = process::runtime::run(async {
        Ok(Admin::new(&builder.connect().await?)?.create_topics(topics).await)
    })?;
    let mut result = Ok(());
    for (name, outcome) in outcomes {
        match outcome.map_err(|error| (error.code(), error)) {
            Ok(()) => info!("created topic {name} of KAFKA_CREATE_TOPICS"),
            Err((Some(ErrorCode::TOPIC_ALREADY_EXISTS), _)) => {}
            // The other brokers may still be starting.
            Err((code, error))
                if code.is_none_or(|code| {
                    code == ErrorCode::INVALID_REPLICATION_FACTOR || code.is_retriable()
                }) =>
            {
                result = Err(error.into());
                continue;
            }
            Err((_, error)) => error!("create topic {name} of KAFKA_CREATE_TOPICS: {error}"),
        }
        topics.retain(|topic| topic.name != name);
    }
    result
}
