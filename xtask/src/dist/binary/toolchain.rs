//! The compiler's host platform, and an `llvm-profdata` that can read its profiles.
//!
//! Invariant: the tool has the major version of rustc's LLVM, on which the raw format depends.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::workspace;

pub(super) struct Toolchain {
    /// The target triple of this machine.
    pub(super) host: String,
    pub(super) profdata: PathBuf,
}

impl Toolchain {
    /// Looks in rustup's component `llvm-tools`, and then at `LLVM_PROFDATA`.
    pub(super) fn find(root: &Path) -> Result<Self> {
        let rustc = |option| workspace::rustc_output(root, option);
        let required = llvm_major(&rustc("-vV")?)?;
        let advice = format!(
            "run `rustup component add llvm-tools`, set LLVM_PROFDATA to the llvm-profdata of \
             LLVM {required}, or omit --pgo"
        );
        let libraries = PathBuf::from(rustc("--print=target-libdir")?);
        let profdata = Some(libraries.with_file_name("bin/llvm-profdata"))
            .filter(|path| path.exists())
            .or_else(|| env::var_os("LLVM_PROFDATA").map(PathBuf::from))
            .with_context(|| format!("find llvm-profdata: {advice}"))?;
        let found = workspace::output(Command::new(&profdata).arg("--version").current_dir(root))
            .and_then(|text| llvm_major(&String::from_utf8_lossy(&text)));
        let found = found.with_context(|| format!("check {}", profdata.display()))?;
        ensure!(found == required, "check {}: it is of LLVM {found}; {advice}", profdata.display());
        Ok(Self { host: rustc("--print=host-tuple")?, profdata })
    }
}

fn llvm_major(text: &str) -> Result<u32> {
    text.split_once("LLVM version")
        .and_then(|(_, rest)| rest.trim_start_matches([':', ' ']).split('.').next()?.parse().ok())
        .with_context(|| format!("find the LLVM version in `{text}`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_llvm_version_is_read_from_both_tools() {
        assert_eq!(llvm_major("release: 1.95.0\nLLVM version: 22.1.2").unwrap(), 22);
        assert_eq!(llvm_major("LLVM:\n  LLVM version 21.1.8-rust-1.93.0-stable").unwrap(), 21);
        assert!(llvm_major("cc 12.2.0").is_err());
    }
}
