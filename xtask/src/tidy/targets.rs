//! Rules that keep a crate quick to build: a limit on its size, and no target without content.
//!
//! Invariant: a manifest that turns off unit tests or doctests hides no test.

use super::Finding;
use super::crates::Crate;
use super::files::TrackedFile;
use super::source::code_line_count;

/// The compiler analyzes a crate on one core, and does so again after every change in the crate.
const CODE_LINES_MAX: usize = 30_000;

/// Finds a crate with too many lines. Tests and generated files do not count.
pub(super) fn large_crate(each: &Crate, files: &[TrackedFile]) -> Vec<Finding> {
    let code = sources(each, files).filter(|file| !file.is_generated());
    let lines: usize = code.map(code_line_count).sum();
    if lines <= CODE_LINES_MAX {
        return Vec::new();
    }
    let message = format!("has {lines} lines of code, more than {CODE_LINES_MAX}; split the crate");
    vec![Finding::in_file(&format!("{}/Cargo.toml", each.folder), message)]
}

/// Finds tests that the manifest turns off, and a doctest run that has no test.
pub(super) fn wrong_test_settings(each: &Crate, files: &[TrackedFile]) -> Vec<Finding> {
    let path = format!("{}/Cargo.toml", each.folder);
    let manifest = files.iter().find(|file| file.path == path).map_or("", TrackedFile::text);
    let library = manifest.lines().skip_while(|line| *line != "[lib]").skip(1);
    let library = library.take_while(|line| !line.starts_with('['));
    let is_off = |key: &str| library.clone().any(|line| line == format!("{key} = false"));
    let any = |has: fn(&str) -> bool| sources(each, files).any(|file| has(file.text()));
    let is_library = sources(each, files).any(|file| file.path.ends_with("/src/lib.rs"));
    let mut messages = Vec::new();
    if is_off("test") && any(|text| text.contains("#[cfg(test)]")) {
        messages.push("has `test = false`, so the unit tests in `src` do not run");
    }
    match (is_off("doctest"), any(has_doctest)) {
        (true, true) => messages.push("has `doctest = false`, so its examples are not tested"),
        (false, false) if is_library => messages.push("has no doctest; set `doctest = false`"),
        _ => {}
    }
    messages.into_iter().map(|message| Finding::in_file(&path, message)).collect()
}

fn has_doctest(source: &str) -> bool {
    let comments = source.lines().map(str::trim_start);
    let comments =
        comments.filter_map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")));
    let fences = comments.filter_map(|comment| comment.trim_start().strip_prefix("```"));
    let is_rust = |language: &str| ["", "rust", "no_run", "compile_fail"].contains(&language);
    fences.step_by(2).any(is_rust) || source.contains("doc = include_str!")
}

fn sources<'a>(each: &Crate, files: &'a [TrackedFile]) -> impl Iterator<Item = &'a TrackedFile> {
    let folder = format!("{}/src/", each.folder);
    files.iter().filter(move |file| file.is_rust() && file.path.starts_with(&folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    type Rule = fn(&Crate, &[TrackedFile]) -> Vec<Finding>;

    fn count(rule: Rule, manifest: &str, source: &str) -> usize {
        let each = Crate { name: "a".to_owned(), folder: "a".to_owned(), dependencies: Vec::new() };
        let files =
            [TrackedFile::new("a/Cargo.toml", manifest), TrackedFile::new("a/src/lib.rs", source)];
        rule(&each, &files).len()
    }

    #[test]
    fn a_crate_over_the_limit_is_found_unless_the_excess_is_tests() {
        let full = "code\n".repeat(CODE_LINES_MAX);
        assert_eq!(count(large_crate, "", &format!("{full}code\n")), 1);
        assert_eq!(count(large_crate, "", &format!("{full}#[cfg(test)]\nmod tests {{}}\n")), 0);
        assert_eq!(count(large_crate, "", &format!("#[cfg(test)]\nmod tests;\n{full}")), 1);
    }

    #[test]
    fn hidden_tests_and_empty_doctest_runs_are_found() {
        let (example, diagram) = ("/// ```\n/// f();\n/// ```", "//! ```text\n//! a\n//! ```");
        let off = "[lib]\ntest = false\ndoctest = false";
        for (manifest, source, expected) in [
            ("", example, 0),
            (off, diagram, 0),
            (off, example, 1),
            ("", diagram, 1),
            (off, "#[cfg(test)]", 1),
            ("[lib]\ndoctest = false\n[[bin]]\ntest = false", "#[cfg(test)]", 0),
        ] {
            assert_eq!(count(wrong_test_settings, manifest, source), expected, "{source}");
        }
    }
}
