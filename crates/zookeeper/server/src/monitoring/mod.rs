//! The four-letter words, the admin server and the Prometheus endpoint, which share their reports,
//! and the log messages about a server's health.
//!
//! Invariants:
//! - No report contains a secret of the configuration or the data of a znode, and no command
//!   changes the tree. The admin server therefore has no authentication to bypass.
//! - Reports that grow with the tree or the watches are formatted in the background, one at a time.

mod commands;
mod connections;
mod health;
mod http;
mod metrics;
mod report;
mod sessions;
mod setup;
mod summary;
mod watches;
mod words;

pub(crate) use health::{log_damage, log_fetch_failures, log_lost_contact, watch_free_space};
pub(crate) use http::open_endpoints;
pub use report::VERSION;
pub(crate) use words::four_letter_word;
