//! The reports about a server's configuration, directories and ensemble.

use std::env::consts::ARCH;

use net::transport::Address;
use serde_json::{Map, Value, json};

use super::report::{Small, VERSION};
use super::summary::{Mode, leader_id};
use crate::config::Config;
use crate::directory::log_directory;
use crate::ensemble::voter_changes::member;
use crate::node::Node;

pub(super) async fn configuration(node: &Node) -> Small {
    let (config, (snapshot_bytes, log_bytes)) = (&node.config, sizes(node).await);
    let port = |address: Option<&Address>| address.map_or(-1, |it| i32::from(it.port));
    let connections_max = i32::try_from(config.connections_per_address_max).unwrap_or(0);
    let backlog_size = config.listen_backlog_size.map_or(-1, i64::from);
    let entries: [(&str, &str, Value); 12] = [
        ("clientPort", "client_port", port(config.client_address.as_ref()).into()),
        (
            "secureClientPort",
            "secure_client_port",
            port(config.secure_client_address.as_ref()).into(),
        ),
        ("dataDir", "data_dir", config.data_dir.to_string_lossy().into()),
        ("dataDirSize", "data_dir_size", snapshot_bytes.into()),
        ("dataLogDir", "data_log_dir", config.log_dir.to_string_lossy().into()),
        ("dataLogSize", "data_log_size", log_bytes.into()),
        ("tickTime", "tick_time", config.tick_ms.into()),
        ("maxClientCnxns", "max_client_cnxns", connections_max.into()),
        ("minSessionTimeout", "min_session_timeout", config.settings.session_timeout_ms_min.into()),
        ("maxSessionTimeout", "max_session_timeout", config.settings.session_timeout_ms_max.into()),
        ("clientPortListenBacklog", "client_port_listen_backlog", backlog_size.into()),
        ("serverId", "server_id", config.server_id.into()),
    ];
    let (mut text, mut object) = (String::new(), Map::new());
    for (key, name, value) in entries {
        text += &format!("{key}={}\n", value.as_str().unwrap_or(&value.to_string()));
        object.insert(name.to_owned(), value);
    }
    if let Some(member) = config.members.get(&config.server_id) {
        let Config { init_limit, sync_limit, .. } = config;
        text += &format!(
            "initLimit={init_limit}\nsyncLimit={sync_limit}\nelectionAlg=3\nelectionPort={}\n\
             quorumPort={}\npeerType=0\nmembership: \n{}",
            member.election.port,
            member.quorum.port,
            node.lock().server.state().members().map_or_else(|| config.membership(), str::to_owned),
        );
    }
    Small(text, object.into())
}

pub(super) async fn directories(node: &Node) -> Small {
    let (snapshots, log) = sizes(node).await;
    let text = format!("datadir_size: {snapshots}\nlogdir_size: {log}\n");
    Small(text, json!({"datadir_size": snapshots, "logdir_size": log}))
}

pub(super) fn environment(node: &Node) -> Small {
    let host_name = node.environment.transport.host_name();
    let entries = [
        ("zookeeper.version", VERSION),
        ("klamm.version", env!("CARGO_PKG_VERSION")),
        ("host.name", host_name.as_str()),
        // Scripts look for this key. The value is ZooKeeper's for a missing property.
        ("java.version", "<NA>"),
        ("os.name", "Linux"),
        ("os.arch", ARCH),
    ];
    let lines = entries.map(|(key, value)| format!("{key}={value}\n")).concat();
    Small(format!("Environment:\n{lines}"), Value::from_iter(entries))
}

pub(super) fn leader(node: &Node) -> Small {
    match leader_id(node).and_then(|id| Some((id, member(node, id)?))) {
        None => Small::error("server is not initialized"),
        Some((id, member)) => Small::of_json(json!({
            "is_leader": id == node.config.server_id,
            "leader_id": id,
            "leader_ip": member.quorum.host,
        })),
    }
}

pub(super) fn voting_view(config: &Config) -> Small {
    let members = config.members.iter().map(|(id, member)| {
        let client = config.member_client_addresses.get(id).map(ToString::to_string);
        let object = json!({
            "server_addresses": [member.quorum.to_string()],
            "election_addresses": [member.election.to_string()],
            "client_address": client.unwrap_or_default(),
            "learner_type": "participant",
        });
        (id.to_string(), object)
    });
    Small::of_json(json!({ "current_config": Value::from_iter(members) }))
}

pub(super) fn zab_state(node: &Node, mode: Option<Mode>) -> Small {
    Small::of_json(match mode {
        None | Some(Mode::Standalone) => json!({"voting": false, "zabstate": ""}),
        Some(mode) => json!({
            "myid": node.config.server_id,
            "is_leader": mode == Mode::Leader,
            "voting": true,
            "last_zxid": node.lock().server.state().zxid().to_string(),
            "zabstate": "broadcast",
        }),
    })
}

/// The bytes of the snapshots and of the log; -1 if the directory cannot be listed.
async fn sizes(node: &Node) -> (i64, i64) {
    let directory = log_directory(&node.config);
    let Ok(files) = node.environment.disk.list(&directory).await else { return (-1, -1) };
    let size = |suffix: &str| {
        files.iter().filter(|it| it.name.ends_with(suffix)).map(|it| it.size as i64).sum::<i64>()
    };
    (size(".checkpoint"), size(".log"))
}
