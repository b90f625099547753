//! The call of a command.

/// A command's name and its arguments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call {
    /// The name by which it was called, for messages: `klamm storage` or `kafka-storage`.
    pub program: String,
    /// The arguments without `--output`, which all commands have.
    pub arguments: Vec<String>,
}
