//! The manual's budgets. Each part has a maximum number of words, counted as `wc -w` does.
//!
//! A part that is over its budget must drop a subject. Compressed sentences would also fit, but a
//! stranger could not read them.

use super::Finding;
use super::files::TrackedFile;

/// A part of the manual.
struct Part {
    name: &'static str,
    /// The beginnings of the paths of its pages.
    paths: &'static [&'static str],
    words_max: usize,
}

/// A page belongs to the first part that matches its path.
const PARTS: &[Part] = &[
    Part {
        name: "the generated pages",
        paths: &[
            "docs/reference/commands.md",
            "docs/reference/configuration.md",
            "docs/reference/health-findings.md",
            "docs/reference/metrics.md",
        ],
        words_max: usize::MAX,
    },
    Part { name: "the pages of the reference", paths: &["docs/reference/"], words_max: 45_000 },
    Part {
        name: "the introductory pages",
        paths: &["docs/concepts/", "docs/applications.md", "docs/testing.md"],
        words_max: 6_500,
    },
    Part { name: "the performance pages", paths: &["docs/performance/"], words_max: 5_000 },
    Part {
        name: "the pages for contributors",
        paths: &[
            "ARCHITECTURE.md",
            "CONTRIBUTING.md",
            "benches/",
            "crates/",
            "docs/dependencies.md",
            "docs/internals/",
            "fuzz/",
            "tests/",
            "xtask/",
        ],
        words_max: 22_000,
    },
    Part { name: "the guides", paths: &["docs/"], words_max: 60_000 },
];

pub(super) fn too_many_words(files: &[TrackedFile]) -> Vec<Finding> {
    let mut word_counts = [0; PARTS.len()];
    for page in files.iter().filter(|file| file.path.ends_with(".md")) {
        let has_page = |part: &Part| part.paths.iter().any(|path| page.path.starts_with(path));
        if let Some(index) = PARTS.iter().position(has_page) {
            word_counts[index] += page.text().split_whitespace().count();
        }
    }
    let exceeded = PARTS.iter().zip(word_counts).filter(|(part, count)| *count > part.words_max);
    let findings = exceeded.map(|(Part { name, paths, words_max }, count)| {
        let message = format!("{name} have {count} words, more than {words_max}; drop a subject");
        Finding::in_file(paths[0], message)
    });
    findings.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pages_of_a_part_share_one_budget() {
        let page = |path, word_count| TrackedFile::new(path, "word\n".repeat(word_count));
        let mut files = vec![
            page("docs/performance/a.md", 4_000),
            page("docs/performance/b.md", 1_000),
            page("docs/performance/results.tsv", 1),
            page("docs/operate/a.md", 60_000),
            page("docs/reference/a.md", 45_000),
            page("docs/reference/commands.md", 1),
        ];
        assert_eq!(too_many_words(&files), []);
        files.push(page("docs/performance/c.md", 1));
        let message = "the performance pages have 5001 words, more than 5000; drop a subject";
        assert_eq!(too_many_words(&files), [Finding::in_file("docs/performance/", message)]);
    }
}
