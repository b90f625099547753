//! The topic `_schemas` of a registry, and records that refer to its schemas.

use super::nodes::expect_answers;
use super::unpack_all;
use crate::node::process::eventually;
use crate::server_control::clusters::free_ports;

#[test]
fn a_registry_keeps_its_schemas_and_settings_and_reuses_no_id() {
    for copy in unpack_all("schemas") {
        let node = copy.start_node();
        let (server, port) = (node.address.to_string(), free_ports());
        let _registry =
            copy.spawn(&format!("schema-registry start --port {port} --bootstrap-server {server}"));
        let url = format!("http://127.0.0.1:{port}");
        let list = format!("schemas list --url {url}");
        eventually(|| (copy.directory.klamm(&list).code == Some(0)).then_some(()));
        let recorded = copy.recorded.replace("REGISTRY_URL", &url);
        expect_answers(&copy, &recorded.replace("SERVER", &server));
    }
}
