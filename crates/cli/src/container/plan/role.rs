//! Chooses the kind of server from the variables.

use anyhow::{Result, bail};

use super::environment::Environment;
use super::zookeeper;

/// Variables that only a node has, after `KAFKA_` or `KAFKA_CFG_`.
const NODE_VARIABLES: [&str; 7] = [
    "ADVERTISED_HOST_NAME",
    "ADVERTISED_LISTENERS",
    "BROKER_ID",
    "LISTENERS",
    "NODE_ID",
    "PROCESS_ROLES",
    "ZOOKEEPER_CONNECT",
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Node,
    ZooKeeper,
    Worker,
}

impl Role {
    pub(super) fn choose(environment: &mut Environment<'_>) -> Result<Self> {
        match environment.get("KLAMM_ROLE") {
            Some("kafka") => return Ok(Self::Node),
            Some("zookeeper") => return Ok(Self::ZooKeeper),
            Some("connect") => return Ok(Self::Worker),
            Some(other) => bail!("KLAMM_ROLE is kafka, zookeeper or connect, not `{other}`"),
            None => {}
        }
        let is_set = |name: &str| environment.get(name).is_some();
        if is_set("CONNECT_BOOTSTRAP_SERVERS") || is_set("CONFIG_STORAGE_TOPIC") {
            return Ok(Self::Worker);
        }
        let other = match zookeeper::is_configured(environment) {
            true => Self::ZooKeeper,
            false if environment.names_with_prefix("CONNECT_").is_empty() => return Ok(Self::Node),
            false => Self::Worker,
        };
        let names = NODE_VARIABLES.map(|it| [format!("KAFKA_{it}"), format!("KAFKA_CFG_{it}")]);
        let Some(name) = names.iter().flatten().find(|name| is_set(name)) else {
            return Ok(other);
        };
        environment.warnings.push(format!(
            "starting a Kafka node because {name} is set, although there are also variables of \
             ZooKeeper or Connect; set KLAMM_ROLE to kafka, zookeeper or connect"
        ));
        Ok(Self::Node)
    }
}
