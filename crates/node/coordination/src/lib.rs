//! The shells of the group, transaction and share coordinators, and their counterparts on the
//! leader of a partition.
//!
//! The crate `coordinator` makes the decisions. This crate loads and appends their records, fires
//! their timers, and sends their requests to other brokers.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

pub mod coordinators;
pub mod producers;
pub mod route;
pub mod shares;
