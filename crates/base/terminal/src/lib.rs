//! The command-line support that all Klamm programs share. [`arguments`] parses options and writes
//! help, [`output`] prints results as text or JSON, [`logging`] writes a server's log, and
//! [`signals`] handles the signals that stop a program.
//!
//! The crate does not connect to a cluster, and defines no commands. Most commands are in the
//! crates of `commands`, and the table of all commands is in `cli`.

#![forbid(unsafe_code)]

pub mod arguments;
pub mod call;
mod interactive;
pub mod json_line;
pub mod logging;
pub mod measures;
pub mod output;
mod platform;
pub mod signals;
mod style;
pub mod text_file;
pub mod words;

pub use interactive::{
    Progress, Screen, Unit, YES, aside, ask, ask_to_continue, complain, confirm, is_interactive,
    report_progress, shows_colors, warn,
};
pub use style::Style;
