//! The format of `benches/build/cost.txt`: comments, and lines with a name and a value.
//!
//! Invariant: code sizes exist only together with the description of the build that produced them.

use std::fmt;

use anyhow::{Context, Result, bail, ensure};

use super::Figures;

const HEADER: &str = "\
# The cost of the build, written by `cargo xtask build-cost --record`. README.md explains the names.
# The counts hold on every machine. The code sizes, in bytes, hold only for the `build` below.
# Release builds unwind, so that a parser's panic fails only its request. This adds about 13 MB
# to the installed binary, which had 59.9 MB.
";

#[derive(Default, PartialEq, Eq, Debug)]
pub(super) struct Record {
    pub(super) counts: Figures,
    pub(super) code: Option<Code>,
}

#[derive(PartialEq, Eq, Debug)]
pub(super) struct Code {
    pub(super) build: Build,
    pub(super) sizes: Sizes,
}

/// The inputs outside the tree that determine the generated code.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Build {
    pub(super) compiler: String,
    pub(super) platform: String,
    /// Environment variables, written as the prefix of a shell command.
    pub(super) settings: String,
}

/// Bytes of machine code.
#[derive(Default, PartialEq, Eq, Debug)]
pub(super) struct Sizes {
    pub(super) totals: Figures,
    /// The library of each workspace member.
    pub(super) crates: Figures,
}

impl Record {
    pub(super) fn parse(text: &str) -> Result<Self> {
        let (mut counts, mut sizes) = (Figures::new(), Sizes::default());
        let (mut compiler, mut platform, mut settings) = (None, None, None);
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let (name, value) = line.split_once(' ').unwrap_or((line, ""));
            let value = value.trim();
            let add_to = |figures: &mut Figures| -> Result<()> {
                let number = value.parse().with_context(|| format!("read `{line}`"))?;
                let is_new = figures.insert(name.to_owned(), number).is_none();
                ensure!(is_new, "read `{line}`: the name occurs twice");
                Ok(())
            };
            match name.split_once('.') {
                Some(("packages" | "programs", _)) => add_to(&mut counts)?,
                Some(("code", _)) => add_to(&mut sizes.totals)?,
                Some(("crate", _)) => add_to(&mut sizes.crates)?,
                Some(("build", "compiler")) => compiler = Some(value.to_owned()),
                Some(("build", "platform")) => platform = Some(value.to_owned()),
                Some(("build", "settings")) => settings = Some(value.to_owned()),
                _ => bail!("read `{line}`: the name is unknown"),
            }
        }
        let code = match (compiler, platform, settings) {
            (Some(compiler), Some(platform), Some(settings)) => {
                Some(Code { build: Build { compiler, platform, settings }, sizes })
            }
            (None, None, None) if sizes == Sizes::default() => None,
            _ => bail!("find build.compiler, build.platform and build.settings: one is missing"),
        };
        Ok(Self { counts, code })
    }

    /// Returns the code sizes if `build` cannot reproduce them, and so must not replace them.
    pub(super) fn into_code_of_another(self, build: &Build) -> Option<Code> {
        self.code.filter(|code| code.build != *build)
    }
}

impl fmt::Display for Record {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(HEADER)?;
        write_figures(formatter, &self.counts)?;
        let Some(Code { build, sizes }) = &self.code else { return Ok(()) };
        writeln!(formatter, "\nbuild.compiler {}", build.compiler)?;
        writeln!(formatter, "build.platform {}", build.platform)?;
        writeln!(formatter, "build.settings {}", build.settings)?;
        write_figures(formatter, &sizes.totals)?;
        write_figures(formatter, &sizes.crates)
    }
}

impl fmt::Display for Build {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} on {} (settings: {})", self.compiler, self.platform, self.settings)
    }
}

fn write_figures(formatter: &mut fmt::Formatter<'_>, figures: &Figures) -> fmt::Result {
    writeln!(formatter)?;
    figures.iter().try_for_each(|(name, value)| writeln!(formatter, "{name:<32} {value:>10}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "packages.installed 300\nbuild.compiler rustc 1.95.0\nbuild.platform x86\n\
        build.settings RUSTFLAGS='--cfg a'\ncode.binary 5000\ncrate.broker 700\n";

    #[test]
    fn a_written_record_is_read_back() {
        let record = Record::parse(TEXT).unwrap();
        let code = record.code.as_ref().unwrap();
        assert_eq!(code.build.settings, "RUSTFLAGS='--cfg a'");
        assert_eq!(record.counts["packages.installed"], 300);
        assert_eq!(code.sizes.totals["code.binary"], 5000);
        assert_eq!(code.sizes.crates["crate.broker"], 700);
        assert_eq!(Record::parse(&record.to_string()).unwrap(), record);
    }

    #[test]
    fn a_damaged_file_is_an_error_that_names_the_line() {
        let error = |text| Record::parse(text).unwrap_err().to_string();
        assert_eq!(error("code.binary many"), "read `code.binary many`");
        assert_eq!(error("<<<<<<< HEAD"), "read `<<<<<<< HEAD`: the name is unknown");
        assert_eq!(error("crate.a 1\ncrate.a 2"), "read `crate.a 2`: the name occurs twice");
        assert!(error("code.binary 1").starts_with("find build.compiler"));
    }

    #[test]
    fn only_the_recorded_build_replaces_the_code_sizes() {
        let keeps =
            |text, build| Record::parse(text).unwrap().into_code_of_another(build).is_some();
        let same = Record::parse(TEXT).unwrap().code.unwrap().build;
        let other_flags = Build { settings: "none".to_owned(), ..same.clone() };
        let other_compiler = Build { compiler: "rustc 1.96.0".to_owned(), ..same.clone() };
        assert!(keeps(TEXT, &other_flags) && keeps(TEXT, &other_compiler));
        assert!(!keeps(TEXT, &same) && !keeps("packages.installed 300", &other_flags));
    }
}
