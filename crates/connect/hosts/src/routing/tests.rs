//! Tests of the routing rules.

use std::sync::Arc;

use connect_api::config::ConfigDef;
use connect_api::source::{SourceConnector, SourceContext, SourceTask};
use connect_api::{ConfigMap, Connector, Error, Factory, Plugin, Plugins, Result, async_trait};
use connect_tasks::catalog::Catalog;
use connect_tasks::host::{PluginInfo, PluginType};

use super::rules::{Installed, Rules};
use crate::jvm::JavaUnavailable;

const FILE: &str = "org.apache.kafka.FileConnector";
const DATABASE: &str = "io.DatabaseConnector";

struct Source;

impl Connector for Source {
    fn task_class(&self) -> &str {
        "Task"
    }
}

#[async_trait]
impl SourceConnector for Source {
    async fn start_task(
        &self,
        _: &ConfigMap,
        _: Arc<dyn SourceContext>,
    ) -> Result<Box<dyn SourceTask>> {
        Err(Error::failed("routing starts no task"))
    }
}

fn parse(entries: &str) -> ConfigMap {
    entries.split_whitespace().map(|entry| entry.split_once('=').unwrap()).collect()
}

fn rules(worker: &str) -> Rules {
    let plugins = [FILE, DATABASE, "io.RustConnector"].map(|class| Plugin {
        class,
        version: "built-in",
        config_def: ConfigDef::default,
        factory: Factory::Source(Arc::new(Source)),
        is_isolated: class != FILE,
    });
    let built_in = Catalog::new(Plugins::default().with(plugins));
    Rules { built_in, worker: parse(worker), has_plugin_path: worker.contains("plugin.path") }
}

fn installed() -> [PluginInfo; 5] {
    [
        (FILE, PluginType::Source),
        (DATABASE, PluginType::Source),
        ("io.MongoDbConnector", PluginType::Sink),
        ("io.AvroConverter", PluginType::Converter),
        ("io.Mask", PluginType::Transformation),
    ]
    .map(|(class, kind)| PluginInfo {
        class: class.into(),
        kind,
        version: Some("java".into()),
    })
}

/// `connector` is a class and further entries.
#[track_caller]
fn check_with(installed: Installed<'_>, worker: &str, connector: &str, expected: &str) {
    let (rules, config) = (rules(worker), parse(&format!("connector.class={connector}")));
    let outcome = match rules.route_without_scan(&config) {
        Ok(Some(route)) => format!("no scan: {route:?}"),
        Ok(None) => format!("{:?}", rules.route(&config, installed)),
        Err(error) => error.message,
    };
    assert!(outcome.contains(expected), "{outcome}");
}

#[track_caller]
fn check(worker: &str, connector: &str, expected: &str) {
    check_with(Ok(&installed()), worker, connector, expected);
}

#[test]
fn built_in_connectors_do_not_wait_for_a_scan() {
    check("plugin.path=p", "File", "no scan: Local");
    check("", "Database", "no scan: Child");
    check("plugin.path=p", "Database klamm.runtime=native", "no scan: Child");
}

#[test]
fn an_installed_plugin_replaces_a_built_in_one_that_is_not_from_kafka() {
    check("plugin.path=p", "Database", "Jvm(\"io.DatabaseConnector");
    check("plugin.path=p", "Rust", "Child");
    let all = rules("").all_plugins(Ok(&installed()));
    let versions = |class| {
        Vec::from_iter(all.iter().filter(|it| it.class == class).flat_map(|it| it.version.as_ref()))
    };
    assert_eq!(versions(FILE), ["built-in"]);
    assert_eq!(versions(DATABASE), ["java"]);
}

#[test]
fn any_java_class_moves_a_connector_into_a_jvm() {
    check("", "MongoDb", "Jvm");
    check("", "File klamm.runtime=java", "Jvm");
    check("", "File transforms=a transforms.a.type=io.Mask", "Jvm");
    check("", "File producer.override.partitioner.class=io.Custom", "Jvm");
    check("value.converter=Avro", "File", "Jvm");
    check("producer.interceptor.classes=io.Audit", "File", "Jvm");
    check("connector.client.config.override.policy=io.Strict", "File", "Jvm");
    check("config.providers=v config.providers.v.class=io.Vault", "File a=${v:b}", "Jvm");
}

#[test]
fn a_java_class_that_the_connector_does_not_use_has_no_effect() {
    check("", "File transforms.a.type=io.Mask", "Local");
    check("config.providers=v config.providers.v.class=io.Vault", "File", "Local");
    check("consumer.interceptor.classes=io.Audit", "File", "Local");
    let cleared = "File producer.override.interceptor.classes=";
    check("producer.interceptor.classes=io.Audit", cleared, "Local");
}

#[test]
fn an_impossible_route_names_its_cause() {
    check("", "MongoDB", "did you mean io.MongoDbConnector?");
    check("", "File klamm.runtime=jvm", "one of: auto, native, java");
    check("", "Rust key.converter=Avro", "Avro is not built in, so plugin.path must also contain");
    let worker = "producer.interceptor.classes=io.Audit";
    check(worker, "File klamm.runtime=native", "producer.interceptor.classes names a Java class");
}

#[test]
fn without_java_built_in_plugins_run_and_others_say_what_to_set() {
    let missing = Err(&JavaUnavailable("set KAFKA_HOME".into()));
    check_with(missing, "plugin.path=p", "Database", "Child");
    check_with(missing, "", "MongoDb", "set KAFKA_HOME");
    check_with(missing, "", "File klamm.runtime=java", "set KAFKA_HOME");
}
