//! Reads the port of a web console, and prints the console's URL.
//!
//! Invariant: the access token is never printed to a log.

use std::path::PathBuf;
use std::{env, fs, io};

use anyhow::{Result, anyhow};
use terminal::arguments::Values;
use terminal::json_line::Object;
use terminal::output::Output;

use crate::standard_output::{is_service, prints_to_file};
use crate::{control, platform, private_files};

pub const DEFAULT_PORT: u16 = 9080;
const ANNOUNCEMENT: &str = "the console is at ";

pub fn port(values: &Values, option: &str) -> Result<u16> {
    control::number(values, option, DEFAULT_PORT, 0..=u16::MAX)
}

pub fn announcement(url: &str) -> String {
    format!("{ANNOUNCEMENT}{url}")
}

/// Splits the ready message of a node in the background into its text and the console's URL, which
/// is at the end.
pub(crate) fn split_announcement(text: &str) -> (&str, Option<&str>) {
    text.split_once(ANNOUNCEMENT).map_or((text, None), |(rest, url)| (rest, Some(url.trim_end())))
}

/// Prints the URL for a command that then exits.
pub fn print_url(url: &str, out: &mut dyn Output) -> io::Result<()> {
    print(url, is_service(), out)
}

/// Prints the URL for a command that keeps running, whose output is also its log.
pub fn log_url(url: &str, out: &mut dyn Output) -> io::Result<()> {
    print(url, is_service() || prints_to_file(), out)
}

fn print(url: &str, is_log: bool, out: &mut dyn Output) -> io::Result<()> {
    let Some((public, _)) = url.split_once('#').filter(|_| is_log) else {
        out.rows([Object::new().with("consoleUrl", url)], || announcement(url) + "\n")?;
        return out.flush();
    };
    let file = match save_url(url_directories(), public, url) {
        Ok(path) => Some(path.display().to_string()),
        Err(error) => {
            tracing::warn!("{error:#}; set TMPDIR to a writable directory");
            None
        }
    };
    let hint = file.as_ref().map(|file| format!("its address with the token is in {file}\n"));
    let object = Object::new().with("consoleUrl", public).with("consoleUrlFile", file);
    out.rows([object], || format!("{}\n{}", announcement(public), hint.unwrap_or_default()))?;
    out.flush()
}

/// Returns the candidate directories for the file with the URL, in order of preference.
fn url_directories() -> impl Iterator<Item = PathBuf> {
    // A unit of systemd may have no other writable directory. The first state directory often is
    // a log directory.
    let of_unit = ["RUNTIME_DIRECTORY", "STATE_DIRECTORY"].into_iter().filter_map(env::var_os);
    let of_unit = of_unit.filter_map(|list| env::split_paths(&list).last());
    of_unit.chain([env::temp_dir(), PathBuf::from(platform::SHARED_MEMORY)])
}

/// Writes the URL with its token to a private file in the first directory that allows it. The next
/// start replaces the file.
fn save_url(
    directories: impl IntoIterator<Item = PathBuf>,
    public: &str,
    url: &str,
) -> Result<PathBuf> {
    let words = public.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty());
    let name = format!("klamm-console-{}.url", Vec::from_iter(words.skip(1)).join("-"));
    let mut first_error = None;
    for path in directories.into_iter().map(|directory| directory.join(&name)) {
        // If a file or a link of another user remains, the creation fails.
        let _ = fs::remove_file(&path);
        match private_files::create(&path, &format!("{url}\n")) {
            Ok(()) => return Ok(path),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    Err(first_error.unwrap_or_else(|| anyhow!("there is no directory for {name}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const URL: &str = "http://localhost:1/#token=a";

    #[test]
    fn the_url_is_taken_out_of_a_ready_report() {
        let report = format!("ready\n{}\n", announcement(URL));
        assert_eq!(split_announcement(&report), ("ready\n", Some(URL)));
        assert_eq!(split_announcement("ready\n"), ("ready\n", None));
    }

    #[test]
    fn shared_memory_is_tried_last_after_the_temporary_directory() {
        let directories = Vec::from_iter(url_directories());
        let last = [env::temp_dir(), PathBuf::from("/dev/shm")];
        assert!(directories.ends_with(&last), "{directories:?}");
    }

    #[test]
    fn the_url_is_saved_in_the_first_writable_directory() {
        let directories = [PathBuf::from("/dev/null/unwritable"), env::temp_dir()];
        let public = format!("http://test-{}/", std::process::id());
        let path = save_url(directories, &public, URL).unwrap();
        let saved = fs::read_to_string(&path).unwrap();
        fs::remove_file(path).unwrap();
        assert_eq!(saved.trim_end(), URL);
    }
}
