//! Creates the definitions of `KLAMM_APPLY_FILE` that the cluster lacks, in the background.
//!
//! Invariants:
//! - Nothing that exists is changed or deleted, because a restart must not undo what an operator
//!   has done since the file was written.
//! - A section waits until the sections before it are complete, even if the cluster keeps refusing
//!   one of their entries. A connector that started early would create its topics with the
//!   brokers' defaults, and the file could then no longer set them.

use std::thread;

use anyhow::{Context, Result, ensure};
use client::Admin;
use cluster_file::{Connection, Definitions, Execution, Mode, RestApi, Variables};
use commands_klamm::apply;
use container::CLUSTER_FILE_VARIABLE;
use daemon::OwnNode;
use target::profiles::Service;
use target::services::{self, Given};
use terminal::words::printable;
use tracing::info;

use super::retry;

/// Reads the file before the node starts, so that a mistake in it ends the container.
pub(super) fn read(path: &str) -> Result<Definitions> {
    let file =
        apply::read(&[path.to_owned()], Variables::default()).context(CLUSTER_FILE_VARIABLE)?;
    for (service, is_used) in
        [(Service::Registry, file.has_schemas()), (Service::Connect, file.has_connectors())]
    {
        ensure!(
            !is_used || api(service).is_some(),
            "{CLUSTER_FILE_VARIABLE}: {path} needs a {}; set {} to its URL",
            service.name(),
            service.variable_name("URL")
        );
    }
    Ok(file)
}

pub(super) fn start_creation(file: Definitions, own: OwnNode) {
    thread::spawn(move || {
        // The registry and the worker start after the broker, and may need the file's users and
        // ACLs. Connectors come last, because they may need the schemas.
        let (has_schemas, has_connectors) = (file.has_schemas(), file.has_connectors());
        let [of_brokers, of_registry, of_worker] = file.split_by_service();
        let apply = |part, service| {
            let action = format!("apply {CLUSTER_FILE_VARIABLE}");
            retry::until_done(&action, || create(&part, &own, service));
        };
        apply(of_brokers, None);
        if has_schemas {
            apply(of_registry, Some(Service::Registry));
        }
        if has_connectors {
            apply(of_worker, Some(Service::Connect));
        }
        info!("the cluster has the definitions of {CLUSTER_FILE_VARIABLE}");
    });
}

/// Creates the definitions of one `service`, or of the brokers. Fails if a later attempt may
/// succeed, as when the other brokers are still starting.
fn create(file: &Definitions, own: &OwnNode, service: Option<Service>) -> Result<()> {
    let builder = own.cluster()?;
    process::runtime::run(async {
        let api_if_used = |wanted| service.filter(|service| *service == wanted).and_then(api);
        let connection = Connection {
            admin: Admin::new(&builder.connect().await?)?,
            registry: api_if_used(Service::Registry),
            worker: api_if_used(Service::Connect),
        };
        let plan = apply::plan(&connection, file, Mode::CreateMissing).await?;
        let mut execution = Execution::new(&connection, &plan.changes);
        while execution.step().await? {}
        for change in &plan.changes {
            let name = printable(change.name.as_bytes());
            info!("created {} {name} of {CLUSTER_FILE_VARIABLE}", change.kind);
        }
        ensure!(plan.refusals.is_empty(), "{}", printable(plan.refusals.join("; ").as_bytes()));
        Ok(())
    })
}

fn api(service: Service) -> Option<RestApi> {
    let endpoint = services::at(service, &service.variable("URL")?, &Given::default());
    Some(RestApi { client: services::client(&endpoint), url: endpoint.url })
}
