//! The Java plugins of a worker, and the JVMs that run them.
//!
//! One JVM scans `plugin.path` when its content is first needed, and exits. Every later JVM is
//! given the result, so it starts without a scan, which is most of a Java worker's startup.

mod command;
mod installation;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use connect_api::{ConfigMap, Error, Result};
use connect_tasks::host::PluginInfo;
use futures_util::future::{BoxFuture, FutureExt, Shared};
use protocol::sync::lock;
use tokio::time::{Instant, timeout};

use crate::parent::{ChildHost, Pool};
use crate::wire::{JavaPlugin, Setup};
use command::JavaCommand;
use installation::Installation;
pub(crate) use installation::JavaUnavailable;

/// Bounds a plugin whose constructor hangs.
const SCAN_TIMEOUT: Duration = Duration::from_secs(600);
const SCAN_BACKOFF: Duration = Duration::from_secs(10);

pub(crate) struct Jvms {
    command: Arc<JavaCommand>,
    pool: Arc<Pool>,
    setup: Setup,
    /// The latest scan. It yields its result and the time of its end.
    scan: Mutex<Option<Scan>>,
}

type Scan = Shared<BoxFuture<'static, (Result<Arc<JavaPlugins>>, Instant)>>;

/// The result of a scan.
pub(crate) struct JavaPlugins {
    all: Vec<JavaPlugin>,
    /// The plugins that the REST API lists.
    pub(crate) infos: Vec<PluginInfo>,
}

impl Jvms {
    pub(crate) fn new(
        worker: &ConfigMap,
        environment: &ConfigMap,
        pool: Arc<Pool>,
        setup: Setup,
    ) -> Result<Self, JavaUnavailable> {
        let installation = Installation::find(worker, environment)?;
        let command = Arc::new(JavaCommand::new(installation, worker, environment));
        Ok(Self { command, pool, setup, scan: Mutex::default() })
    }

    /// Concurrent callers share one scan, which is repeated only if it has failed.
    pub(crate) async fn plugins(&self) -> Result<Arc<JavaPlugins>> {
        let scan = {
            let mut scan = lock(&self.scan);
            scan.take_if(
                |it| matches!(it.peek(), Some((Err(_), end)) if end.elapsed() > SCAN_BACKOFF),
            );
            scan.get_or_insert_with(|| self.start_scan()).clone()
        };
        scan.await.0
    }

    /// The JVM of the plugin or connector that `label` names.
    pub(crate) fn host(&self, label: &str, plugins: Arc<JavaPlugins>) -> Result<Arc<ChildHost>> {
        self.child(&format!("JVM of {label}"), label, Some(plugins))
    }

    fn child(
        &self,
        name: &str,
        label: &str,
        plugins: Option<Arc<JavaPlugins>>,
    ) -> Result<Arc<ChildHost>> {
        let (command, label) = (Arc::clone(&self.command), label.to_owned());
        let setup = self.setup.clone();
        self.pool.child(name, move || {
            let java_plugins = plugins.as_ref().map(|plugins| plugins.all.clone());
            command.launch(&label, Setup { java_plugins, ..setup.clone() })
        })
    }

    fn start_scan(&self) -> Scan {
        let jvm = self.child("JVM that scans for plugins", "scan", None);
        let result = async { (async { scan(&*jvm?).await }.await, Instant::now()) };
        let result = result.boxed().shared();
        // Completes the scan even if its callers time out.
        tokio::spawn(result.clone());
        result
    }
}

impl JavaPlugins {
    /// The location of `class`. On the classpath, each package counts as a plugin.
    pub(crate) fn plugin_name<'a>(&'a self, class: &'a str) -> &'a str {
        let copies = self.all.iter().filter(|plugin| plugin.class == class);
        let location =
            copies.filter_map(|plugin| plugin.location.strip_prefix("file:")).next_back();
        let package = class.rsplit_once('.').map_or(class, |(package, _)| package);
        location.map_or(package, |location| location.trim_end_matches('/'))
    }
}

async fn scan(jvm: &ChildHost) -> Result<Arc<JavaPlugins>> {
    let result = timeout(SCAN_TIMEOUT, jvm.scan()).await;
    jvm.kill("it has finished").await;
    let timed_out = |_| Error::failed(format!("scan plugin.path: no result in {SCAN_TIMEOUT:?}"));
    let all = result.map_err(timed_out)?.map_err(|mut error| {
        if error.message.contains("UnsupportedClassVersionError") {
            error.message += "\nSet klamm.java.home or JAVA_HOME to Java 17 or later.";
        }
        error
    })?;
    Ok(Arc::new(JavaPlugins { infos: all.iter().filter_map(JavaPlugin::info).collect(), all }))
}
