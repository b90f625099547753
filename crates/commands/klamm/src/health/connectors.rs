//! `klamm cluster health` with the Connect worker of the profile or on this machine, which `tools`
//! cannot query.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use inspection::collected;
use rest::{Method, RestClient, RestRequest};
use serde_json::Value;
use target::local;
use target::profiles::Service;
use target::services::{self, Given};
use terminal::call::Call;
use terminal::output::Output;

use crate::health::{self, Worker};

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    health::run(call, out, local_worker)
}

async fn local_worker(servers: &str, timeout: Duration) -> Option<Worker> {
    let given = Given::default();
    let local =
        || Some(services::at(Service::Connect, &local::broker(servers)?.worker_url?, &given));
    let endpoint = services::named(Service::Connect, &given).ok().flatten().or_else(local)?;
    let (client, url) = (services::client(&endpoint), endpoint.url);
    let connectors = collected(statuses(&client, &url, timeout).await);
    Some(Worker { url, connectors })
}

async fn statuses(client: &RestClient, url: &str, timeout: Duration) -> Result<Value> {
    let request = RestRequest::new(Method::GET, "/connectors?expand=status", "");
    let sent = tokio::time::timeout(timeout, client.send(url, request)).await;
    let response = sent.map_err(|_| anyhow!("no response within {} ms", timeout.as_millis()))??;
    ensure!(response.status.is_success(), "{}", response.error_message());
    serde_json::from_slice(&response.body).context("read the response")
}
