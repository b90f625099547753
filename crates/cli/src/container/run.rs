//! `klamm container run`: starts the server that the container's variables describe.

use std::process::ExitCode;

use anyhow::Result;
use container::machine::RealMachine;
use container::{NodePlan, Plan, Server};
use daemon::{OwnNode, StartArguments};
use process::{Control, environment};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

#[cfg(feature = "apply")]
use super::definitions;
use super::discovery::Membership;
use super::{console, init, topics};
#[cfg(feature = "connect")]
use crate::connect::worker;
#[cfg(feature = "schemas")]
use crate::schemas::registry;
use crate::zookeeper;

pub(crate) const CONTROL: Control = Control {
    about: "Starts a broker, a ZooKeeper server, a Connect worker, a schema registry or the web \
            console, as the environment variables of the apache/kafka, Confluent, Bitnami, \
            wurstmeister or Kafka UI images describe it. KLAMM_ROLE=kafka, zookeeper, connect, \
            schema-registry or console overrides the choice. Unlike the other start commands, it \
            listens on all addresses by default.",
    options: &[OptionSpec::HELP],
    operand: "",
};

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    if CONTROL.read_with_operands(call, out)?.is_none() {
        return Ok(ExitCode::SUCCESS);
    }
    if rustix::process::getpid().is_init() {
        return process::runtime::run(init::supervise());
    }
    let Plan { server, variables, warnings } = Plan::new(environment::variables(), &RealMachine)?;
    for warning in warnings {
        terminal::warn(format_args!("{warning}"));
    }
    match server {
        Server::Node(node) => run_node(&node, variables, out),
        Server::ZooKeeper => zookeeper::start::run_with_variables(variables, out),
        #[cfg(feature = "connect")]
        Server::Worker(properties) => worker::run_with_properties(properties, &variables, out),
        #[cfg(not(feature = "connect"))]
        Server::Worker(_) => Err(process::omitted::error("a Connect worker", "connect")),
        #[cfg(feature = "schemas")]
        Server::Registry(properties) => registry::run_with_properties(properties, &variables, out),
        #[cfg(not(feature = "schemas"))]
        Server::Registry(_) => Err(process::omitted::error("a schema registry", "schemas")),
        #[cfg(feature = "console")]
        Server::Console(plan) => match console::exec(&plan, variables)? {},
        #[cfg(not(feature = "console"))]
        Server::Console(_) => Err(process::omitted::error("the console", "console")),
    }
}

fn run_node(
    node: &NodePlan,
    mut variables: Vec<(String, String)>,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    #[cfg(feature = "apply")]
    let file = node.cluster_file.as_deref().map(definitions::read).transpose()?;
    #[cfg(not(feature = "apply"))]
    if node.cluster_file.is_some() {
        return Err(process::omitted::error(container::CLUSTER_FILE_VARIABLE, "apply"));
    }
    let overrides = node.overrides.clone();
    let mut arguments = StartArguments { overrides, ..StartArguments::default() };
    arguments.declared_topics.extend(node.topics.iter().map(|topic| topic.name.clone()));
    #[cfg(feature = "apply")]
    arguments.declared_topics.extend(file.iter().flat_map(|file| file.topic_names()).cloned());
    let membership = match &node.discovery {
        Some(discovery) => Membership::begin(discovery, &mut arguments, &mut variables)?,
        None => None,
    };
    let on_ready = |own: &OwnNode| {
        complete_start(node, membership.as_ref(), own);
        #[cfg(feature = "apply")]
        if let Some(file) = file.as_ref().filter(|_| own.config.node.roles.broker) {
            definitions::start_creation(file.clone(), own.clone());
        }
    };
    daemon::run_node(&arguments, &variables, &on_ready, out)
}

fn complete_start(node: &NodePlan, membership: Option<&Membership>, own: &OwnNode) {
    // Testcontainers waits for this line of Kafka with ZooKeeper.
    tracing::info!("[KafkaServer id={}] started", own.config.node.id);
    if let Some(membership) = membership {
        membership.publish_ready(own);
    }
    if own.config.node.roles.broker && !node.topics.is_empty() {
        topics::start_creation(node.topics.clone(), own.clone());
    }
}
