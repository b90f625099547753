//! A worker with one more connector: a source that produces numbered ticks.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use klamm_connect::api::config::{ConfigDef, ConfigKey, ConfigType};
use klamm_connect::api::data::{Field, Schema, SchemaAndValue, Struct, Type};
use klamm_connect::api::source::{
    OffsetMap, SourceConnector, SourceContext, SourceRecord, SourceTask,
};
use klamm_connect::api::{ConfigMap, Connector, Factory, Plugin, Record, Result, async_trait};

struct ClockSource;

struct ClockTask {
    topic: Arc<str>,
    schema: Schema,
    partition: OffsetMap,
    interval: tokio::time::Interval,
    tick: i64,
}

fn main() -> ExitCode {
    klamm_connect::run_with([Plugin {
        class: "com.example.ClockSourceConnector",
        version: "1.0",
        config_def,
        factory: Factory::Source(Arc::new(ClockSource)),
        is_isolated: true,
    }])
}

fn config_def() -> ConfigDef {
    ConfigDef::new([
        ConfigKey::new("topic", ConfigType::String, "The topic for the ticks.").required(),
        ConfigKey::new("rate", ConfigType::Short, "Ticks per second.").default("1").at_least(1),
    ])
}

#[async_trait]
impl Connector for ClockSource {
    fn task_class(&self) -> &str {
        "com.example.ClockSourceTask"
    }

    /// One clock cannot be divided among tasks.
    async fn task_configs(&self, config: &ConfigMap, _tasks_max: usize) -> Result<Vec<ConfigMap>> {
        Ok(vec![config.clone()])
    }
}

#[async_trait]
impl SourceConnector for ClockSource {
    async fn start_task(
        &self,
        config: &ConfigMap,
        context: Arc<dyn SourceContext>,
    ) -> Result<Box<dyn SourceTask>> {
        let config = config_def().parse(config)?;
        let topic = config.string("topic");
        let partition = OffsetMap::new([("topic", topic.into())]);
        let offset = context.offset(&partition).await?;
        let fields = vec![Field::new("tick", Schema::builder(Type::Int64).build())];
        Ok(Box::new(ClockTask {
            topic: topic.into(),
            schema: Schema::builder(Type::Struct(fields)).build(),
            partition,
            interval: tokio::time::interval(Duration::from_secs(1) / config.integer("rate") as u32),
            tick: offset.and_then(|offset| offset.get("tick")?.as_i64()).unwrap_or(0),
        }))
    }

    fn supports_exactly_once(&self, _config: &ConfigMap) -> bool {
        true
    }
}

#[async_trait]
impl SourceTask for ClockTask {
    async fn poll(&mut self) -> Result<Vec<SourceRecord>> {
        self.interval.tick().await;
        self.tick += 1;
        let value = Struct::new(self.schema.clone(), vec![self.tick.into()]);
        let record =
            Record::new(Arc::clone(&self.topic), SchemaAndValue::new(self.schema.clone(), value));
        let offset = OffsetMap::new([("tick", self.tick.into())]);
        Ok(vec![SourceRecord::new(record, self.partition.clone(), offset)])
    }
}
