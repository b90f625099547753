//! Import cycles between the top modules of a crate: modules in a cycle can only be read, moved and
//! changed together.
//!
//! Imports are found in the text: paths that begin with `crate::`, or with `super::` in the file of
//! a top module. A name that the crate's root exports counts as an import of its module. Tests may
//! import anything, and generated code is not read.

use std::collections::{BTreeMap, BTreeSet};

use super::Finding;
use super::crates::Crate;
use super::files::TrackedFile;

/// Imports that may close a cycle: the crate, the module and the one that it uses. Shrinks only.
const EXCEPTIONS: &[(&str, &str, &str)] = &[
    // Both roles read the state that a partition keeps in either.
    ("replica", "follower", "partition"),
    ("replica", "leader", "partition"),
    // The world and its clients share a few constants.
    ("sim", "clients", "world"),
    // A log describes its segments to the cleaner.
    ("storage", "log", "cleaner"),
];

/// A file that imports a module, for each pair of top modules.
type Imports<'a> = BTreeMap<(&'a str, &'a str), &'a str>;

/// Every import that is part of a cycle.
pub(super) fn import_cycles(each: &Crate, files: &[TrackedFile]) -> Vec<Finding> {
    let mut imports = imports(each, files);
    imports.retain(|(module, used), _| !EXCEPTIONS.contains(&(&each.name, module, used)));
    let in_cycles =
        imports.iter().filter(|((module, used), _)| is_reachable(&imports, used, module));
    in_cycles
        .map(|((module, used), path)| {
            let message = format!("`{module}` uses `{used}`, which uses `{module}`: a cycle");
            Finding::in_file(path, message)
        })
        .collect()
}

fn imports<'a>(each: &Crate, files: &'a [TrackedFile]) -> Imports<'a> {
    let folder = format!("{}/src/", each.folder);
    let sources =
        files.iter().filter(|file| file.is_rust() && !file.is_test() && !file.is_generated());
    let sources: Vec<(&str, &TrackedFile)> =
        sources.filter_map(|file| Some((file.path.strip_prefix(&folder)?, file))).collect();
    let (roots, sources): (Vec<_>, Vec<_>) =
        sources.into_iter().partition(|(path, _)| ["lib.rs", "main.rs"].contains(path));
    let modules: BTreeSet<&str> = sources.iter().map(|(path, _)| top_module(path)).collect();
    let mut exported = BTreeMap::new();
    for (_, root) in roots {
        exported.extend(exports(root.text()));
    }
    let mut imports = Imports::new();
    for (path, file) in sources {
        let module = top_module(path);
        for name in imported_names(path, file.text()) {
            let used = exported.get(name).copied().unwrap_or(name);
            if used != module && modules.contains(used) {
                imports.entry((module, used)).or_insert(&file.path);
            }
        }
    }
    imports
}

/// The module of the crate's root that a file belongs to, by its path below `src`.
fn top_module(path: &str) -> &str {
    let first = path.split('/').next().unwrap_or(path);
    first.strip_suffix(".rs").unwrap_or(first)
}

/// The names that the root of a crate takes out of its modules, each with the module.
fn exports(root: &str) -> impl Iterator<Item = (&str, &str)> {
    let statements = root.split(';').filter_map(|statement| {
        let (_, path) = statement.split_once("use ")?;
        path.split_once("::")
    });
    statements.flat_map(|(module, names)| words(names).map(move |name| (name, module)))
}

/// The first names of the paths that lead from the root of the crate.
fn imported_names<'a>(path: &str, text: &'a str) -> Vec<&'a str> {
    // Tests are the last item of a file.
    let code = text.find("\nmod tests {").map_or(text, |end| &text[..end]);
    let is_top = !path.contains('/') || path.matches('/').count() == 1 && path.ends_with("/mod.rs");
    let starts: &[&str] = if is_top { &["crate::", "super::"] } else { &["crate::"] };
    let mut names = Vec::new();
    for start in starts {
        let paths = code.match_indices(start);
        for (at, _) in paths.filter(|(at, _)| !is_comment(code, *at)) {
            let rest = &code[at + start.len()..];
            match rest.strip_prefix('{') {
                Some(group) => names.extend(first_names(group)),
                None => names.extend(words(rest).next()),
            }
        }
    }
    names
}

/// Whether a position is in a line that is a comment.
fn is_comment(code: &str, at: usize) -> bool {
    let line = code[..at].rsplit('\n').next();
    line.is_some_and(|line| line.trim_start().starts_with("//"))
}

/// The first name of each path in a group of imports, whose opening brace is gone.
fn first_names(group: &str) -> Vec<&str> {
    let mut names = Vec::new();
    let mut depth = 0;
    for part in group.split(',') {
        if depth == 0 && !part.trim_start().starts_with('}') {
            names.extend(words(part).next());
        }
        depth += part.matches('{').count();
        let closed = part.matches('}').count();
        if closed > depth {
            break;
        }
        depth -= closed;
    }
    names
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|character: char| !character.is_alphanumeric() && character != '_');
    words.filter(|word| !word.is_empty())
}

/// Whether the imports lead from one module to another.
fn is_reachable(imports: &Imports<'_>, from: &str, to: &str) -> bool {
    let mut reached = BTreeSet::from([from]);
    let mut next = vec![from];
    while let Some(module) = next.pop() {
        let used = imports.keys().filter(|(importing, _)| *importing == module);
        next.extend(used.map(|(_, used)| *used).filter(|used| reached.insert(used)));
    }
    reached.contains(to)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(files: &[(&str, &str)]) -> Vec<String> {
        let each =
            Crate { name: "x".to_owned(), folder: "crates/x".to_owned(), dependencies: Vec::new() };
        let files: Vec<TrackedFile> = files
            .iter()
            .map(|(path, text)| TrackedFile::new(&format!("crates/x/src/{path}"), *text))
            .collect();
        let findings = import_cycles(&each, &files);
        findings.iter().map(Finding::to_string).collect()
    }

    #[test]
    fn modules_that_import_each_other_are_found() {
        let files = [
            ("a.rs", "use crate::{b::{self, B}, d};\n"),
            ("b/mod.rs", "mod part;\n"),
            ("b/part.rs", "fn part() -> crate::c::C {}\n"),
            ("c.rs", "use super::a::A;\n"),
            ("d.rs", ""),
        ];
        assert_eq!(
            found(&files),
            [
                "crates/x/src/a.rs: `a` uses `b`, which uses `a`: a cycle",
                "crates/x/src/b/part.rs: `b` uses `c`, which uses `b`: a cycle",
                "crates/x/src/c.rs: `c` uses `a`, which uses `c`: a cycle",
            ]
        );
        assert_eq!(found(&files[1..]), [""; 0]);
    }

    #[test]
    fn a_name_that_the_root_exports_counts_as_its_module() {
        let files = [
            ("lib.rs", "mod a;\nmod b;\n\npub use a::{A, Other};\n"),
            ("a.rs", "use crate::b::B;\n"),
            ("b.rs", "use crate::Other;\n"),
        ];
        assert_eq!(found(&files).len(), 2);
    }

    #[test]
    fn tests_may_import_anything() {
        let files = [
            ("a.rs", "use crate::b::B;\n"),
            ("b.rs", "struct B;\n\n#[cfg(test)]\nmod tests {\n    use crate::a::A;\n}\n"),
            ("b/tests.rs", "use crate::a::A;\n"),
        ];
        assert_eq!(found(&files), [""; 0]);
    }
}
