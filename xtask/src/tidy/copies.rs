//! Jobs that have one implementation, and the code that starts a second one.

use std::sync::LazyLock;

use regex::Regex;

use super::Finding;
use super::files::TrackedFile;

/// A pattern, the path below `crates` where it may occur, and the implementation to use.
const JOBS: &[(&str, &str, &str)] = &[
    (r"hyper::client::|HTTP/1\.[01]\\r\\n", "base/net/src/http.rs", "`net::http`"),
    (r#"hyper::server::|"HTTP/1\.[01] "#, "base/rest/", "`rest::Server`"),
    (r"\bfn lock<T>", "base/protocol/src/sync.rs", "`protocol::sync::lock`"),
    (r"\bRegex::new\(&?(regex|pattern|source|text|value)\b", "base/java/", "`java`'s patterns"),
    (r"\bfancy_regex::", "base/java/", "`java::Pattern`"),
    (
        r"(backoff|pause|delay)\w*( \*=? 2\b|\.saturating_mul\((2\)|1 <<))",
        "base/protocol/src/backoff.rs",
        "`protocol::Backoff`",
    ),
    ("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789[-+]", "", "`base64`"),
    ("0x(bf58_?476d|BF58_?476D)", "base/protocol/src/random.rs", "`protocol::random`"),
    (r#""\{\w*:02x\}""#, "", "`hex`"),
    (r"# (HELP|TYPE) \{", "base/exposition/", "`exposition`"),
];

pub(super) fn second_implementation(file: &TrackedFile) -> Vec<Finding> {
    static PATTERNS: LazyLock<Vec<Regex>> = LazyLock::new(|| {
        JOBS.iter().map(|job| Regex::new(job.0).expect("the pattern is valid")).collect()
    });
    let is_source = file.is_rust() && !file.is_test() && file.path.contains("/src/");
    let Some(path) = file.path.strip_prefix("crates/").filter(|_| is_source) else {
        return Vec::new();
    };
    let code = file.text().split("mod tests {").next().unwrap_or_default();
    let jobs = JOBS.iter().zip(PATTERNS.iter());
    jobs.filter(|((_, home, _), _)| home.is_empty() || !path.starts_with(home))
        .filter_map(|((.., remedy), pattern)| {
            let found = pattern.find(code)?;
            let index = code[..found.start()].matches('\n').count();
            let message =
                format!("`{}` starts a second implementation; use {remedy}", found.as_str());
            Some(Finding::at_line(&file.path, index, message))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_implementation_is_found_outside_its_home() {
        let count = |path, text| second_implementation(&TrackedFile::new(path, text)).len();
        for text in [
            "use hyper::client::conn::http1;",
            r#"write!(out, "GET / HTTP/1.1\r\n")"#,
            r#"write!(out, "HTTP/1.1 200 OK")"#,
            "fn lock<T>(mutex: &Mutex<T>)",
            "use fancy_regex::Regex;",
            "Regex::new(pattern)",
            "backoff = (backoff * 2).min(BACKOFF_MAX);",
            "b\"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/\"",
            r##"writeln!(out, "# TYPE {name} gauge")"##,
        ] {
            assert_eq!(count("crates/console/src/a.rs", text), 1, "{text}");
            assert_eq!(count("crates/console/tests/a.rs", text), 0, "{text}");
        }
        assert_eq!(count("crates/base/java/src/a.rs", "use fancy_regex::Regex;"), 0);
    }
}
