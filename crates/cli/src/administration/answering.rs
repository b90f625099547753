//! Brokers that do not answer. The cluster counts a broker that has crashed for up to
//! `broker.session.timeout.ms`, and krafka tries each call again for a minute.

use std::collections::BTreeSet;
use std::sync::PoisonError;

use anyhow::Result;
use client::exception::Exception;
use client::krafka::KrafkaError;
use client::krafka::admin::DescribeLogDirsOptions;

use super::Administration;
use crate::cluster::{SILENCE, warn};

impl Administration<'_> {
    /// Those of these brokers that answer. A warning names the others, once. Controllers answer for
    /// all brokers.
    ///
    /// # Errors
    /// When the call cannot be made.
    pub(crate) async fn answering(&self, brokers: BTreeSet<i32>) -> Result<BTreeSet<i32>> {
        let Self::Brokers { admin, silent, .. } = self else {
            return Ok(brokers);
        };
        let known = silent.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let asked: Vec<i32> = brokers.difference(&known).copied().collect();
        // Without partitions the answer is small.
        let options = DescribeLogDirsOptions::default().partitions(Vec::new()).timeout(SILENCE);
        let answers = admin.describe_log_dirs(asked, options).await?.into_iter();
        let new = answers.filter(|(_, answer)| answer.as_ref().err().is_some_and(is_silence));
        let new: BTreeSet<i32> = new.map(|(broker, _)| broker).collect();
        if !new.is_empty() {
            warn(format_args!("{}", message(&new)));
        }
        let mut silent = silent.lock().unwrap_or_else(PoisonError::into_inner);
        silent.extend(new);
        Ok(brokers.difference(&silent).copied().collect())
    }
}

/// Whether the broker is not there, as opposed to one that refuses.
fn is_silence(error: &KrafkaError) -> bool {
    let classes = ["TimeoutException", "DisconnectException", "BrokerNotAvailableException"];
    classes.contains(&Exception::of(error).class)
}

fn message(silent: &BTreeSet<i32>) -> String {
    let ids: Vec<String> = silent.iter().map(ToString::to_string).collect();
    let ids = ids.join(", ");
    match silent.len() {
        1 => format!("broker {ids} does not respond and is left out"),
        _ => format!("brokers {ids} do not respond and are left out"),
    }
}
