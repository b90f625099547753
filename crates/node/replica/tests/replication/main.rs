//! Tests of whole partitions. Many of them together, with the controller, are simulated in `sim`.

#[cfg(test)]
mod candidacy;
#[cfg(test)]
mod growing_log;
#[cfg(test)]
mod toy_log;
#[cfg(test)]
mod transcript;
#[cfg(test)]
#[path = "../../../../../tests/transcripts/mod.rs"]
mod transcripts;
