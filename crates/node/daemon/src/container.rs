//! Paths of the apache/kafka image that a node without a file argument honors.

use std::path::Path;

use config::DATA_DIRECTORY;

/// Returns the log directory to use if `log.dirs` is not set.
///
/// The image reads `KAFKA_LOG_DIR` as `log.dir`, but elsewhere the variable often names the
/// directory of application logs. The variable therefore counts only if `KAFKA_PROCESS_ROLES` is
/// set too, and only if the default data directory does not exist.
pub(super) fn data_directory<'a>(
    variables: &'a [(String, String)],
    working_directory: &Path,
) -> &'a Path {
    let has_data = working_directory.join(DATA_DIRECTORY).exists();
    let is_for_image = variable(variables, "KAFKA_PROCESS_ROLES").is_some();
    let log_dir = variable(variables, "KAFKA_LOG_DIR").filter(|_| is_for_image && !has_data);
    Path::new(log_dir.unwrap_or(DATA_DIRECTORY))
}

/// The value of an environment variable, unless it is blank.
pub(super) fn variable<'a>(variables: &'a [(String, String)], name: &str) -> Option<&'a str> {
    process::environment::variable(variables, name).map(str::trim).filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_images_log_dir_is_used_unless_there_is_data_in_the_default_directory() {
        let scratch = tempfile::tempdir().unwrap();
        let here = scratch.path();
        let variables = [("KAFKA_LOG_DIR", "/volume"), ("KAFKA_PROCESS_ROLES", "broker")];
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(data_directory(&variables, here), Path::new("/volume"));
        assert_eq!(data_directory(&variables[..1], here), Path::new(DATA_DIRECTORY));
        fs::create_dir_all(here.join(DATA_DIRECTORY)).unwrap();
        assert_eq!(data_directory(&variables, here), Path::new(DATA_DIRECTORY));
    }
}
