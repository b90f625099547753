//! Queries the cluster for the names of topics, groups, subjects and connectors. Completions must
//! be quick and print no messages, so a slow or failing cluster yields no names.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use anyhow::Result;
use client::Admin;
use commands_klamm::short_options;
use process::runtime;
use rest::{Method, RestRequest};
use target::Target;
use target::profiles::Service;
use target::services::{self, Given};
use terminal::arguments::{Values, jopt};

use super::position::Position;

const TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
pub(super) enum Noun {
    Topic,
    Group,
    Subject,
    Connector,
}

/// Options that name a file with the properties of a client.
const CONFIGURATIONS: [&str; 4] =
    ["command-config", "consumer.config", "producer.config", "admin.config"];

/// Returns names from the cluster that the command would use, if the cluster responds in time.
pub(super) fn names(noun: Noun, position: &Position) -> Vec<String> {
    let (sender, names) = mpsc::channel();
    let position = position.clone();
    // After the timeout, the thread is abandoned and ends with the program.
    thread::spawn(move || {
        let found = match noun {
            Noun::Topic | Noun::Group => runtime::run(query_brokers(noun, &position)),
            Noun::Subject => runtime::run(query_service(Service::Registry, &position)),
            Noun::Connector => runtime::run(query_service(Service::Connect, &position)),
        };
        sender.send(found.unwrap_or_default())
    });
    let mut names = names.recv_timeout(TIMEOUT).unwrap_or_default();
    // The scripts read one name per line, so a name must not contain a line break or a tab.
    names.retain(|name| !name.contains(char::is_control));
    names
}

/// The options before the cursor that name a cluster.
fn connection_options(position: &Position) -> Result<Values> {
    let file = CONFIGURATIONS.iter().find_map(|option| position.last_value(option));
    let given = ["profile", "bootstrap-server"].map(|name| (name, position.last_value(name)));
    let given = given.into_iter().chain([("command-config", file)]);
    let given = given.filter_map(|(name, value)| Some(format!("--{name}={}", value?)));
    Ok(jopt::parse(short_options![], &Vec::from_iter(given)).map_err(anyhow::Error::msg)?.values)
}

async fn query_brokers(noun: Noun, position: &Position) -> Result<Vec<String>> {
    let values = connection_options(position)?;
    let mut target = match position.is_short_command() {
        true => Target::choose(&values)?,
        false => Target::of_options(&values)?,
    };
    target.default_to_properties();
    let cluster = target.connect_quietly().await?;
    let admin = Admin::new(&cluster)?;
    Ok(match noun {
        Noun::Topic => admin.list_topics().await?.iter().map(|it| it.name.to_string()).collect(),
        _ => admin.list_groups(&[], &[]).await?.into_iter().map(|it| it.group_id).collect(),
    })
}

async fn query_service(service: Service, position: &Position) -> Result<Vec<String>> {
    let (default_url, path) = match service {
        Service::Registry => ("127.0.0.1:8081", "/subjects"),
        Service::Connect => ("127.0.0.1:8083", "/connectors"),
    };
    let (url, user) = (position.last_value("url"), position.last_value("user"));
    let given = Given { url, user, ..Given::default() };
    let values = connection_options(position)?;
    let (_, endpoint) = Target::choose_service(&values, service, &given, default_url)?;
    let request = RestRequest::new(Method::GET, path, "");
    Ok(serde_json::from_slice(
        &services::client(&endpoint).send(&endpoint.url, request).await?.body,
    )?)
}
