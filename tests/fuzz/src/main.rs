//! Writes the seeds of a fuzz target into a folder: `fuzz-targets TARGET FOLDER`.

#![forbid(unsafe_code)]

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [target, folder] = arguments.as_slice() else { bail!("usage: fuzz-targets TARGET FOLDER") };
    let seeds = fuzz_targets::seeds::of_target(target)?;
    fs::create_dir_all(folder).with_context(|| format!("create {folder}"))?;
    for (index, seed) in seeds.iter().enumerate() {
        let path = Path::new(folder).join(format!("seed-{index}"));
        fs::write(path, seed).with_context(|| format!("write seed {index}"))?;
    }
    Ok(())
}
