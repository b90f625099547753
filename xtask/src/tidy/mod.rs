//! Rules that the compiler and Clippy do not check: groups, layers and fences between crates,
//! import cycles inside them, second implementations, sizes, headers and names of files, pages,
//! wording, blobs, the list of dependencies, and the schedule of checks.
//!
//! Each rule is one function from a file, a crate or the whole list to its [`Finding`]s. The whole
//! check also runs as a test of this crate, so `cargo test --workspace` sees it.

mod budgets;
mod checkout;
mod checks;
mod copies;
mod crates;
mod cycles;
mod dependencies;
mod fences;
pub(crate) mod files;
mod groups;
mod layers;
mod licenses;
mod naming;
pub(crate) mod pages;
mod platform;
mod source;
mod targets;
mod wording;

use std::fmt;
use std::path::Path;

use anyhow::{Result, bail};

use files::TrackedFile;

/// A violation of a rule.
#[derive(Debug, PartialEq, Eq)]
struct Finding {
    path: String,
    /// Counted from one; zero when the finding is about the whole file.
    line: usize,
    message: String,
}

type FileRule = fn(&TrackedFile) -> Vec<Finding>;

const FILE_RULES: &[FileRule] = &[
    copies::second_implementation,
    files::large_blob,
    files::path_of_one_machine,
    naming::banned_name,
    pages::long_overview,
    pages::one_title,
    platform::linux_only,
    source::long_file,
    source::long_line,
    source::missing_header,
    source::indirect_comment,
    source::unfinished_work,
    source::ignored_test,
    source::sleeping_test,
    wording::paraphrase,
];

/// Prints all findings.
///
/// # Errors
/// When there are any.
pub(crate) fn run(root: &Path) -> Result<()> {
    let findings = findings(root)?;
    for finding in &findings {
        println!("{finding}");
    }
    if !findings.is_empty() {
        bail!("check tree: {} things are not tidy", findings.len());
    }
    Ok(())
}

fn findings(root: &Path) -> Result<Vec<Finding>> {
    let files = files::tracked(root)?;
    let crates = crates::of_workspaces(root)?;
    let mut findings: Vec<Finding> =
        files.iter().flat_map(|file| FILE_RULES.iter().flat_map(|rule| rule(file))).collect();
    findings.extend(crates.iter().flat_map(|each| groups::wrong_edges(each, &crates)));
    findings.extend(crates.iter().flat_map(|each| layers::wrong_edges(each, &crates)));
    findings.extend(crates.iter().flat_map(|each| fences::missing(each, &files)));
    findings.extend(crates.iter().flat_map(|each| cycles::import_cycles(each, &files)));
    findings.extend(crates.iter().flat_map(|each| targets::large_crate(each, &files)));
    findings.extend(crates.iter().flat_map(|each| targets::wrong_test_settings(each, &files)));
    findings.extend(dependencies::not_as_used(&crates, &files));
    findings.extend(checks::not_scheduled(&files));
    findings.extend(checkout::differs_on_windows(root)?);
    findings.extend(crates.iter().flat_map(|each| licenses::missing_license(each, &files)));
    findings.extend(budgets::too_many_words(&files));
    findings.extend(pages::broken_links(&files));
    findings.extend(pages::broken_anchors(&files));
    findings.extend(pages::broken_paths(&files));
    findings.extend(pages::unlisted_pages(&files));
    Ok(findings)
}

impl Finding {
    fn in_file(path: &str, message: impl Into<String>) -> Self {
        Self { path: path.to_owned(), line: 0, message: message.into() }
    }

    /// `index` is that of the line, counted from zero.
    fn at_line(path: &str, index: usize, message: impl Into<String>) -> Self {
        Self { path: path.to_owned(), line: index + 1, message: message.into() }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(formatter, "{}: {}", self.path, self.message),
            line => write!(formatter, "{}:{line}: {}", self.path, self.message),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_tree_is_tidy() {
        let root = crate::workspace::root().unwrap();
        let findings: Vec<String> =
            findings(&root).unwrap().iter().map(Finding::to_string).collect();
        assert!(findings.is_empty(), "{}", findings.join("\n"));
    }
}
