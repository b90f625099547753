//! `klamm apply` with the files of several teams, and what `klamm export` must not omit.

use super::Machine;

const SHOP: &str = "
version: 2
owns: [shop.]
topics:
  shop.orders: {partitions: '${var.partitions}', config: {retention.ms: 30d}}
acls: []
";

#[test]
fn a_file_checks_and_prunes_only_the_names_that_it_owns() {
    let machine = Machine::start("teams-owns", "--secure");
    let directory = &machine.stage.directory;
    std::fs::create_dir(directory.path("teams")).unwrap();
    directory.write("teams/shop.yaml", SHOP);
    directory.write("teams/pay.yaml", "{version: 2, owns: [pay.], topics: {pay.in: {}}}");
    let apply = "apply teams --var partitions=2";
    machine.out(apply);
    machine.out("topics create unowned");
    machine.out(&format!("{apply} --check"));

    machine.out("topics create shop.stray");
    machine.out("topics set shop.orders segment.ms=1d");
    let acl = "acls: [{principal: 'User:eve', allow: Read, topic: shop.orders}]";
    machine.pipe(acl, "apply -").succeeded();
    let checked = machine.run(&format!("{apply} --check"));
    let is_found = ["shop.stray", "segment.ms", "User:eve"].map(|it| checked.out.contains(it));
    assert_eq!((checked.code, is_found), (Some(2), [true; 3]), "{checked:?}");
    machine.out(&format!("{apply} --prune --allow-data-loss"));
    machine.out(&format!("{apply} --check"));
    let topics = machine.out("topics list");
    assert!(topics.contains("unowned") && !topics.contains("shop.stray"), "{topics}");

    directory.write("teams/other.yaml", "topics: {shop.refunds: {}}");
    machine.refuses("", apply, "owns that name");
    machine.refuses(
        "{version: 2, cluster: prod, topics: {a: {}}}",
        "apply -",
        "for the cluster prod",
    );
    machine.refuses(&acl.replace("shop.orders", "'shop.*'"), "apply -", "topicPrefix: shop.");
}

#[test]
fn apply_replaces_a_password() {
    let machine = Machine::start("teams-password", "--secure");
    let login = format!("-b {} --ca-file klamm-cluster/ca.crt --user app", machine.address);
    let is_accepted = |password: &str| {
        let add = format!("profile add {password} {login} --password-file -");
        machine.pipe(password, &add).code == Some(0)
    };
    for password in ["leaked", "rotated"] {
        machine.stage.directory.write("password", password);
        machine.stage.directory.write("users.yaml", "users: {app: {password: {file: password}}}");
        machine.out("apply users.yaml");
    }
    assert_eq!([is_accepted("leaked"), is_accepted("rotated")], [false, true]);
    let unread = machine.pipe("users: {app: {password: {env: UNSET}}}", "apply -");
    assert!(unread.succeeded().contains("not compared"));
}

#[test]
fn an_export_hides_no_topic_and_has_defaults_and_the_settings_of_groups() {
    let machine = Machine::start("teams-export", "");
    machine.out("topics create jobs cleanup.policy=compact");
    machine.pipe("queued\n", "produce jobs --key task-17").succeeded();
    let file = "{version: 2, topics: {stripe-connect-status: {}}, \
                defaults: {log.retention.ms: 90d}, \
                groups: {mail: {config: {share.record.lock.duration.ms: 45s}}}}";
    machine.pipe(file, "apply -").succeeded();
    let export = machine.out("export");
    for expected in ["jobs:", "stripe-connect-status:", "log.retention.ms: 90d", "ms: 45s"] {
        assert!(export.contains(expected), "{expected}: {export}");
    }
}
