//! Metrics in Prometheus' text format, and the HTTP endpoint that serves them.
//!
//! Not the job of this crate: which metrics exist. Each server implements [`Monitored`].

#![forbid(unsafe_code)]

mod connections;
mod endpoint;
mod histogram;
mod platform;
mod process;
mod text;

pub use connections::{Activity, Busy, Connections};
pub use endpoint::{MetricsEndpoint, Monitored, Response, Status};
pub use histogram::{BUCKET_COUNT, Bucket, Histogram, HistogramSnapshot, Unit, quantile};
pub use process::ProcessUsage;
pub use text::{CONTENT_TYPE, Exposition, Family, Kind, Naming, Number};
