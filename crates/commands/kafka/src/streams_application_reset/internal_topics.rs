//! The selection and deletion of an application's internal topics.
//!
//! As in Kafka, an internal topic's name starts with the application id and a hyphen, and ends with
//! a suffix that Kafka Streams generates. Unlike in Kafka, a reset of `shop` keeps the topics of
//! `shop-eu`, unless `--internal-topics` names them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::Admin;
use client::exception::Exception;
use inspection::topic_owner::is_of_application;
use terminal::json_line::Object;
use terminal::output::Output;

use super::options::Options;
use crate::support::outcome;

/// Deletes the internal topics among `topics`, or the subset that `--internal-topics` names.
/// `foreign` maps each topic of an application with a similar id to that application's id.
pub(super) async fn delete(
    admin: &Admin,
    options: &Options<'_>,
    topics: &BTreeSet<&str>,
    foreign: &BTreeMap<&str, String>,
    out: &mut dyn Output,
) -> Result<()> {
    let mut inferred: Vec<&str> = topics.iter().copied().collect();
    inferred.retain(|topic| is_of_application(options.application_id, topic));
    inferred.retain(|topic| options.user_topics().all(|named| named != *topic));
    let specified = options.internal_topics.as_slice();
    if !specified.iter().all(|topic| inferred.contains(topic)) {
        let message = "Invalid topic specified in the --internal-topics option. Ensure that the \
                       topics specified are all internal topics. Do a dry run without the \
                       --internal-topics option to see the list of all internal topics that can \
                       be deleted.";
        return Err(Exception::illegal_argument(message).into());
    }
    inferred.retain(|topic| {
        let Some(owner) = foreign.get(topic).filter(|_| specified.is_empty()) else { return true };
        terminal::warn(format_args!(
            "keeping topic {topic}, which belongs to the application {owner}; if it belongs to {} \
             instead, delete it with --internal-topics before you start the application",
            options.application_id
        ));
        false
    });
    let (kind, selected) = match specified {
        [] => ("inferred", inferred.as_slice()),
        _ => ("specified", specified),
    };
    let objects = selected.iter().map(|topic| Object::new().with("internalTopic", *topic));
    out.rows(objects, || format!("Deleting {kind} internal topics [{}]\n", selected.join(", ")))?;
    if !options.is_dry_run && !selected.is_empty() {
        let mut has_failed = false;
        for (topic, outcome) in admin.delete_topics(selected).await {
            if let Err(error) = outcome {
                let exception = Exception::from(&error).with_class();
                outcome::log_error(&format!("deleting topic {topic}"), &exception);
                has_failed = true;
            }
        }
        if has_failed {
            let message = "Encountered an error deleting one or more topics".to_owned();
            return Err(Exception { class: "java.lang.RuntimeException", message }.into());
        }
    }
    Ok(out.heading("Done.")?)
}
