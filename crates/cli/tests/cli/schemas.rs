//! `klamm schemas` against registries on a node.

use std::process::Stdio;

use crate::cluster::Cluster;
use crate::program::{Ran, lines};

struct Registry<'a> {
    cluster: &'a Cluster,
    process: std::process::Child,
    url: String,
    /// Keeps its output open.
    _log: std::sync::mpsc::Receiver<String>,
}

impl<'a> Registry<'a> {
    fn start(cluster: &'a Cluster, name: &str) -> Self {
        let arguments = format!(
            "schema-registry start --port 0 --bootstrap-server {} \
             --override kafkastore.topic={name} --override schema.registry.group.id={name}",
            cluster.node.address
        );
        let mut process =
            cluster.directory.command(&arguments).stdout(Stdio::piped()).spawn().unwrap();
        let log = lines(process.stdout.take().unwrap());
        let url = log
            .iter()
            .find_map(|line| Some(line.split(' ').find(|it| it.starts_with("http://"))?.to_owned()))
            .unwrap();
        Self { cluster, process, url, _log: log }
    }

    fn run(&self, arguments: &str) -> Ran {
        self.cluster.directory.klamm(&format!("schemas {arguments} --url {}", self.url))
    }
}

impl Drop for Registry<'_> {
    fn drop(&mut self) {
        self.process.kill().and_then(|()| self.process.wait()).unwrap();
    }
}

#[test]
fn schemas_are_registered_checked_compared_and_moved_with_their_ids() {
    let cluster = Cluster::start("schemas");
    let (source, target) =
        (Registry::start(&cluster, "source"), Registry::start(&cluster, "target"));
    let message = |fields| format!("syntax = 'proto3'; import 'z.proto'; message A {{ {fields} }}");
    cluster.directory.write("z.proto", "\u{feff}syntax = 'proto3';\r\nmessage Z {}\r\n");
    assert_eq!(source.run("register z z.proto").succeeded(), "z: version 1 has the id 1\n");
    let submit = |command: &str, fields| {
        cluster.directory.write("a.proto", &message(fields));
        source.run(&format!("{command} a a.proto --reference z.proto=z:latest"))
    };
    submit("register", "int32 n = 2;").succeeded();
    assert_eq!(submit("check", "int64 n = 2;").succeeded(), "a accepts the schema\n");
    submit("register", "int64 n = 2;").succeeded();
    let refused = submit("check", "string n = 2;");
    assert_eq!(refused.code, Some(1));
    assert!(refused.out.contains("/A.n: ") && refused.out.contains("To pass, "), "{refused:?}");
    assert!(
        submit("register", "string n = 2;")
            .failed()
            .contains("not BACKWARD compatible with version 2")
    );
    assert!(source.run("diff a").succeeded().contains("\n-  int32 n = 2;\n+  int64 n = 2;\n"));
    assert_eq!(source.run("list").succeeded(), "a\nz\n");
    assert_eq!(source.run("get a").succeeded(), source.run("get --id 3").succeeded());

    let export = source.run("export").succeeded();
    cluster.directory.write("cut.json", export.trim_end().rsplit_once('\n').unwrap().0);
    assert!(target.run("import cut.json").failed().contains("not a complete export"));
    // As if the source had deleted a later schema permanently.
    let export = export.replace(r#"3,"kind":"highestId""#, r#"9,"kind":"highestId""#);
    cluster.directory.write("all.json", &export);
    for _ in 0..2 {
        assert_eq!(
            target.run("import all.json").succeeded(),
            "imported 3 versions of 2 subjects\n"
        );
    }
    assert_eq!(target.run("export").succeeded(), export);
    let read_only = r#"{"kind":"mode","subject":"z","value":{"mode":"READONLY"}}
        {"kind":"end","formatVersion":1,"count":1}"#;
    cluster.directory.write("mode.json", read_only);
    target.run("import mode.json").succeeded();
    assert!(target.run("import all.json").failed().contains("import z: it is read-only"));
    cluster.directory.write("n.avsc", "\"int\"");
    assert_eq!(target.run("register n n.avsc").succeeded(), "n: version 1 has the id 10\n");
}

#[test]
fn an_export_has_the_versions_of_every_page() {
    let cluster = Cluster::start("schema-pages");
    let registry = Registry::start(&cluster, "pages");
    cluster.directory.write("n.avsc", "\"int\"");
    registry.run("register first n.avsc").succeeded();
    let export = registry.run("export").succeeded();
    let version = export.lines().find(|it| it.contains(r#""schema":"#)).unwrap();
    let copies = Vec::from_iter((0..200).map(|it| version.replace("first", &format!("s{it}"))));
    let end = r#"{"kind":"end","formatVersion":1,"count":200}"#;
    cluster.directory.write("copies.json", &format!("{}\n{end}", copies.join("\n")));
    registry.run("import copies.json").succeeded();
    assert_eq!(registry.run("export").succeeded().matches(r#""schema":"#).count(), 201);
}
