//! Sampled statistics, histograms, and Prometheus' text format.
//!
//! Not the job of this crate: which metrics exist. Their endpoint and the resource usage of the
//! process are in `rest`.

#![forbid(unsafe_code)]

mod histogram;
mod samples;
mod text;

pub use histogram::{BUCKET_COUNT, Bucket, Histogram, HistogramSnapshot, Unit, quantile};
pub use samples::{Samples, Sampling, Statistic, Summary};
pub use text::{CONTENT_TYPE, Exposition, Family, Kind, Naming, Number};
