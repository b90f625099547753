//! Tests of the three coordinators through their public interfaces.

#![allow(clippy::unwrap_used, reason = "a failure here fails a test")]

mod groups;
mod share_state;
mod transactions;
#[path = "../../../../../tests/transcripts/mod.rs"]
mod transcripts;
