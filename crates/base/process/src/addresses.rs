//! Lists the addresses of the nodes that this user runs on this machine.

use crate::selection::Selection;
use crate::statement::Statement;

/// Returns the addresses of the running controllers or brokers, each with a description, such as
/// `127.0.0.1:9092` and `PLAINTEXT of node 1`. Returns an empty list if the processes cannot be
/// listed.
pub fn addresses(are_for_controllers: bool) -> Vec<(String, String)> {
    let nodes = Selection::default().find().unwrap_or_default();
    let of_node = nodes.iter().flat_map(|node| of_node(&node.statement, are_for_controllers));
    of_node.collect()
}

fn of_node(statement: &Statement, are_for_controllers: bool) -> Vec<(String, String)> {
    let listeners = statement.serving.iter().flat_map(|it| &it.listeners);
    let listeners = listeners.filter(|it| it.is_for_controllers == are_for_controllers);
    let addresses = listeners.map(|listener| {
        let whose = format!("{} of {}", listener.name, statement.name());
        (listener.address.to_string(), whose)
    });
    addresses.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_written_as_commands_take_them() {
        let line = r#"{"scope":"","beginTicks":1,"state":"ready","startedMs":1,"configFile":null,
            "nodeId":7,"roles":["broker"],"logDirs":["/data"],"metadataLogDir":"/data",
            "clusterId":"c","listeners":[{"name":"PLAINTEXT","host":"::1","port":9092,
            "isForControllers":false}]}"#;
        let statement = Statement::of_line(line).unwrap();
        let expected = ("[::1]:9092".to_owned(), "PLAINTEXT of node 7".to_owned());
        assert_eq!(of_node(&statement, false), [expected]);
        assert_eq!(of_node(&statement, true), []);
    }
}
