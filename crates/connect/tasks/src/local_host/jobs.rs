//! Runs connector instances, tasks and single requests, and redacts their errors.
//!
//! A connector instance has no state, so it needs a thread only while its configuration is checked.

use std::sync::Arc;
use std::time::Duration;

use connect_api::{ConfigMap, Error, Factory, Result};
use connect_core::{Job, TargetState};

use crate::connector::{ConfiguredConnector, Worker};
use crate::connector_config::connector_of;
use crate::control::Control;
use crate::host::{Run, RunEvent};
use crate::isolation::isolate;
use crate::metrics::Group;
use crate::task::{Progress, TaskContext};
use crate::variables::Resolved;
use crate::{sink, source};

pub(super) const TOO_MANY_TASKS: &str = "org.apache.kafka.connect.runtime.TooManyTasksException";

/// A larger `tasks.max` counts as this, because each task takes a thread and a configuration.
const TASKS_MAX: usize = 1024;

/// Runs a job until it is stopped or fails.
pub(super) async fn run(worker: &Arc<Worker>, run: Run, control: &Arc<Control>) -> Result<()> {
    let Job::Task(id) = run.job else {
        let instance = run_connector(worker, &run.connector_config, control);
        return control.until_stopped(Duration::ZERO, instance).await.unwrap_or(Ok(()));
    };
    let (worker, control) = (Arc::clone(worker), Arc::clone(control));
    isolate(&id.to_string(), async move || {
        let task_config = Resolved::new(&run.task_config, worker.config.providers())?;
        let connector = ConfiguredConnector::new(worker, &run.connector_config)?;
        let context = Arc::new(TaskContext { id, connector, task_config, control });
        let result = run_task(&context).await;
        result.map_err(|error| Error { message: context.redact(&error.message), ..error })
    })
    .await
}

/// Runs `work` for a connector, which need not be running.
pub(super) async fn request<T: Send + 'static>(
    worker: &Arc<Worker>,
    config: &ConfigMap,
    work: impl AsyncFnOnce(&ConfiguredConnector) -> Result<T> + Send + 'static,
) -> Result<T> {
    let (worker, config) = (Arc::clone(worker), config.clone());
    isolate("connector", async move || {
        let connector = ConfiguredConnector::new(worker, &config)?;
        work(&connector).await.map_err(|error| connector.resolved.redact_error(error))
    })
    .await
}

pub(super) async fn task_configs(connector: &ConfiguredConnector) -> Result<Vec<ConfigMap>> {
    let plugin = connector_of(&connector.plugin).ok_or_else(|| not_a_connector(connector))?;
    let tasks_max = TASKS_MAX.min(connector.values.integer("tasks.max") as usize);
    let configs = plugin.task_configs(connector.config(), tasks_max).await?;
    check_task_count(connector, configs.len() as i64)?;
    let complete = |mut config: ConfigMap| {
        for key in ["topics", "topics.regex"] {
            if let Some(value) = connector.config().get(key) {
                config.set(key, value);
            }
        }
        let mut config = connector.resolved.restore(&config);
        config.set("task.class", plugin.task_class());
        config
    };
    Ok(configs.into_iter().map(complete).collect())
}

pub(super) fn not_a_connector(connector: &ConfiguredConnector) -> Error {
    Error::config(format!("{} is not a connector", connector.plugin.class))
}

async fn run_connector(worker: &Arc<Worker>, config: &ConfigMap, control: &Control) -> Result<()> {
    let check = async |connector: &ConfiguredConnector| {
        for warning in &connector.warnings {
            tracing::warn!("{}: {}", connector.name, connector.resolved.redact(warning));
        }
        Ok(connector.plugin.version.to_owned())
    };
    let version = request(worker, config, check).await?;
    while let Some(state) = control.target_state() {
        control.report(RunEvent::Reached { state, plugin_version: Some(version.clone()) });
        control.changed_from(state).await;
    }
    Ok(())
}

async fn run_task(context: &Arc<TaskContext>) -> Result<()> {
    let (plugin, metrics) = (&context.connector.plugin, context.metrics());
    metrics.drops.install();
    check_task_count(&context.connector, i64::from(context.id.task) + 1)?;
    metrics.add_plugin("connector", plugin.class, plugin.version);
    metrics.add_plugin(
        "task",
        connector_of(plugin).map_or("", |it| it.task_class()),
        plugin.version,
    );
    match plugin.factory {
        Factory::Sink(_) => metrics.add_group(Group::SINK, "sink"),
        _ => metrics.add_group(Group::SOURCE, "source"),
    }
    // The plugin of a paused task is not started.
    let mut progress = Progress::new(Arc::clone(context));
    loop {
        let Some(state) = context.control.target_state() else { return Ok(()) };
        if state == TargetState::Started {
            break;
        }
        progress.reach(state);
        context.control.changed_from(state).await;
    }
    match &plugin.factory {
        Factory::Source(connector) => Box::pin(source::run(context, &**connector)).await,
        Factory::Sink(connector) => Box::pin(sink::run(context, &**connector)).await,
        _ => Err(not_a_connector(&context.connector)),
    }
}

/// Applies `tasks.max.enforce` (KIP-1004).
fn check_task_count(connector: &ConfiguredConnector, count: i64) -> Result<()> {
    let (name, limit) = (&connector.name, connector.values.integer("tasks.max"));
    if count <= limit {
        return Ok(());
    }
    let message = format!(
        "The connector {name} has generated {count} tasks, which is greater than {limit}, the \
         maximum number of tasks it is configured to create."
    );
    if connector.values.boolean("tasks.max.enforce") {
        let message = format!("{message} Set 'tasks.max.enforce' to false to permit this.");
        return Err(Error::config(message).with_class(TOO_MANY_TASKS));
    }
    tracing::warn!("{message}");
    Ok(())
}
