//! `klamm apply` and `klamm export` on test clusters with all their parts.

use super::Machine;

const ALL: &str =
    "--secure --all --schema-registry-port REGISTRY --connect-port 0 --console-port 0";
const FILE: &str = "
topics:
  orders: {partitions: 2, config: {retention.ms: 7d}}
  audit-changelog: {}
users:
  billing: {password: {env: PASSWORD}}
acls:
  - {principal: 'User:billing', allow: Read, topic: orders}
quotas:
  - {user: billing, consumer_byte_rate: 1MiB}
schemas:
  base:
    versions:
      - {type: avro, schema: '\"int\"'}
      - {type: avro, schema: '{\"type\":\"fixed\",\"name\":\"Id\",\"size\":1}', unchecked: true}
  user:
    versions:
      - {type: avro, schema: '[\"Id\"]', references: [{name: Id, subject: base}]}
connectors:
  sink:
    config:
      connector.class: FileStreamSink
      topics: orders
      file: orders.txt
      connection.password: {env: PASSWORD}
";

#[test]
fn an_export_changes_nothing_and_rebuilds_an_empty_cluster() {
    let source = Machine::start("apply-source", ALL);
    let checked = source.pipe(FILE, "apply --check -");
    assert_eq!(checked.code, Some(2), "{checked:?}");
    source.pipe(FILE, "apply -").succeeded();
    let export = source.out("export");
    assert!(export.contains("audit-changelog:") && !export.contains("t0p-secret"), "{export}");
    assert!(source.pipe(&export, "apply --check --prune -").succeeded().contains("matches"));
    drop(source);

    let target = Machine::start("apply-target", ALL);
    let export = export.replace("USER_BILLING_PASSWORD", "PASSWORD");
    target
        .pipe(export.replace("CONNECTOR_SINK_CONNECTION_PASSWORD", "PASSWORD"), "apply -")
        .succeeded();
    assert_eq!(target.out("export").replace("USER_BILLING_PASSWORD", "PASSWORD"), export);

    let shorter = "topics: {new: {}, orders: {config: {retention.ms: 1h}}}";
    target.refuses(shorter, "apply -", "pass --allow-data-loss");
    target.refuses("topics: {new: {}, orders: {partitions: 1}}", "apply -", "cannot shrink");
    target.refuses("topics: {new: {}, bad: {replicas: 2}}", "apply -", "Nothing was changed");
    assert!(!target.out("topics list").contains("new"));

    let empty = "{topics: {}, users: {}, acls: [], quotas: [], schemas: {}, connectors: {}}";
    let pruned = target.pipe(empty, "apply --prune --allow-data-loss -");
    assert_eq!(pruned.code, Some(0), "{pruned:?}");
    let rest = target.out("export");
    assert!(rest.contains("schemas: {}") && !rest.contains("orders") && !rest.contains("billing"));
    assert!(rest.contains("  admin:") && target.out("topics list --all").contains("_schemas"));
}

#[test]
fn a_check_refuses_invalid_topics_and_needs_neither_secrets_nor_the_right_to_change() {
    let machine = Machine::start("apply-check", "--secure");
    let misspelled = "topics: {new: {config: {nosuch: 1}}}";
    machine.refuses(misspelled, "apply --check -", "Unknown topic config name: nosuch");
    machine.refuses("topics: {new: {replicas: 2}}", "apply --check -", "eplication factor");
    let checked = machine.pipe("users: {new: {password: {env: UNSET}}}", "apply --check -");
    assert_eq!(checked.code, Some(2), "{checked:?}");

    let reader = "users: {reader: {password: {env: PASSWORD}}}\n\
                  acls: [{principal: 'User:reader', allow: [Describe, DescribeConfigs], \
                  topic: '*'}]";
    machine.pipe(reader, "apply -").succeeded();
    let login = format!("-b {} --ca-file klamm-cluster/ca.crt --user reader", machine.address);
    machine
        .pipe("t0p-secret", &format!("profile add reader {login} --password-file -"))
        .succeeded();
    let checked = machine.pipe("topics: {new: {}}", "apply --check --profile reader -");
    assert_eq!(checked.code, Some(2), "{checked:?}");
}

#[test]
fn a_pruning_by_another_user_spares_the_login_of_the_parts() {
    let machine = Machine::start("apply-prune", "--secure");
    let file = "users: {ops: {password: {env: PASSWORD}}}\n\
                acls: [{principal: 'User:ops', allow: [Alter, Describe, DescribeConfigs], \
                cluster: true}]";
    machine.pipe(file, "apply -").succeeded();
    let add =
        format!("profile add ops -b {} --ca-file klamm-cluster/ca.crt --user ops", machine.address);
    machine.pipe("t0p-secret", &format!("{add} --password-file -")).succeeded();
    let pruned = machine.pipe("users: {}", "apply --prune --profile ops -").succeeded();
    assert!(pruned.contains("keeps the user admin"), "{pruned}");
}

#[test]
fn a_test_cluster_keeps_its_parts() {
    let options = "--all --schema-registry-port REGISTRY --connect-port 0 --console-port 0";
    let machine = Machine::start("platform", options);
    let parts = |state: &str| {
        let rows = crate::program::objects(&machine.run("cluster status --output json").out);
        rows.iter().filter(|row| row["part"].is_string() && row["state"] == state).count()
    };
    assert_eq!(parts("running"), 3);
    machine.out("cluster add");
    let added = machine.stage.directory.read("klamm-cluster/broker-2/server.properties");
    assert!(added.contains("confluent.schema.registry.url="), "{added}");
    machine.out("cluster stop");
    assert_eq!(parts("stopped"), 3);
    machine.out("cluster start");
    assert_eq!(parts("running"), 3);
}
