//! The arguments of commands, and the streams that they print to.

pub mod arguments;
pub mod output;
pub mod terminal;
pub mod words;
