//! Reads the size of the available memory, and creates scratch files.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags, open};

/// The memory limit of a container, in cgroups v2 and v1.
const MEMORY_LIMIT_FILES: [&str; 2] =
    ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"];

/// Creates a file that no other process sees and that is gone when it is closed.
pub fn create_nameless(directory: &Path) -> io::Result<File> {
    let flags = OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC;
    Ok(open(directory, flags, Mode::RUSR | Mode::WUSR)?.into())
}

/// The memory of the machine, or the limit of the container or systemd unit if that is lower.
pub fn memory_bytes() -> Option<u64> {
    memory_of(|path| fs::read_to_string(path).unwrap_or_default())
}

fn memory_of(read: impl Fn(&Path) -> String) -> Option<u64> {
    let machine = read(Path::new("/proc/meminfo"));
    let total = machine.lines().find_map(|it| it.strip_prefix("MemTotal:"));
    let total = total.and_then(|rest| rest.split_whitespace().next()?.parse::<u64>().ok());
    let machine_bytes = total.map(|kibibytes| kibibytes * 1024);

    let groups = read(Path::new("/proc/self/cgroup"));
    let find = |marker| groups.lines().find_map(|line| Some(line.split_once(marker)?.1));
    let group = Path::new(find(":memory:/").or_else(|| find("0::/")).unwrap_or_default());
    // A limit also binds descendants, and a container sees its own group as the root.
    let files = group.ancestors().flat_map(limit_files);
    // Without a limit, v2 reports "max" and v1 a huge number.
    let limits = files.filter_map(|file| read(&file).trim().parse::<u64>().ok());
    limits.chain(machine_bytes).min()
}

/// The limit files of a control group, whose path is relative to the root of the hierarchy.
fn limit_files(group: &Path) -> impl Iterator<Item = PathBuf> {
    let at_root = MEMORY_LIMIT_FILES.into_iter().map(Path::new);
    at_root.filter_map(move |file| Some(file.parent()?.join(group).join(file.file_name()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(groups: &str, limit_file: &str, limit: &str, expected_bytes: u64) {
        let read = |path: &Path| match path.to_str().unwrap() {
            "/proc/meminfo" => "MemTotal:        4194304 kB\nMemFree:  9 kB\n".to_owned(),
            "/proc/self/cgroup" => groups.to_owned(),
            _ if path == Path::new("/sys/fs/cgroup").join(limit_file) => format!("{limit}\n"),
            _ => String::new(),
        };
        assert_eq!(memory_of(read), Some(expected_bytes));
    }

    #[test]
    fn the_limit_of_a_container_caps_the_memory() {
        check("0::/\n", "memory.max", "67108864", 64 << 20);
        check("", "memory.max", "67108864", 64 << 20);
        check("4:memory:/docker/a\n", "memory/memory.limit_in_bytes", "67108864", 64 << 20);
    }

    #[test]
    fn the_limit_of_a_unit_or_its_slice_caps_the_memory() {
        check("0::/a.slice/b.service\n", "a.slice/b.service/memory.max", "67108864", 64 << 20);
        check("0::/a.slice/b.service\n", "a.slice/memory.max", "67108864", 64 << 20);
        check("4:memory:/a\n0::/\n", "memory/a/memory.limit_in_bytes", "67108864", 64 << 20);
    }

    #[test]
    fn without_a_limit_the_memory_is_that_of_the_machine() {
        check("0::/\n", "memory.max", "max", 4 << 30);
        check("4:memory:/\n", "memory/memory.limit_in_bytes", "9223372036854771712", 4 << 30);
        assert_eq!(memory_of(|_| String::new()), None);
    }
}
