//! Sampled statistics, histograms, and Prometheus' text format.
//!
//! Not the job of this crate: which metrics exist, and their endpoint, which is in `rest`.

#![forbid(unsafe_code)]

mod histogram;
mod platform;
mod process;
mod samples;
mod text;

pub use histogram::{BUCKET_COUNT, Bucket, Histogram, HistogramSnapshot, Unit, quantile};
pub use process::ProcessUsage;
pub use samples::{Samples, Sampling, Statistic, Summary};
pub use text::{CONTENT_TYPE, Exposition, Family, Kind, Naming, Number};
