//! Reads and writes the znodes of the brokers. Brokers find each other below `/klamm`, and publish
//! Kafka's `/brokers/ids` and `/controller` for users. All paths are below the chroot.
//!
//! Invariant: Kafka's znodes are not changed in a ZooKeeper that Apache Kafka has used, because
//! Kafka's controller would treat these brokers as members of its cluster.

use anyhow::Result;
use config::BrokerConfig;
use net::transport::Address;
use protocol::Collect;
use serde_json::{Map, Value, json};
use zookeeper_shell::Registry;

use super::decision::{Member, View};

/// One ephemeral child per process, named by its token.
const MEMBERS: &str = "/klamm/members";
/// One persistent child per broker id.
const KNOWN: &str = "/klamm/known";
const CONTROLLER: &str = "/controller";
/// Only Apache Kafka creates this znode.
const CONTROLLER_EPOCH: &str = "/controller_epoch";

/// The data of a ready broker in Kafka's znodes.
pub(super) struct Registration {
    id: i32,
    broker: String,
    controller: String,
}

/// Publishes this broker, and reads the others.
pub(super) fn exchange(registry: &Registry, own: &Member) -> Result<View> {
    registry.write(&format!("{MEMBERS}/{}", own.token), encode(own).as_bytes(), true)?;
    if let Some(id) = own.id.filter(|_| own.is_ready) {
        registry.write(&format!("{KNOWN}/{id}"), own.name.as_bytes(), false)?;
    }
    let members = registry.children(MEMBERS)?.into_iter();
    let known = registry.children(KNOWN)?.into_iter();
    Ok(View {
        members: members.filter_map(|(token, data)| decode(token, &data)).collect(),
        known: known
            .filter_map(|(id, name)| Some((id.parse().ok()?, String::from_utf8(name).ok()?)))
            .collect_map(),
    })
}

/// Deletes the brokers of a cluster whose volumes are gone.
pub(super) fn forget_known(registry: &Registry, view: &View) -> Result<()> {
    view.known.keys().try_for_each(|id| registry.delete(&format!("{KNOWN}/{id}")))
}

impl Registration {
    /// Builds the data. `host_name` is the host of any listener that has none.
    pub(super) fn new(config: &BrokerConfig, host_name: &str, now_ms: i64) -> Self {
        let (id, timestamp) = (config.node.id.0, now_ms.to_string());
        let (mut protocols, mut endpoints, mut plaintext) = (Map::new(), Vec::new(), None);
        for listener in &config.listeners.advertised {
            let host = listener.host.as_deref().unwrap_or(host_name);
            let protocol = config.listeners.protocols.get(&listener.name).map(|it| it.name());
            let address = Address::new(host, listener.port);
            endpoints.push(format!("{}://{address}", listener.name));
            protocols.insert(listener.name.clone(), json!(protocol));
            if protocol == Some("PLAINTEXT") && plaintext.is_none() {
                plaintext = Some((host, i32::from(listener.port)));
            }
        }
        let (host, port) = plaintext.unzip();
        let mut broker = json!({
            "listener_security_protocol_map": protocols,
            "endpoints": endpoints,
            "jmx_port": -1,
            "features": {},
            "host": host,
            "timestamp": timestamp,
            "port": port.unwrap_or(-1),
            "version": 5,
        });
        if let Some(rack) = &config.node.rack {
            broker["rack"] = json!(rack);
        }
        let controller = json!({ "version": 1, "brokerid": id, "timestamp": timestamp });
        Self { id, broker: broker.to_string(), controller: controller.to_string() }
    }

    /// Creates or deletes this broker's znodes.
    pub(super) fn apply(&self, registry: &Registry, is_listed: bool, leads: bool) -> Result<()> {
        let is_listed = is_listed && registry.read(CONTROLLER_EPOCH)?.is_none();
        hold(registry, &format!("/brokers/ids/{}", self.id), &self.broker, is_listed)?;
        hold(registry, CONTROLLER, &self.controller, is_listed && leads)
    }
}

/// Creates or deletes an ephemeral znode of this broker. A predecessor's znode is replaced, because
/// that znode would expire with the predecessor's session.
fn hold(registry: &Registry, path: &str, data: &str, is_wanted: bool) -> Result<()> {
    let is_own = registry.read(path)?.is_some_and(|found| found == data.as_bytes());
    if is_own != is_wanted {
        registry.delete(path)?;
        if is_wanted {
            registry.write(path, data.as_bytes(), true)?;
        }
    }
    Ok(())
}

fn encode(member: &Member) -> String {
    let value = json!({
        "id": member.id,
        "cluster": member.cluster,
        "name": member.name,
        "controller": member.controller,
        "obstacle": member.obstacle,
        "ready": member.is_ready,
        "seen": member.seen,
    });
    value.to_string()
}

fn decode(token: String, data: &[u8]) -> Option<Member> {
    let value: Value = serde_json::from_slice(data).ok()?;
    let text = |value: &Value| value.as_str().map(str::to_owned);
    Some(Member {
        token,
        id: value["id"].as_i64().and_then(|id| i32::try_from(id).ok()),
        cluster: text(&value["cluster"]),
        name: text(&value["name"])?,
        controller: text(&value["controller"])?,
        obstacle: text(&value["obstacle"]),
        is_ready: value["ready"].as_bool()?,
        seen: value["seen"].as_array()?.iter().filter_map(text).collect(),
    })
}
