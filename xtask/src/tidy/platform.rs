//! Calls and files that only Linux has stay in the `platform` module of their crate, beside a
//! portable alternative. Tests are exempt, because they run on Linux.

use std::sync::LazyLock;

use regex::Regex;

use super::Finding;
use super::files::TrackedFile;
use super::source::code_line_count;

const LINUX_ONLY: &str = r#"(?x)
    "/(proc|sys|dev/shm)\b
    | \b(target_os | os::linux | sendfile | p(read|write)v2 | (posix_)?fadvise | sync_file_range
        | copy_file_range | RUSAGE_THREAD | memfd_create | pidfd_\w+ | (O_)?TMPFILE | epoll
        | eventfd | inotify | prctl | sched_[gs]etaffinity | set_tcp_user_timeout)\b
"#;

pub(super) fn linux_only(file: &TrackedFile) -> Vec<Finding> {
    static PATTERN: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(LINUX_ONLY).expect("the pattern is valid"));
    let below_src = file.path.strip_prefix("crates/").and_then(|path| path.split_once("/src/"));
    let Some(module) = below_src.and_then(|(_, path)| path.split('/').next()) else {
        return Vec::new();
    };
    if !file.is_rust() || file.is_test() || matches!(module, "platform" | "platform.rs") {
        return Vec::new();
    }
    let lines = file.text().lines().enumerate().take(code_line_count(file));
    lines
        .filter(|(_, line)| !line.trim_start().starts_with("//"))
        .filter_map(|(index, line)| {
            let found = PATTERN.find(line)?.as_str().trim_start_matches('"');
            let message = format!("`{found}` is not portable; move it to the module `platform`");
            Some(Finding::at_line(&file.path, index, message))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(path: &str, text: &str) -> usize {
        linux_only(&TrackedFile::new(&format!("crates/group/a/{path}"), text)).len()
    }

    #[test]
    fn linux_is_used_only_in_the_platform_module() {
        for text in ["read(\"/proc/stat\")", "use rustix::fs::sendfile;", "cfg!(target_os = x)"] {
            assert_eq!(found("src/lib.rs", text), 1);
            assert_eq!(found("src/disk/platform.rs", text), 1);
            assert_eq!(found("src/lib.rs", &format!("#[cfg(test)]\nmod tests;\n{text}")), 1);
            assert_eq!(found("src/platform.rs", text) + found("src/platform/linux.rs", text), 0);
        }
    }

    #[test]
    fn tests_comments_and_similar_words_are_exempt() {
        assert_eq!(found("tests/real.rs", "sendfile()"), 0);
        assert_eq!(found("src/lib.rs", "#[cfg(test)]\nmod tests {\nsendfile()"), 0);
        assert_eq!(found("src/lib.rs", "// sendfile\nroute(\"/processes\")"), 0);
    }
}
