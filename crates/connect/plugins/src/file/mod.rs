//! The file connectors: each line of a file is one record.

mod followed;
mod input;
mod lines;
mod sink;
mod source;

use std::sync::Arc;

use connect_api::{Factory, Plugin};

use crate::plugin;

pub(crate) fn plugins() -> Vec<Plugin> {
    vec![
        plugin(
            "org.apache.kafka.connect.file.FileStreamSinkConnector",
            sink::config_def,
            Factory::Sink(Arc::new(sink::FileSink)),
        ),
        plugin(
            "org.apache.kafka.connect.file.FileStreamSourceConnector",
            source::config_def,
            Factory::Source(Arc::new(source::FileSource)),
        ),
    ]
}
