//! Rules for Markdown pages.

use std::path::{Component, Path, PathBuf};

use super::Finding;
use super::files::TrackedFile;

/// A page opens with its title, and has no second one.
pub(super) fn one_title(file: &TrackedFile) -> Vec<Finding> {
    if !file.path.ends_with(".md") {
        return Vec::new();
    }
    let headings: Vec<(usize, &str)> = headings(file.text()).collect();
    let mut findings = Vec::new();
    if !headings.first().is_some_and(|(_, heading)| is_title(heading)) {
        findings.push(Finding::in_file(&file.path, "does not open with a `# Title`"));
    }
    let titles = headings.iter().filter(|(_, heading)| is_title(heading));
    findings.extend(
        titles.skip(1).map(|(index, _)| Finding::at_line(&file.path, *index, "a second title")),
    );
    findings
}

/// A link to another place of the tree leads to a file or a folder.
pub(super) fn broken_links(files: &[TrackedFile]) -> Vec<Finding> {
    let pages = files.iter().filter(|file| file.path.ends_with(".md"));
    let mut findings = Vec::new();
    for page in pages {
        for (index, line) in prose(page.text()) {
            for target in link_targets(line) {
                let target_path = resolve(&page.path, target);
                let is_there = |file: &TrackedFile| Path::new(&file.path).starts_with(&target_path);
                if !files.iter().any(is_there) {
                    let message = format!("links to `{target}`, which is not there");
                    findings.push(Finding::at_line(&page.path, index, message));
                }
            }
        }
    }
    findings
}

/// A link to a section of a page names one of its headings.
pub(super) fn broken_anchors(files: &[TrackedFile]) -> Vec<Finding> {
    let pages = || files.iter().filter(|file| file.path.ends_with(".md"));
    let mut findings = Vec::new();
    for page in pages() {
        for (index, line) in prose(page.text()) {
            let links = line.split("](").skip(1).filter_map(|rest| rest.split(')').next());
            for (target, fragment) in links.filter_map(|link| link.split_once('#')) {
                let path = resolve(&page.path, target);
                let other = pages().find(|other| Path::new(&other.path) == path);
                let Some(linked) = target.is_empty().then_some(page).or(other) else { continue };
                if !headings(linked.text()).any(|(_, heading)| anchor(heading) == fragment) {
                    let message = format!("links to `{target}#{fragment}`, which is not there");
                    findings.push(Finding::at_line(&page.path, index, message));
                }
            }
        }
    }
    findings
}

/// Anchor of a heading as GitHub derives it: lower case, hyphens for spaces, no punctuation.
fn anchor(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    text.chars().filter(|each| each.is_alphanumeric() || "-_".contains(*each)).collect()
}

/// Targets of the links in a line that are paths of the tree, without their fragments.
fn link_targets(line: &str) -> impl Iterator<Item = &str> {
    let targets = line.split("](").skip(1);
    let targets = targets.filter_map(|rest| rest.split([')', '#']).next());
    targets.filter(|target| !target.is_empty() && !target.contains("://"))
}

fn resolve(page: &str, target: &str) -> PathBuf {
    let mut path = PathBuf::from(page);
    path.pop();
    for component in Path::new(target).components() {
        match component {
            Component::ParentDir => drop(path.pop()),
            Component::CurDir => {}
            _ => path.push(component),
        }
    }
    path
}

/// The headings of a page with the indexes of their lines.
fn headings(text: &str) -> impl Iterator<Item = (usize, &str)> {
    prose(text).filter(|(_, line)| line.starts_with('#'))
}

/// The lines of a page outside of blocks of code, with their indexes.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut is_code = false;
    text.lines().enumerate().filter(move |(_, line)| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    })
}

fn is_title(heading: &str) -> bool {
    heading.starts_with("# ")
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOTHING: [usize; 0] = [];

    fn found(text: &str) -> Vec<usize> {
        let page = TrackedFile::new("docs/a.md", text);
        one_title(&page).iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn a_page_with_one_title_is_fine() {
        assert_eq!(found("# A\n\n## B\n\n```sh\n# a comment\n```\n"), NOTHING);
    }

    #[test]
    fn a_page_that_opens_with_a_lesser_heading_is_found() {
        assert_eq!(found("## B\n\n# A\n"), [0]);
        assert_eq!(found("only text\n"), [0]);
    }

    #[test]
    fn a_link_leads_to_a_file_or_a_folder() {
        let text = "# A\n\n[a](b.md#c) [a](../src) [a](https://example.org/x) [a](#a)\n\
                    ```\n[a](no)\n```\n[a](../c.md) [a](./b)\n";
        let files = [
            TrackedFile::new("docs/a.md", text),
            TrackedFile::new("docs/b.md", "# B\n"),
            TrackedFile::new("src/main.rs", ""),
        ];
        let findings = broken_links(&files);
        let found = findings.iter().map(|finding| finding.message.as_str());
        let expected = ["../c.md", "./b"].map(|to| format!("links to `{to}`, which is not there"));
        assert_eq!(found.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_link_to_a_section_names_a_heading() {
        let text = "# A\n\n[a](#a) [a](b.md#the-bc-file) [a](https://example.org/#x)\n\
                    [a](#b)\n[a](b.md#a)\n";
        let files = [
            TrackedFile::new("docs/a.md", text),
            TrackedFile::new("docs/b.md", "# B\n\n## The `b.c` file\n"),
        ];
        let lines: Vec<usize> = broken_anchors(&files).iter().map(|finding| finding.line).collect();
        assert_eq!(lines, [4, 5]);
    }

    #[test]
    fn a_second_title_is_found_at_its_line() {
        assert_eq!(found("# A\n\n# B\n"), [3]);
    }
}
