//! Checks that docs/dependencies.md has the reason for every dependency, and for no other crate.

use std::collections::BTreeSet;

use super::Finding;
use super::crates::Crate;
use super::files::TrackedFile;

const PAGE: &str = "docs/dependencies.md";

/// Finds the dependencies that the page omits, and the rows that are unused or repeated.
pub(super) fn not_as_used(crates: &[Crate], files: &[TrackedFile]) -> Vec<Finding> {
    let external = crates.iter().flat_map(|each| &each.dependencies).filter(|it| !it.is_ours);
    let used: BTreeSet<&str> = external.map(|dependency| dependency.name.as_str()).collect();
    let page = files.iter().find(|file| file.path == PAGE).map_or("", TrackedFile::text);
    let mut listed = BTreeSet::new();
    let mut messages = Vec::new();
    for (name, _) in page.lines().filter_map(|line| line.strip_prefix("| `")?.split_once('`')) {
        if !listed.insert(name) {
            messages.push(format!("lists `{name}` twice"));
        } else if !used.contains(name) {
            messages.push(format!("lists `{name}`, which nothing uses"));
        }
    }
    messages.extend(used.difference(&listed).map(|name| format!("does not list `{name}`")));
    messages.into_iter().map(|message| Finding::in_file(PAGE, message)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::crates::Dependency;
    use super::*;

    fn found(used: &[(&str, bool)], page: &str) -> Vec<String> {
        let dependencies = used
            .iter()
            .map(|(name, is_ours)| Dependency { name: (*name).to_owned(), is_ours: *is_ours })
            .collect();
        let each = Crate { name: "a".to_owned(), folder: "crates/a".to_owned(), dependencies };
        let findings = not_as_used(&[each], &[TrackedFile::new(PAGE, page)]);
        findings.into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn a_dependency_without_reason_is_found() {
        let page = "| crate | reason |\n|---|---|\n| `thiserror` | errors |\n";
        assert_eq!(found(&[("thiserror", false), ("protocol", true)], page), [""; 0]);
        let messages = found(&[("thiserror", false), ("left-pad", false)], page);
        assert_eq!(messages, ["does not list `left-pad`"]);
    }

    #[test]
    fn a_second_row_is_found() {
        let page = "| `rand` | ids |\n\n| `rand` | names |\n";
        assert_eq!(found(&[("rand", false)], page), ["lists `rand` twice"]);
    }

    #[test]
    fn a_reason_without_dependency_is_found() {
        let messages = found(&[], "| `thiserror` | errors |\n");
        assert_eq!(messages, ["lists `thiserror`, which nothing uses"]);
    }
}
