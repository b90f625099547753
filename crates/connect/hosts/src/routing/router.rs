//! Turns the routes of connectors into hosts, and starts the children that they need.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use connect_api::{ConfigMap, Error, Plugins, Result};
use connect_tasks::catalog::{self, Catalog};
use connect_tasks::host::{ConfigInfos, Host, OffsetStore, PluginInfo, Run};
use connect_tasks::variables::Resolved;
use connect_tasks::{LocalHost, WorkerConfig, WorkerMode};

use super::files::FileRules;
use super::rules::{Installed, Route, Rules};
use crate::child;
use crate::jvm::{JavaUnavailable, Jvms};
use crate::parent::{Launch, Pool, Timeouts, WorkerLogLevels};
use crate::wire::Setup;

const HEARTBEAT_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// Longer than a garbage collection or the start of a JVM on a busy machine.
const UNRESPONSIVE_TIMEOUT: Duration = Duration::from_secs(60);
/// The time for a child to cancel a job after its graceful timeout.
const STOP_MARGIN: Duration = Duration::from_secs(5);

/// The parts of a worker that its hosts use.
pub struct HostSetup {
    pub config: WorkerConfig,
    /// The same plugins as for [`run_if_child`](crate::run_if_child).
    pub plugins: Plugins,
    pub offsets: Arc<dyn OffsetStore>,
    /// The advertised host and port.
    pub worker_id: String,
    /// Whether other machines can create connectors without a login.
    pub is_open_to_network: bool,
    /// The levels that children follow.
    pub log_levels: WorkerLogLevels,
}

pub(super) struct Router {
    pub(super) pool: Arc<Pool>,
    config: WorkerConfig,
    rules: Rules,
    files: FileRules,
    local: Arc<dyn Host>,
    jvms: Result<Jvms, JavaUnavailable>,
    setup: Setup,
}

impl Router {
    pub(super) fn new(setup: HostSetup) -> Result<Self> {
        let HostSetup { config, plugins, offsets, worker_id, is_open_to_network, log_levels } =
            setup;
        let environment = child::environment().collect();
        let worker = config.originals().clone();
        let setup = child_setup(&config, worker_id);
        let pool = Pool::new(Arc::clone(&offsets), timeouts(&config), log_levels);
        let jvms = Jvms::new(&worker, &environment, Arc::clone(&pool), setup.clone());
        let has_plugin_path = !config.list("plugin.path").is_empty();
        if has_plugin_path && let Err(JavaUnavailable(why)) = &jvms {
            tracing::warn!("plugin.path is ignored, and only built-in plugins run: {why}");
        }
        let has_plugin_path = has_plugin_path || environment.contains_key("CLASSPATH");
        let rules = Rules { built_in: Catalog::new(plugins.clone()), worker, has_plugin_path };
        let local = Arc::new(LocalHost::new(config.clone(), plugins, offsets)?);
        let catalog = rules.built_in.clone();
        let files = FileRules { worker: config.clone(), catalog, is_open_to_network };
        Ok(Self { pool, config, rules, files, local, jvms, setup })
    }

    /// A failed scan leaves the built-in plugins usable.
    pub(super) async fn plugins(&self) -> Vec<PluginInfo> {
        let all = self.with_installed(|installed| self.rules.all_plugins(installed)).await;
        all.unwrap_or_else(|error| {
            tracing::error!("list the Java plugins: {error}");
            self.rules.built_in.infos().to_vec()
        })
    }

    /// The host that describes a class or alias.
    pub(super) async fn host_of_class(&self, name: &str) -> Result<Arc<dyn Host>> {
        let mut class = None;
        if self.rules.built_in.find(name, None).is_none_or(|it| self.rules.may_be_replaced(it)) {
            let find =
                |java: Installed<'_>| Some(catalog::find(java.ok()?, name, None)?.class.clone());
            class = self.with_installed(find).await?;
        }
        self.host(class.map_or(Route::Local, Route::Jvm), None).await
    }

    pub(super) async fn host_of_connector(&self, config: &ConfigMap) -> Result<Arc<dyn Host>> {
        let has_own_child = self.config.string("klamm.host.isolation") == "connector";
        self.host(self.route(config).await?, config.get("name").filter(|_| has_own_child)).await
    }

    pub(super) async fn host_of_run(&self, run: &Run) -> Result<Arc<dyn Host>> {
        let (connector, task) = (&run.connector_config, &run.task_config);
        self.files.check(connector, task).await?;
        self.host_of_connector(connector).await
    }

    /// Never uses a child per connector: a user interface validates each name that is typed.
    pub(super) async fn validate(&self, config: &ConfigMap) -> Result<ConfigInfos> {
        self.files.check(config, &ConfigMap::default()).await?;
        let host = self.host(self.route(config).await?, None).await?;
        let mut validation = host.validate(config).await?;
        if validation.error_count > 0 && self.rules.route_without_scan(config) == Ok(None) {
            self.with_installed(|java| self.rules.add_hints(config, java, &mut validation)).await?;
        }
        Ok(validation)
    }

    async fn route(&self, config: &ConfigMap) -> Result<Route> {
        if !self.rules.classes(config).iter().any(|class| class.name.contains("${")) {
            return self.route_resolved(config).await;
        }
        let (config, worker) = (config.clone(), self.config.clone());
        let resolve =
            tokio::task::spawn_blocking(move || Resolved::new(&config, worker.providers()));
        let resolved = resolve.await.map_err(|error| Error::failed(error.to_string()))??;
        self.route_resolved(&resolved.config).await.map_err(|error| resolved.redact_error(error))
    }

    async fn route_resolved(&self, config: &ConfigMap) -> Result<Route> {
        match self.rules.route_without_scan(config)? {
            Some(route) => Ok(route),
            None => self.with_installed(|installed| self.rules.route(config, installed)).await?,
        }
    }

    async fn with_installed<T>(&self, apply: impl FnOnce(Installed<'_>) -> T) -> Result<T> {
        Ok(match &self.jvms {
            Ok(jvms) => apply(Ok(&jvms.plugins().await?.infos)),
            Err(why) => apply(Err(why)),
        })
    }

    /// With `connector`, a child serves only that connector.
    async fn host(&self, route: Route, connector: Option<&str>) -> Result<Arc<dyn Host>> {
        let label = |plugin: &str| match connector {
            Some(connector) => format!("connector {connector:?}"),
            None => format!("plugin {plugin}"),
        };
        Ok(match route {
            Route::Local => Arc::clone(&self.local),
            Route::Child(class) => {
                let (label, setup) = (label(class), self.setup.clone());
                self.pool.child(&format!("process of {label}"), move || {
                    let (command, setup) = (child::command(&label)?, setup.clone());
                    Ok(Launch { command, setup, startup_files: Vec::new() })
                })?
            }
            Route::Jvm(class) => {
                let jvms = self.jvms.as_ref().expect("a JVM has found the class");
                let plugins = jvms.plugins().await?;
                jvms.host(&label(plugins.plugin_name(&class)), plugins)?
            }
        })
    }
}

fn child_setup(config: &WorkerConfig, worker_id: String) -> Setup {
    let (session_timeout_ms, task_namespace) = match config.mode() {
        WorkerMode::Distributed => {
            (Some(session_timeout(config).as_millis() as u64), config.string("group.id").to_owned())
        }
        WorkerMode::Standalone => (None, RandomState::new().hash_one(&worker_id).to_string()),
    };
    let properties = config.unresolved().into();
    Setup { properties, worker_id, session_timeout_ms, task_namespace, java_plugins: None }
}

fn timeouts(config: &WorkerConfig) -> Timeouts {
    Timeouts {
        heartbeat_interval: HEARTBEAT_INTERVAL_MAX.min(session_timeout(config) / 5),
        unresponsive: UNRESPONSIVE_TIMEOUT,
        idle: config.duration("klamm.host.idle.timeout.ms"),
        stop: config.duration("task.shutdown.graceful.timeout.ms") + STOP_MARGIN,
    }
}

/// The time after which the children of a paused worker must have exited. The worker's session runs
/// from its last heartbeat to the coordinator, of which it sends at least three per session.
fn session_timeout(config: &WorkerConfig) -> Duration {
    let session = config.duration("session.timeout.ms");
    let heartbeat = config.duration("heartbeat.interval.ms").min(session / 3);
    (session * 9 / 10).saturating_sub(heartbeat).max(HEARTBEAT_INTERVAL_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_children_of_a_paused_worker_exit_before_its_session_can_expire() {
        let keys = "bootstrap.servers key.converter value.converter group.id config.storage.topic \
                    offset.storage.topic status.storage.topic";
        let properties = keys.split(' ').map(|key| (key, key)).collect();
        let config = WorkerConfig::new(WorkerMode::Distributed, properties, &[]).unwrap();
        assert_eq!(child_setup(&config, String::new()).session_timeout_ms, Some(6000));
    }
}
