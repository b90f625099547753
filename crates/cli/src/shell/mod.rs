//! The table of commands, and everything that is derived from it: the dispatch, the help, the
//! completions, the manual and the links with the names of Kafka's tools.

mod commands;
mod completions;
mod headings;
pub(crate) mod invocation;
mod links;
mod manual;
mod other_tools;
mod run_class;
