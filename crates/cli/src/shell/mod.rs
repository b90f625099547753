//! The program as its users type it: the table of commands, their arguments, help and completions,
//! and the streams they print to.
//!
//! Not the job of this module: what a command does (`tools`, `server`).

pub(crate) mod arguments;
mod commands;
mod completions;
pub(crate) mod invocation;
mod manual;
mod other_tools;
pub(crate) mod output;
pub(crate) mod terminal;
pub(crate) mod words;
