//! The bytes of machine code in the debug build that the tests use, read with `size` of binutils.
//!
//! Invariants:
//! - Only executable sections count. Data, symbols and metadata contain paths of the checkout.
//! - In a library, only the objects of rustc count. Bundled C code depends on the C compiler.
//! - Cargo names the files, so stale libraries in the target folder do not count.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::record::{Build, Sizes};
use crate::workspace;

/// Whether an environment variable changes the code of a build, and so its cost.
pub(crate) fn is_build_setting(name: &str) -> bool {
    const NAMES: [&str; 4] =
        ["CARGO_BUILD_INCREMENTAL", "CARGO_INCREMENTAL", "RUSTFLAGS", workspace::WITH_MUTANTS];
    let is_of_cargo = name.starts_with("CARGO_") && name.ends_with("_RUSTFLAGS");
    NAMES.contains(&name) || is_of_cargo || name.starts_with("CARGO_PROFILE_")
}

/// Describes the build that Cargo would make in this environment.
pub(super) fn current_build(root: &Path) -> Result<Build> {
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    Ok(Build {
        compiler: workspace::rustc_output(root, "--version")?,
        platform: workspace::rustc_output(root, "--print=host-tuple")?,
        settings: settings(variables),
    })
}

/// Measures the build of the tests. Cargo compiles nothing if that build is up to date.
pub(super) fn measure(root: &Path) -> Result<Sizes> {
    sizes(&workspace::built_messages(root)?, |file| {
        let listing = workspace::output(Command::new("size").arg("--format=gnu").arg(file))
            .context("measure code: needs `size` of GNU binutils")?;
        code_bytes(&String::from_utf8_lossy(&listing))
    })
}

fn settings(variables: impl Iterator<Item = (String, String)>) -> String {
    let mut words = Vec::new();
    for (name, value) in variables.filter(|(name, _)| is_build_setting(name)) {
        let value = value.split_whitespace().collect::<Vec<_>>().join(" ");
        let quote = if value.contains(' ') { "'" } else { "" };
        words.extend((!value.is_empty()).then(|| format!("{name}={quote}{value}{quote}")));
    }
    words.sort();
    if words.is_empty() { "none".to_owned() } else { words.join(" ") }
}

/// Adds up the files that Cargo's JSON messages name.
fn sizes(messages: &str, code_bytes_of: impl Fn(&str) -> Result<u64>) -> Result<Sizes> {
    let mut sizes = Sizes::default();
    for line in messages.lines() {
        let message: Value = serde_json::from_str(line).context("parse a message of Cargo")?;
        if message["reason"] != "compiler-artifact" || message["profile"]["test"] == true {
            continue;
        }
        let name = message["target"]["name"].as_str().context("parse a message of Cargo")?;
        if let Some(program) = message["executable"].as_str().filter(|_| name == "klamm") {
            sizes.totals.insert("code.binary".to_owned(), code_bytes_of(program)?);
        }
        let is_ours = message["package_id"].as_str().is_some_and(|id| id.starts_with("path+"));
        let files = message["filenames"].as_array().into_iter().flatten();
        for library in files.filter_map(Value::as_str).filter(|file| file.ends_with(".rlib")) {
            let bytes = code_bytes_of(library)?;
            let total = if is_ours { "code.workspace" } else { "code.external" };
            *sizes.totals.entry(total.to_owned()).or_default() += bytes;
            if is_ours {
                *sizes.crates.entry(format!("crate.{name}")).or_default() += bytes;
            }
        }
    }
    ensure!(sizes.totals.contains_key("code.binary"), "measure code: Cargo did not build klamm");
    Ok(sizes)
}

/// Adds up the first column of `size`. A line for a member of an archive ends with
/// `MEMBER (ex ARCHIVE)`.
fn code_bytes(listing: &str) -> Result<u64> {
    let lines = listing.lines().skip(1);
    lines
        .filter(|line| !line.contains(" (ex ") || line.contains(".rcgu.o (ex "))
        .map(|line| {
            let bytes = line.split_whitespace().next().and_then(|word| word.parse::<u64>().ok());
            bytes.with_context(|| format!("read the output of size: `{line}`"))
        })
        .sum()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_code_of_rustc_counts_in_a_library() {
        let library = "text data bss total filename\n\
            0 0 0 0 lib.rmeta (ex liba.rlib)\n\
            100 7 0 107 a.0.rcgu.o (ex liba.rlib)\n\
            20 7 0 27 a.1.rcgu.o (ex liba.rlib)\n\
            5000 7 0 5007 zstd.o (ex liba.rlib)\n";
        assert_eq!(code_bytes(library).unwrap(), 120);
        assert_eq!(code_bytes("text data bss total filename\n9 7 0 16 klamm\n").unwrap(), 9);
        assert!(code_bytes("text\nunknown format\n").is_err());
    }

    #[test]
    fn the_program_and_the_libraries_count_but_test_programs_do_not() {
        let artifact = |id: &str, name: &str, file: &str, is_test: bool| {
            let executable = (!file.contains('.')).then_some(file);
            json!({
                "reason": "compiler-artifact", "package_id": id, "target": {"name": name},
                "profile": {"test": is_test}, "filenames": [file], "executable": executable,
            })
        };
        let messages = [
            artifact("registry+r#tokio@1", "tokio", "1.rlib", false),
            artifact("registry+r#derive@1", "derive", "2.so", false),
            artifact("path+file:///a#1", "broker", "40.rlib", false),
            artifact("path+file:///b#1", "net", "80.rlib", false),
            artifact("path+file:///c#1", "klamm", "500", false),
            artifact("path+file:///c#1", "klamm", "600", true),
            artifact("path+file:///d#1", "xtask", "700", false),
            json!({"reason": "build-finished"}),
        ];
        let number_in_name = |file: &str| Ok(file.split('.').next().unwrap().parse()?);
        let text = messages.map(|message| message.to_string()).join("\n");
        let Sizes { totals, crates } = sizes(&text, number_in_name).unwrap();
        let expected = json!({"code.binary": 500, "code.external": 1, "code.workspace": 120});
        assert_eq!(json!(totals), expected);
        assert_eq!(json!(crates), json!({"crate.broker": 40, "crate.net": 80}));
        assert!(sizes("", number_in_name).is_err());
    }

    #[test]
    fn settings_omit_paths_and_do_not_depend_on_order_or_spacing() {
        let of = |pairs: &[(&str, &str)]| {
            settings(pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())))
        };
        assert_eq!(of(&[("CARGO_TARGET_DIR", "/a"), ("RUSTFLAGS", "")]), "none");
        let variables = [("RUSTFLAGS", " --cfg  a"), ("CARGO_INCREMENTAL", "0")];
        assert_eq!(of(&variables), "CARGO_INCREMENTAL=0 RUSTFLAGS='--cfg a'");
        assert_eq!(of(&[("KLAMM_BUILD_MUTANTS", "1")]), "KLAMM_BUILD_MUTANTS=1");
        assert_eq!(of(&[("CARGO_PROFILE_DEV_DEBUG", "true")]), "CARGO_PROFILE_DEV_DEBUG=true");
    }
}
