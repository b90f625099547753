//! Decides where a connector runs. Pure.
//!
//! A class may be both built in and installed as a Java plugin. Kafka's own classes then run built
//! in, because they are complete. For any other class, such as Debezium's, the installed plugin
//! wins, because the built-in one may lack a feature that the connector uses. `klamm.runtime`
//! overrides both.

use connect_api::config::KeyError;
use connect_api::{ConfigMap, Error, Plugin, Result};
use connect_tasks::catalog::{self, Catalog, Interface, NamedClass};
use connect_tasks::host::{ConfigInfos, PluginInfo};

use super::extensions::{is_from_kafka, java_extension};
use crate::jvm::JavaUnavailable;

const RUNTIME_KEY: &str = "klamm.runtime";

pub(super) struct Rules {
    pub(super) built_in: Catalog,
    /// The worker's configuration.
    pub(super) worker: ConfigMap,
    /// Whether `plugin.path` or `CLASSPATH` is set.
    pub(super) has_plugin_path: bool,
}

/// The host of a connector, with the class that selects the child.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Route {
    Local,
    Child(&'static str),
    Jvm(String),
}

/// The installed Java plugins.
pub(super) type Installed<'a> = Result<&'a [PluginInfo], &'a JavaUnavailable>;

#[derive(PartialEq, Eq)]
enum Runtime {
    Auto,
    Native,
    Java,
}

impl Rules {
    /// The route of a connector for which the Java plugins make no difference.
    pub(super) fn route_without_scan(&self, config: &ConfigMap) -> Result<Option<Route>> {
        let classes = self.classes(config);
        let is_settled = |class| self.find(class).is_some_and(|it| !self.may_be_replaced(it));
        let is_native = match (runtime(config)?, self.extension(config)) {
            // The local host reports the missing key.
            _ if !config.contains_key("connector.class") => true,
            (Runtime::Native, Some(extension)) => {
                return Err(Error::config(format!("{RUNTIME_KEY} is native, but {extension}")));
            }
            (Runtime::Native, None) => true,
            (Runtime::Auto, None) => classes.iter().all(is_settled),
            _ => false,
        };
        Ok(is_native.then(|| self.native_route(&classes)))
    }

    /// The route of any other connector.
    pub(super) fn route(&self, config: &ConfigMap, installed: Installed<'_>) -> Result<Route> {
        let classes = self.classes(config);
        let connector = classes.first().expect("a configuration without a class needs no scan");
        let in_java = |class| find_installed(installed, class);
        if self.find(connector).is_none() && in_java(connector).is_none() {
            let all = self.all_plugins(installed);
            let error = catalog::unknown_class(&all, connector.name, Interface::Connector);
            return Err(Error::config(error.message + &unavailable_hint(installed)));
        }
        let java_only = classes.iter().find(|it| self.find(it).is_none() && in_java(it).is_some());
        let rust_only = classes.iter().find(|it| self.find(it).is_some() && in_java(it).is_none());
        let need_for_java = (runtime(config)? == Runtime::Java)
            .then(|| format!("{RUNTIME_KEY} is java"))
            .or_else(|| java_only.map(|class| format!("{} is not built in", class.name)))
            .or_else(|| self.extension(config));
        let is_replaced = classes.iter().filter_map(in_java).any(|it| !is_from_kafka(&it.class));
        match (need_for_java, rust_only, in_java(connector)) {
            (Some(need), Some(class), _) => Err(Error::config(match installed {
                Ok(_) => format!(
                    "The connector must run in a JVM because {need}, so plugin.path must also \
                     contain the Java plugin {}",
                    class.name
                ),
                Err(why) => {
                    format!("The connector must run in a JVM because {need}, but {}", why.0)
                }
            })),
            (need, None, Some(connector)) if need.is_some() || is_replaced => {
                Ok(Route::Jvm(connector.class.clone()))
            }
            _ => Ok(self.native_route(&classes)),
        }
    }

    /// Whether an installed Java plugin could take the place of a built-in one.
    pub(super) fn may_be_replaced(&self, plugin: &Plugin) -> bool {
        self.has_plugin_path && !is_from_kafka(plugin.class)
    }

    /// The plugins in the order of the REST API. A class appears as it runs by default.
    pub(super) fn all_plugins(&self, installed: Installed<'_>) -> Vec<PluginInfo> {
        let contains = |infos: &[PluginInfo], wanted: &PluginInfo| {
            infos.iter().any(|info| (&info.class, info.kind) == (&wanted.class, wanted.kind))
        };
        let mut java = installed.unwrap_or_default().to_vec();
        java.retain(|info| !(is_from_kafka(&info.class) && contains(self.built_in.infos(), info)));
        let built_in = self.built_in.infos().iter().filter(|info| !contains(&java, info));
        let mut all: Vec<_> = built_in.chain(&java).cloned().collect();
        all.sort_by(|a, b| (a.kind, &a.class).cmp(&(b.kind, &b.class)));
        all.dedup();
        all
    }

    /// Extends the errors about unknown classes with what the validating host could not know.
    pub(super) fn add_hints(
        &self,
        config: &ConfigMap,
        installed: Installed<'_>,
        validation: &mut ConfigInfos,
    ) {
        let all = self.all_plugins(installed);
        for NamedClass { key, name, interface } in self.classes(config) {
            let values = validation.configs.iter_mut().filter_map(|info| info.value.as_mut());
            let error = values.filter(|it| it.name == key).find_map(|it| it.errors.first_mut());
            if let Some(error) = error
                && catalog::find(&all, name, Some(interface)).is_none()
                && !error.contains("you mean")
            {
                let hint = match catalog::nearest_class(&all, name, interface) {
                    Some(class) => format!(" (did you mean {class}?)"),
                    None => unavailable_hint(installed),
                };
                error.push_str(&hint);
            }
        }
    }

    /// The connector is the first.
    pub(super) fn classes<'a>(&'a self, config: &'a ConfigMap) -> Vec<NamedClass<'a>> {
        catalog::named_classes(config, &self.worker)
    }

    fn extension(&self, config: &ConfigMap) -> Option<String> {
        let key = java_extension(config, &self.worker)?;
        Some(format!("{key} names a Java class"))
    }

    fn native_route(&self, classes: &[NamedClass<'_>]) -> Route {
        let isolated =
            classes.iter().filter_map(|class| self.find(class)).find(|it| it.is_isolated);
        isolated.map_or(Route::Local, |plugin| Route::Child(plugin.class))
    }

    fn find(&self, class: &NamedClass<'_>) -> Option<&Plugin> {
        self.built_in.find(class.name, Some(class.interface))
    }
}

fn runtime(config: &ConfigMap) -> Result<Runtime> {
    let text = config.get(RUNTIME_KEY).unwrap_or("auto");
    match text.trim().to_ascii_lowercase().as_str() {
        "auto" => Ok(Runtime::Auto),
        "native" => Ok(Runtime::Native),
        "java" => Ok(Runtime::Java),
        _ => {
            let reason = "String must be one of: auto, native, java";
            Err(KeyError::invalid(RUNTIME_KEY, text, reason).into())
        }
    }
}

fn find_installed<'a>(installed: Installed<'a>, class: &NamedClass<'_>) -> Option<&'a PluginInfo> {
    catalog::find(installed.ok()?, class.name, Some(class.interface))
}

fn unavailable_hint(installed: Installed<'_>) -> String {
    installed.err().map(|why| format!(" (Java plugins cannot run: {})", why.0)).unwrap_or_default()
}
