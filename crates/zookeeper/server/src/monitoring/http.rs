//! The admin server and the Prometheus endpoint. Both serve `/metrics`, `/health` and `/ready`.
//!
//! Invariant: only the admin server runs commands, because the other port is not on loopback.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use net::BoxFuture;
use net::transport::Address;
use rest::{MetricsEndpoint, Monitored, Response, StatusCode};
use tracing::{info, warn};

use super::commands::{COMMANDS, Command};
use super::metrics;
use super::report::{Format, NOT_SERVING, Small};
use super::summary::Mode;
use crate::error::Error;
use crate::node::Node;

struct Endpoint {
    node: Arc<Node>,
    /// Set for the admin server.
    command_path: Option<String>,
}

/// Opens the configured ports. Dropping the result closes them.
pub(crate) async fn open_endpoints(node: &Arc<Node>) -> Result<Vec<MetricsEndpoint>, Error> {
    let (config, mut endpoints) = (&node.config.monitoring, Vec::new());
    if let Some(address) = &config.metrics_address {
        endpoints.push(open(node, address, None).await?);
    }
    if let Some(admin) = &config.admin {
        match open(node, &admin.address, Some(admin.command_path.clone())).await {
            Err(error) if !admin.is_required => {
                warn!("{error}; running without the admin server (see admin.serverPort)");
            }
            opened => endpoints.push(opened?),
        }
    }
    Ok(endpoints)
}

async fn open(
    node: &Arc<Node>,
    address: &Address,
    command_path: Option<String>,
) -> Result<MetricsEndpoint, Error> {
    let path = command_path.clone().unwrap_or_else(|| "metrics".to_owned());
    let endpoint = Arc::new(Endpoint { node: Arc::clone(node), command_path });
    let transport = node.environment.transport.as_ref();
    let opened = MetricsEndpoint::start(transport, address, endpoint).await;
    let opened = opened.map_err(|source| Error::Listen { address: address.clone(), source })?;
    info!("serving http://{}/{path}", opened.local_address());
    Ok(opened)
}

impl Monitored for Endpoint {
    fn metrics(&self) -> BoxFuture<'_, String> {
        Box::pin(metrics::prometheus(&self.node))
    }

    fn unready_reason(&self) -> Option<String> {
        Mode::of(&self.node).is_none().then(|| NOT_SERVING.to_owned())
    }

    fn respond<'a>(&'a self, path: &'a str, query: &'a str) -> BoxFuture<'a, Response> {
        Box::pin(async move {
            let path = path.trim_end_matches('/');
            let is_base = |path: &str| Some(path.trim_matches('/')) == self.command_path.as_deref();
            match path.rsplit_once('/') {
                _ if is_base(path) => Response::new(StatusCode::OK, "text/html", index(path)),
                Some((base, name)) if is_base(base) => {
                    let body = run_command(&self.node, name, query).await;
                    Response::new(StatusCode::OK, "application/json", body)
                }
                _ => Response::plain(StatusCode::NOT_FOUND),
            }
        })
    }
}

fn index(base: &str) -> String {
    let link = |name| format!("<a href=\"{base}/{name}\">{name}</a>\n<br/>\n");
    COMMANDS.map(|(_, names, _)| link(names[0])).concat()
}

/// As in ZooKeeper, a failure has the status 200 and a member `error`.
async fn run_command(node: &Node, name: &str, query: &str) -> String {
    let error = |message: &str| Format::Json.apply(name, &Small::error(message));
    let found = COMMANDS.into_iter().find(|it| it.1.contains(&name) || it.2 == Some(name));
    let Some((command, names, _)) = found else {
        return error(&format!("Unknown command: {name}"));
    };
    if command == Command::SetTraceMask {
        match query.split('&').find_map(|it| it.strip_prefix("traceMask=")?.parse().ok()) {
            Some(mask) => node.trace_mask.store(mask, Ordering::Relaxed),
            None => return error("setTraceMask requires long traceMask argument"),
        }
    }
    command.run(node, names[0], Format::Json).await
}
