//! Implements the commands that read or write a node's directories or its object store directly.
//! Most of them work while the cluster is down.
//!
//! The commands use the node's own code for the formats, so they accept exactly the files that a
//! node accepts.

#![forbid(unsafe_code)]

pub mod dump_log;
pub mod log_replay;
pub mod log_verify;
pub mod metadata_shell;
pub mod storage;
pub mod tier;
