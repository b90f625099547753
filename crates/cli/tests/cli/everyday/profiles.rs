//! `klamm profile`, and the commands that use a profile.

use std::os::unix::fs::PermissionsExt;

use super::Machine;

#[test]
fn the_current_profile_selects_the_cluster_except_for_kafkas_tools() {
    let (machine, remote) =
        (Machine::start("profile-here", ""), Machine::start("profile-there", ""));
    remote.out("topics create remote");
    machine.out(&format!("profile add prod -b {}", remote.address));
    let file = machine.stage.directory.path("profiles.json");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert!(!machine.out("topics list").contains("remote"));
    machine.out("profile use prod");
    assert!(machine.out("topics list").contains("remote"));
    assert_eq!(machine.run("topics --list").code, Some(1));
    for arguments in ["topics --list --profile prod", "--profile prod topics --list"] {
        assert_eq!(machine.out(arguments), "remote\n");
    }
    machine.out("topics --profile prod list");
    machine.out("metadata-quorum --profile prod describe --status");
    machine.out("get-offsets --profile prod --topic remote");
    machine.refuses("", "consumer-groups --list --profile prdo", "did you mean prod?");
    machine.refuses("", "topics delete remote", "pass --profile prod or --yes");
    machine.refuses("", "topics list --profile prdo", "did you mean prod?");
    machine.refuses("", &format!("topics list --profile prod -b {}", machine.address), "prod");
    let deleted = machine.run("topics delete remote --yes");
    assert!(
        deleted.code == Some(0) && deleted.errors.contains("in the cluster prod"),
        "{deleted:?}"
    );

    let text = machine.stage.directory.read("profiles.json");
    std::fs::write(&file, text.replace(&remote.address, &machine.address)).unwrap();
    machine.refuses("", "topics list", "now belongs to the cluster");
    for tool in ["consumer-groups", "share-groups", "streams-groups"] {
        machine.refuses("", &format!("{tool} --list --profile prod"), "now belongs to the cluster");
    }
    std::fs::write(&file, "{").unwrap();
    machine.refuses("", "topics list", "profiles.json");
}

#[cfg(all(feature = "apply", feature = "schemas"))]
#[test]
fn the_default_profile_applies_to_health_and_services_and_guards_lasting_changes() {
    let [machine, remote] = ["default-here", "default-there"]
        .map(|name| Machine::start(name, "--schema-registry-port REGISTRY"));
    remote.stage.directory.write("a.avsc", r#""int""#);
    remote.out("schemas register remote-value a.avsc");
    remote.out("topics create remote -p 1");
    let parts = remote.run("cluster status --output json").objects();
    let url = parts.last().unwrap()["url"].as_str().unwrap();
    machine.out(&format!("profile add prod -b {} --schema-registry {url}", remote.address));
    machine.out("profile use prod");
    assert!(machine.out("schemas list").contains("remote-value"));
    assert!(machine.out("cluster health").contains("the cluster prod"));
    for (input, arguments) in [
        ("", "consume remote --all --group g"),
        ("", "topics set remote --partitions 2"),
        ("topics: {new: {}}", "apply -"),
    ] {
        machine.refuses(input, arguments, "pass --profile prod or --yes");
    }
    drop(remote);
    assert_ne!(machine.run("cluster health").code, Some(0));
}

#[test]
fn the_secrets_of_a_profile_stay_with_its_addresses() {
    let machine = Machine::start("profile-secure", "--secure");
    machine.out("topics create hello");
    let shown = machine.out("profile show klamm-cluster");
    assert!(
        shown.contains("security.protocol=SASL_SSL") && !shown.contains("password=\""),
        "{shown}"
    );
    assert!(!machine.out("profile list").contains('*'));
    machine.refuses(
        "",
        "profile add klamm-cluster --update -b 127.0.0.1:1",
        "the stored login is for",
    );
    let weaker = "--topic hello --command-property security.protocol=SASL_PLAINTEXT";
    let arguments = format!("console-consumer --profile klamm-cluster {weaker}");
    machine.refuses("", &arguments, "disagree about security.protocol");
    for (setting, refusal) in [
        ("producer.bootstrap.servers=127.0.0.1:1", "--override names 127.0.0.1:1"),
        ("admin.security.protocol=SASL_PLAINTEXT", "disagree about security.protocol"),
    ] {
        let arguments = format!("connect start --profile klamm-cluster --override {setting}");
        machine.refuses("", &arguments, refusal);
    }
}

#[test]
fn a_command_that_an_explanation_suggests_names_the_profile() {
    let machine = Machine::start("profile-explain", "--secure");
    let question = "--explain --principal User:a --operation Write --topic orders";
    let answer = machine.out(&format!("acls --profile klamm-cluster {question}"));
    assert!(answer.contains("acls --profile klamm-cluster --add"), "{answer}");
}
