//! The locations of this program, Java and Apache Kafka on Linux and on macOS.

use std::path::{Path, PathBuf};
use std::{env, io};

const IS_LINUX: bool = cfg!(all(target_os = "linux", not(feature = "portable")));

/// The directories of Homebrew's packages on Apple silicon and Intel, including unlinked packages.
const HOMEBREW_ROOTS: &[&str] =
    if IS_LINUX { &[] } else { &["/opt/homebrew/opt", "/usr/local/opt"] };

/// The running program. Only on Linux is it still the worker's version after an upgrade.
pub(crate) fn own_program() -> io::Result<PathBuf> {
    if IS_LINUX { Ok("/proc/self/exe".into()) } else { env::current_exe() }
}

/// Installations of Apache Kafka that a package manager may have made.
pub(crate) fn kafka_homes() -> impl Iterator<Item = PathBuf> {
    HOMEBREW_ROOTS.iter().map(|root| Path::new(root).join("kafka/libexec"))
}

/// The Java to use if none is configured.
pub(crate) fn default_java(on_path: Option<PathBuf>) -> Option<PathBuf> {
    choose_java(on_path, HOMEBREW_ROOTS)
}

/// On macOS `/usr/bin/java` is a launcher that exists without Java, and does not find Homebrew's.
fn choose_java(on_path: Option<PathBuf>, homebrew_roots: &[&str]) -> Option<PathBuf> {
    if on_path.as_deref().is_some_and(|java| java != Path::new("/usr/bin/java")) {
        return on_path;
    }
    let mut packaged = homebrew_roots.iter().map(|root| Path::new(root).join("openjdk/bin/java"));
    packaged.find(|java| java.is_file()).or(on_path)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn homebrews_java_replaces_only_the_launcher_of_macos() {
        let root = tempfile::tempdir().unwrap();
        let choose = |java: &str| choose_java(Some(java.into()), &[root.path().to_str().unwrap()]);
        assert_eq!(choose("/usr/bin/java"), Some("/usr/bin/java".into()));
        let packaged = root.path().join("openjdk/bin/java");
        fs::create_dir_all(packaged.parent().unwrap()).unwrap();
        fs::write(&packaged, "").unwrap();
        assert_eq!(choose("/usr/bin/java"), Some(packaged));
        assert_eq!(choose("/jdk/bin/java"), Some("/jdk/bin/java".into()));
    }
}
