//! Reads the text files that the arguments of commands name.

use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context, Result};
use java::text_file::decode;

/// Returns the text of a file.
///
/// # Errors
/// When the file cannot be read or is not text. The message names the file.
pub fn read(path: impl AsRef<Path>) -> Result<String> {
    let path = path.as_ref();
    let read = || anyhow::Ok(decode(&std::fs::read(path)?)?);
    read().with_context(|| format!("read {}", path.display()))
}

/// Like [`read`], but the name `-` stands for standard input.
///
/// # Errors
/// As [`read`].
pub fn read_or_input(name: &str) -> Result<String> {
    if name != "-" {
        return read(name);
    }
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes).context("read standard input")?;
    decode(&bytes).context("read standard input")
}
