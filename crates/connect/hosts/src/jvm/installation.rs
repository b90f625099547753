//! Finds Java and the libraries of Apache Kafka, without starting a process.
//!
//! Invariant: a place that the user has named is used or reported; there is no fallback from it.

use std::path::{Path, PathBuf};
use std::{env, fs};

use connect_api::ConfigMap;

use crate::platform;

const JAVA_HOME_KEY: &str = "klamm.java.home";
const KAFKA_HOME_KEY: &str = "klamm.java.kafka.home";
const USUAL_KAFKA_HOMES: [&str; 4] =
    ["/opt/kafka", "/usr/local/kafka", "/kafka", "/opt/bitnami/kafka"];
/// The first release with the plugin versions and plugin metrics that the host uses.
const RELEASE_MIN: (u32, u32) = (4, 1);

pub(super) struct Installation {
    pub(super) java: PathBuf,
    pub(super) libs: PathBuf,
}

/// The reason that Java plugins cannot run, and what to set.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct JavaUnavailable(pub(crate) String);

/// A setting, and the key or variable that it comes from.
type Named<'a> = Option<(&'static str, &'a str)>;

impl Installation {
    pub(super) fn find(
        worker: &ConfigMap,
        environment: &ConfigMap,
    ) -> Result<Self, JavaUnavailable> {
        let named = |key, variable| {
            let places = [(key, worker.get(key)), (variable, environment.get(variable))];
            let mut set =
                places.into_iter().filter_map(|(name, value)| Some((name, value?.trim())));
            set.find(|(_, value)| !value.is_empty())
        };
        let path = environment.get("PATH").unwrap_or_default();
        let libs = find_libs(named(KAFKA_HOME_KEY, "KAFKA_HOME"), path).map_err(JavaUnavailable)?;
        let java = find_java(named(JAVA_HOME_KEY, "JAVA_HOME"), path).map_err(JavaUnavailable)?;
        Ok(Self { java, libs })
    }
}

fn find_java(home: Named<'_>, path: &str) -> Result<PathBuf, String> {
    match home {
        Some((name, home)) => Some(Path::new(home).join("bin/java"))
            .filter(|java| java.is_file())
            .ok_or_else(|| format!("{name} is {home}, which has no bin/java")),
        None => platform::default_java(find_programs("java", path).into_iter().next()).ok_or_else(
            || {
                format!(
                    "there is no java on PATH; set {JAVA_HOME_KEY} or JAVA_HOME to Java 17 or later"
                )
            },
        ),
    }
}

fn find_libs(home: Named<'_>, path: &str) -> Result<PathBuf, String> {
    let (major, minor) = RELEASE_MIN;
    let advice = format!(
        "set {KAFKA_HOME_KEY} or KAFKA_HOME to an installation of Apache Kafka {major}.{minor} or \
         later"
    );
    let (libs, release) = if let Some((name, home)) = home {
        libs_of(Path::new(home)).ok_or_else(|| {
            format!("{name} is {home}, which has no libs/connect-runtime-*.jar; {advice}")
        })?
    } else {
        // Klamm's link with this name may come first.
        let scripts = find_programs("kafka-run-class.sh", path).into_iter();
        let scripts = Vec::from_iter(scripts.filter_map(|it| it.canonicalize().ok()));
        let on_path = scripts.iter().filter_map(|script| script.ancestors().nth(2));
        let mut homes = on_path.chain(USUAL_KAFKA_HOMES.map(Path::new));
        homes
            .find_map(libs_of)
            .or_else(|| platform::kafka_homes().find_map(|home| libs_of(&home)))
            .ok_or_else(|| format!("Kafka's libraries were not found; {advice}"))?
    };
    if release < RELEASE_MIN {
        let (major, minor) = release;
        return Err(format!("{} contains Kafka {major}.{minor}; {advice}", libs.display()));
    }
    Ok(libs)
}

/// The directory of the jars, which may be `home` itself, and their release.
fn libs_of(home: &Path) -> Option<(PathBuf, (u32, u32))> {
    [home.join("libs"), home.to_owned()].into_iter().find_map(|libs| {
        let mut files = fs::read_dir(&libs).ok()?.flatten();
        Some((libs, files.find_map(|file| release_of(file.file_name().to_str()?))?))
    })
}

fn release_of(file_name: &str) -> Option<(u32, u32)> {
    let mut numbers = file_name.strip_prefix("connect-runtime-")?.strip_suffix(".jar")?.split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

fn find_programs(name: &str, path: &str) -> Vec<PathBuf> {
    let directories = env::split_paths(path).filter(|directory| directory.is_absolute());
    directories.map(|directory| directory.join(name)).filter(|program| program.is_file()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const JAR: &str = "libs/connect-runtime-4.3.1.jar";

    /// `~` in `setting` and in the result is a directory that contains `files`.
    fn find(files: &[&str], setting: (&str, &str)) -> String {
        let directory = tempfile::tempdir().unwrap();
        let home = directory.path().canonicalize().unwrap();
        for file in files.iter().map(|file| home.join(file)) {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        let home = home.to_str().unwrap();
        let settings = [("PATH", "~/bin"), setting].map(|(key, it)| (key, it.replace('~', home)));
        let settings = ConfigMap::from_iter(settings);
        let found = Installation::find(&settings, &settings);
        found.map_or_else(|error| error.0, |it| it.libs.display().to_string()).replace(home, "~")
    }

    #[test]
    fn kafka_is_found_by_key_variable_or_path() {
        assert_eq!(find(&[JAR, "bin/java"], ("KAFKA_HOME", "~")), "~/libs");
        assert_eq!(find(&[JAR, "bin/java"], (KAFKA_HOME_KEY, "~/libs")), "~/libs");
        assert_eq!(
            find(&[JAR, "bin/java", "bin/kafka-run-class.sh"], ("KAFKA_HOME", "")),
            "~/libs"
        );
    }

    #[test]
    fn a_missing_or_old_installation_says_what_to_set() {
        let check = |files, expected| {
            let message = find(files, ("KAFKA_HOME", "~"));
            assert!(message.starts_with(expected), "{message}");
        };
        check(&[], "KAFKA_HOME is ~, which has no libs/connect-runtime-*.jar; set klamm.java");
        check(&["libs/connect-runtime-3.9.1.jar"], "~/libs contains Kafka 3.9; set klamm.java");
        check(&[JAR], "there is no java on PATH; set klamm.java.home or JAVA_HOME");
    }
}
