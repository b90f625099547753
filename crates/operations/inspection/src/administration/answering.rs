//! Brokers that do not answer. The cluster counts a broker that has crashed for up to
//! `broker.session.timeout.ms`, and the admin client retries each call for a minute.

use std::collections::BTreeSet;

use client::{Error, ErrorKind};
use protocol::sync::lock;
use protocol::{Collect, ErrorCode};
use terminal::measures::id_list;

use super::Administration;
use crate::SILENCE;

impl Administration {
    /// Those of these brokers that answer. A warning names the others, once. Controllers answer for
    /// all brokers.
    pub async fn answering(&self, brokers: BTreeSet<i32>) -> BTreeSet<i32> {
        let Self { admin, silent, warn } = self;
        if admin.cluster().is_controllers() {
            return brokers;
        }
        let known = lock(silent).clone();
        let asked: Vec<i32> = brokers.difference(&known).copied().collect();
        // Without partitions the answer is small.
        let answers = admin.with_timeout(SILENCE).describe_log_dirs(&asked, Some(&[])).await;
        let answers = answers.into_iter();
        let new = answers.filter(|(_, answer)| answer.as_ref().err().is_some_and(is_silence));
        let new: BTreeSet<i32> = new.map(|(broker, _)| broker).collect_set();
        if !new.is_empty() {
            warn(format_args!("{}", message(&new)));
        }
        let mut silent = lock(silent);
        silent.extend(new);
        brokers.difference(&silent).copied().collect_set()
    }
}

/// Whether the broker is not there, as opposed to one that refuses.
fn is_silence(error: &Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::Timeout
            | ErrorKind::Network
            | ErrorKind::Broker(ErrorCode::BROKER_NOT_AVAILABLE)
    )
}

fn message(silent: &BTreeSet<i32>) -> String {
    let brokers = id_list("broker", &Vec::from_iter(silent.iter().copied()));
    match silent.len() {
        1 => format!("{brokers} does not respond and is left out"),
        _ => format!("{brokers} do not respond and are left out"),
    }
}
