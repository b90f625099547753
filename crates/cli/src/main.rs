//! The program `klamm`: the command line, and the node assembled from its crates.
//!
//! Not the job of this crate: what a node or a tool decides. Here arguments are read, the parts
//! that a command needs are chosen, and failures become messages and exit codes.

#![deny(unsafe_code)]

mod administration;
mod call;
mod cluster;
mod coordinator_log;
mod inspection;
mod java_text;
mod json_file;
mod json_line;
mod listed_offsets;
mod measures;
mod producing;
mod server;
mod shell;
mod signals;
mod system;
mod text_file;
mod throttle;
mod tools;
mod topic_pattern;

use std::process::ExitCode;

fn main() -> ExitCode {
    shell::invocation::run(std::env::args_os().collect())
}
