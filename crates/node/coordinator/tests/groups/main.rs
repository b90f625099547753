//! The group coordinator seen from outside: transcripts of requests and a simulation of clients.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on says so by panicking")]

mod acks;
mod consumer;
mod deletion;
mod harness;
mod history;
mod large;
mod listing;
mod loading;
mod modern;
mod offsets;
mod rebalance;
mod share;
mod simulation;
mod static_members;
mod streams;
mod transactions;
#[path = "../../../../../tests/transcripts/mod.rs"]
mod transcripts;
