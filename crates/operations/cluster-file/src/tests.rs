//! Files and plans, without a cluster. A second file stands for the state of the cluster.

use std::path::Path;

use inspection::topic_owner::TopicOwner;
use schema_formats::Level;

use crate::{Definitions, Mode, Plan, State, Variables, write};

fn read(text: &str, path: &Path) -> anyhow::Result<Definitions> {
    crate::read(text, path, &mut Variables::default())
}

fn parse(text: &str) -> Definitions {
    read(text, Path::new("")).unwrap()
}

fn state(text: &str) -> State {
    let mut definitions = parse(text);
    for subject in definitions.schemas.iter_mut().flat_map(|all| all.values_mut()) {
        (1..).zip(&mut subject.versions).for_each(|(number, it)| it.number = Some(number));
    }
    State { definitions, ..State::default() }
}

/// The changes, the refusals and the notes, as lines.
fn plan(file: &str, state: &State, mode: Mode) -> String {
    lines(Plan::new(&parse(file), state, mode))
}

fn lines(Plan { changes, refusals, drift, notes, .. }: Plan) -> String {
    let changes = changes.iter().map(ToString::to_string);
    Vec::from_iter(changes.chain(refusals).chain(drift).chain(notes)).join("\n")
}

/// Combines files of version 2, which are called a, b and so on.
fn combined(files: &[&str]) -> anyhow::Result<Definitions> {
    let files = files.iter().zip(["a", "b", "c"]);
    Definitions::combine(
        files.map(|(text, name)| read(&format!("version: 2\n{text}"), Path::new(name)).unwrap()),
    )
}

/// A subject with Avro versions. A type that ends with `!` is unchecked.
fn subject(name: &str, types: &[&str]) -> String {
    let versions = types.iter().map(|it| {
        let (kind, is_unchecked) = (it.trim_end_matches('!'), it.ends_with('!'));
        format!("{{type: avro, schema: '\"{kind}\"', unchecked: {is_unchecked}}}")
    });
    format!("schemas: {{{name}: {{versions: [{}]}}}}", Vec::from_iter(versions).join(", "))
}

#[test]
fn an_error_names_its_line_and_no_secret() {
    for (text, expected) in [
        ("topics:\r\n  a:\r\n    partitons: 1\r\n", "line 3: unknown key partitons; did you mean"),
        ("topics:\n  a: {}\n  a: {}\n", "line 3: a appears twice"),
        ("topics:\n\ta: {}\n", "line 2: YAML is indented with spaces"),
        ("topics:\n  a: {partitions: 0}\n", "line 2: expected a positive"),
        ("users:\n  a: {password: hunter2}\n", "line 2: write a secret as {env: VARIABLE}"),
        ("users:\n  a: {password:hunter2}\n", "line 2: write a colon and a space after password"),
        ("users:\n  '': {}\n", "line 2: a name is empty"),
        ("acls:\n  - {topic: *}\n", "a value that starts with * needs quotes"),
        ("version: 3\n", "line 1: this Klamm reads only the versions 1 and 2"),
        ("topics: {}\nowns: [a]\n", "line 2: owns needs `version: 2`"),
        ("version: 2\nowns:\n", "line 2: list at least one prefix"),
        ("version: 2\nowns: shop.*\n", "line 2: write a prefix without *"),
        ("version: 2\ntopics:\n  a-${var.x}:\n", "line 3: the variable x has no value"),
    ] {
        let error = read(text, Path::new("")).unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn each_mode_goes_as_far_as_its_name_says() {
    let cluster = state("topics: {a: {partitions: 1}, b: {}}");
    let file = "topics: {a: {partitions: 2}, c: {}}";
    let growth = "~ topic a: partitions 1 -> 2, which maps keys to other partitions";
    assert_eq!(plan(file, &cluster, Mode::CreateMissing), "+ topic c");
    assert_eq!(plan(file, &cluster, Mode::Update), format!("{growth}\n+ topic c"));
    let deletion = "- topic b (can lose records)";
    assert_eq!(plan(file, &cluster, Mode::Prune), format!("{growth}\n+ topic c\n{deletion}"));
    assert_eq!(plan("topics:\nusers: {}", &cluster, Mode::Prune), "");
}

#[test]
fn what_a_cluster_would_refuse_halfway_is_refused_first() {
    let invalid =
        r#"{"type":"record","name":"A","fields":[{"name":"a","type":"int","default":"x"}]}"#;
    let mut cluster = state(&subject("s", &["int"]));
    for (file, expected) in [
        ("topics: {p.q: {}, p_q: {}}".to_owned(), "collides with p.q"),
        (
            format!("schemas: {{t: {{versions: [{{type: avro, schema: '{invalid}'}}]}}}}"),
            "is invalid",
        ),
        (subject("s", &["int", "string"]), "not BACKWARD compatible"),
        (subject("t", &["int", "string"]), "not BACKWARD compatible"),
    ] {
        let refusals = Plan::new(&parse(&file), &cluster, Mode::Update).refusals.concat();
        assert!(refusals.contains(expected), "{file}: {refusals}");
    }
    cluster.definitions.schemas.as_mut().unwrap().get_mut("s").unwrap().is_read_only = true;
    assert!(plan(&subject("s", &["int", "long"]), &cluster, Mode::Update).ends_with("read-only"));
}

#[test]
fn a_run_that_was_killed_within_an_unchecked_history_continues() {
    let mut cluster = state(&subject("s", &["int", "string"]));
    cluster.definitions.schemas.as_mut().unwrap().get_mut("s").unwrap().compatibility =
        Some(Level::None);
    assert_eq!(
        plan(&subject("s", &["int", "string!", "boolean!"]), &cluster, Mode::Update),
        "~ subject s: compatibility NONE -> unset\n\
         + subject s: schema 3 of the list, although it is not BACKWARD compatible"
    );
}

#[test]
fn a_subject_is_pruned_after_those_that_refer_to_it() {
    let cluster = state(
        "schemas:
          base: {versions: [{type: avro, schema: x}]}
          user: {versions: [{type: avro, schema: x, references: [{name: B, subject: base}]}]}",
    );
    assert_eq!(plan("schemas: {}", &cluster, Mode::Prune), "- subject user\n- subject base");
}

#[test]
fn a_pruning_spares_the_access_of_the_caller_and_the_platform() {
    let mut cluster = state(
        "users: {me: &user {password: {env: P}}, admin: *user, old: *user}
acls:
  - {principal: 'User:*', allow: All, topic: '*'}
  - {principal: 'User:me', allow: Alter, cluster: true}
  - {principal: 'User:old', allow: Read, topic: a}",
    );
    cluster.caller = Some("me".to_owned());
    cluster.platform_principals.insert("User:admin".to_owned());
    let pruned = plan("{users: {}, acls: []}", &cluster, Mode::Prune);
    let deleted = Vec::from_iter(pruned.lines().filter(|line| line.starts_with('-')));
    assert_eq!(deleted, ["- user old: SCRAM-SHA-512", "- ACL User:old: Allow Read on Topic a"]);
}

#[test]
fn an_export_means_the_same_to_every_parser_and_rebuilds_any_history() {
    let names = "topics: {no: {}, 010: {}, 1e3: {}, 'null': {}, plain: {}}\n\
                 users: {a-b: &user {password: {env: P}}, a.b: *user}\n";
    let cluster = state(&format!("{names}{}", subject("s", &["int", "long", "string"])));
    let text = write(&cluster);
    for part in ["\"no\":", "\"010\":", "\"1e3\":", " plain:", "USER_A_B_PASSWORD}", "_PASSWORD_2}"]
    {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert_eq!(text.matches("unchecked: true").count(), 1, "{text}");
    assert_eq!(plan(&text, &cluster, Mode::Prune), "");
    assert_eq!(Plan::new(&parse(&text), &State::default(), Mode::Update).refusals, [""; 0]);
}

#[test]
fn only_version_2_removes_a_setting_and_a_pruning_of_version_1_reports_it() {
    let cluster = state(
        "topics: {a: {config: {flush.ms: 1h, leader.replication.throttled.replicas: '*'}}}
quotas: [{user: u, producer_byte_rate: 1KiB, consumer_byte_rate: 1KiB}]
users: {u: {password: {env: P}, mechanisms: [SCRAM-SHA-256, SCRAM-SHA-512]}}
schemas: {s: {compatibility: FULL}}
connectors: {c: {config: {connector.class: C, file: f, klamm.signals: x}}}",
    );
    let file = "topics: {a: {}}\nquotas: [{user: u, consumer_byte_rate: 1KiB}]\n\
                users: {u: {password: {env: P}}}\nschemas: {s: {}}\n\
                connectors: {c: {config: {connector.class: C}}}";
    assert_eq!(plan(file, &cluster, Mode::Update), "");
    let reported = plan(file, &cluster, Mode::Prune);
    assert_eq!(
        Vec::from_iter(reported.lines().filter_map(|line| line.split(',').next())),
        [
            "topic a has flush.ms 1h",
            "quota user=u has producer_byte_rate 1KiB",
            "user u has SCRAM-SHA-256",
            "subject s has compatibility FULL",
            "connector c has file"
        ]
    );
    let file = format!("version: 2\n{file}");
    assert_eq!(
        plan(&file, &cluster, Mode::Update),
        "~ topic a: flush.ms 1h -> unset\n~ quota user=u: producer_byte_rate 1KiB -> unset\n\
         - user u: SCRAM-SHA-256\n~ subject s: compatibility FULL -> unset\n\
         ~ connector c: file f -> unset"
    );
    assert_eq!(plan(&file, &cluster, Mode::CreateMissing), "");
}

#[test]
fn a_file_reports_and_prunes_only_what_it_owns() {
    let cluster = state(
        "version: 2
topics: {shop-a: {}, shop-old: {}, pay-a: {}, other: {}}
groups: {shop-g: &g {config: {share.isolation.level: read_committed}}, pay-g: *g}
quotas: [{user: shop-u, producer_byte_rate: 1}, {user: <default>, producer_byte_rate: 1}]
acls:
  - {principal: 'User:x', allow: Read, topic: [shop-a, pay-a, '*']}
  - {principal: 'User:shop-u', allow: Read, topic: pay-a}",
    );
    let shop = "owns: [shop-]\ntopics: {shop-a: {}}\ngroups: {}\nquotas: []\nacls: []";
    let planned = |files: &[&str], mode| Plan::new(&combined(files).unwrap(), &cluster, mode);
    assert_eq!(
        lines(planned(&[shop], Mode::Prune)),
        "- group shop-g\n- topic shop-old (can lose records)\n- quota user=shop-u\n\
         - ACL User:x: Allow Read on Topic shop-a"
    );
    let checked = planned(&[shop], Mode::Update);
    assert_eq!((checked.changes.len(), checked.drift.len()), (0, 4));
    // The second file has no section for topics, so its topics are not managed.
    let rest = lines(planned(&["topics: {shop-a: {}, shop-old: {}}", "owns: pay-"], Mode::Prune));
    assert_eq!(rest, "- topic other (can lose records)");
    let added = planned(&["topics: {pay-a: {}}\nacls: []"], Mode::Update);
    assert_eq!(added.drift.len(), 2, "{added:?}");
}

#[test]
fn two_files_cannot_claim_one_name() {
    for (files, expected) in [
        (["topics: {t: {}}", "topics: {t: {}}"], "a and b both define the topic t"),
        (["owns: shop", "owns: shop-eu"], "a owns shop, and b owns shop-eu, which overlap"),
        (
            ["topics: {shop-a: {}}", "owns: shop-"],
            "a defines the topic shop-a, but b owns that name",
        ),
        (
            ["owns: shop-", "quotas: [{user: shop-u}]"],
            "b defines the quota user=shop-u, but a owns",
        ),
        (["defaults: {}", "defaults: {}"], "both define the cluster defaults"),
    ] {
        let error = combined(&files).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_variable_is_text_and_exists_only_in_version_2() {
    let file = "topics:\n  orders-${var.env}:\n    partitions: ${var.count}\n\
                connectors:\n  c:\n    config:\n      \
                connector.class: ${topic} $${var.x} ${var.text}\n";
    let mut variables = Variables::default();
    variables.add_file("env: dev\ntext: 'a: [b'\nunused: 1").unwrap();
    variables.set("env", "prod");
    let text = format!("version: 2\nvariables: {{count: 3, env: test}}\n{file}");
    let read = crate::read(&text, Path::new(""), &mut variables).unwrap();
    assert_eq!(
        lines(Plan::new(&read, &State::default(), Mode::Update)),
        "+ topic orders-prod: partitions 3\n+ connector c: ${topic} ${var.x} a: [b"
    );
    variables.check_all_used().unwrap();
    variables.set("cuont", "6");
    assert!(variables.check_all_used().is_err());
    let old = "connectors: {c: {config: {connector.class: '${var.x}'}}}";
    assert_eq!(plan(old, &State::default(), Mode::Update), "+ connector c: ${var.x}");
    assert_eq!(plan(&write(&state(old)), &state(old), Mode::Prune), "");
}

#[test]
fn an_export_of_an_old_kafka_has_its_removed_keys_in_comments() {
    let mut cluster = state(
        "topics:
  a: {config: {message.format.version: '2.8', segment.bytes: 100, retention.ms: 1h}}
  stripe-connect-status: {}
acls: [{principal: 'user:a', allow: Read, topic: 'shop.*', literal: true}]",
    );
    cluster.owners.insert("stripe-connect-status".to_owned(), TopicOwner::Connect);
    let text = write(&cluster);
    for part in [
        "# message.format.version: ",
        "# segment.bytes: 100 is",
        "\n  stripe-connect-status:",
        "literal: true",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert_eq!(plan(&text, &cluster, Mode::Prune), "");
    assert!(
        plan(&text, &State::default(), Mode::Update).starts_with("+ topic a: retention.ms 1h\n")
    );
}

#[test]
fn a_file_with_prefixes_removes_nothing_outside_them_and_hides_nothing_inside_them() {
    let mut cluster = state(
        "version: 2
defaults: {num.io.threads: 9, max.connections.per.ip: 100}
topics: {pay: {config: {flush.ms: 1h}}, shop-x-changelog: {}}
users: {shop-u: {password: {env: P}}}
quotas: [{user: ops, clientId: shop-cli, producer_byte_rate: 1}]
acls:
  - {principal: 'User:shop-u', deny: Delete, topic: '*'}
  - {principal: 'User:shop-u', allow: IdempotentWrite, cluster: true}
  - {principal: 'User:*', allow: All, topicPrefix: shop-}",
    );
    cluster.owners.insert("shop-x-changelog".to_owned(), TopicOwner::Streams);
    let shop = "owns: shop-\ndefaults: {num.io.threads: 9}\ntopics: {pay: {}}\n\
                users: {shop-u: {password: {env: P}}}\nquotas: []\nacls: []";
    for mode in [Mode::Update, Mode::Prune] {
        let plan = Plan::new(&combined(&[shop]).unwrap(), &cluster, mode);
        assert!(plan.changes.is_empty(), "{plan:?}");
        assert!(plan.drift.iter().any(|it| it.starts_with("ACL User:*: Allow All")), "{plan:?}");
        assert!(plan.notes[0].contains("shop-x-changelog"), "{plan:?}");
    }
}

#[test]
fn a_likely_typing_error_is_refused_only_for_a_new_object() {
    let file = "topics: {a: {config: {retention.ms: 7}}}\n\
                acls: [{principal: 'User:a', allow: Read, topic: 'shop.*'}]";
    let refusals = |file: &str| Plan::new(&parse(file), &State::default(), Mode::Update).refusals;
    let [topic, acl] = &refusals(file)[..] else { panic!("{:?}", refusals(file)) };
    assert!(topic.contains("write 7d, or 7ms") && acl.contains("`topicPrefix: shop.`"));
    assert_eq!(plan(file, &state(file), Mode::Prune), "");
    assert_eq!(refusals(&write(&state(file))), [""; 0]);
    for (file, advice) in [
        ("acls: [{principal: 'User:a', deny: Read, groupPrefix: a*}]", "write `groupPrefix: a`"),
        ("acls: [{principal: 'user:billing', deny: Read, topic: a}]", "write User:billing"),
        ("acls: [{principal: 'User:shop-*', deny: Read, topic: a}]", "no pattern such as shop-*"),
    ] {
        assert!(refusals(file)[0].contains(advice), "{file}");
    }
}

#[test]
fn a_version_after_the_last_listed_one_is_drift() {
    let cluster = state(&subject("s", &["int", "long"]));
    let check =
        |types| plan(&format!("version: 2\n{}", subject("s", types)), &cluster, Mode::Update);
    assert_eq!(check(&["int"]), "subject s has version 2, which the file lacks");
    assert_eq!(check(&["long"]), "");
}

#[test]
fn a_file_of_variables_never_falls_back_to_a_default_by_mistake() {
    assert!(Variables::default().add_file("partitions:").is_err());
    let file = "{version: 2, variables: {partitions: 3}, \
                topics: {a: {partitions: '${var.partitions}'}}}";
    for (values, is_accepted) in [("partition: 6", false), ("region: eu", true)] {
        let mut variables = Variables::default();
        variables.add_file(values).unwrap();
        crate::read(file, Path::new(""), &mut variables).unwrap();
        assert_eq!(variables.check_all_used().is_ok(), is_accepted, "{values}");
    }
}
