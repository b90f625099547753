//! Names of topics and groups, asked of the cluster. Completions must be quick and print no
//! messages: a cluster that is slow or fails gives no names.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use anyhow::Result;
use client::{Admin, Cluster};
use tools::cluster;

use super::position::Position;

/// The longest time to wait for names.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The kind of entity.
#[derive(Debug, Clone, Copy)]
pub(super) enum Noun {
    Topic,
    Group,
}

/// Options that name a file with the properties of a client.
const CONFIGURATIONS: [&str; 4] =
    ["command-config", "consumer.config", "producer.config", "admin.config"];

/// Names from the cluster that the arguments name, if it answers in time.
pub(super) fn names(noun: Noun, position: &Position) -> Vec<String> {
    let Some(servers) = position.last_value("bootstrap-server").map(str::to_owned) else {
        return Vec::new();
    };
    let mut files = CONFIGURATIONS.iter();
    let file = files.find_map(|option| position.last_value(option));
    let file = file.map(str::to_owned);
    let (sender, names) = mpsc::channel();
    // A thread that takes too long is left behind: it ends with the program.
    thread::spawn(move || {
        let asked = cluster::run(ask(noun, &servers, file.as_deref()));
        sender.send(asked.unwrap_or_default())
    });
    names.recv_timeout(TIMEOUT).unwrap_or_default()
}

async fn ask(noun: Noun, servers: &str, file: Option<&str>) -> Result<Vec<String>> {
    let properties = cluster::properties(file, std::iter::empty())?;
    let admin = Admin::new(&Cluster::connect_to(servers, &properties).await?)?;
    Ok(match noun {
        Noun::Topic => admin.list_topics().await?.iter().map(|it| it.name.to_string()).collect(),
        Noun::Group => {
            admin.list_groups(&[], &[]).await?.into_iter().map(|it| it.group_id).collect()
        }
    })
}
