//! The paths of znodes.

/// The znodes that every tree has and that cannot be deleted, parents first.
pub const BUILT_IN: [&str; 4] = ["/", "/zookeeper", CONFIG, QUOTA];
pub const CONFIG: &str = "/zookeeper/config";
pub const QUOTA: &str = "/zookeeper/quota";

/// Whether a znode may have this path.
pub fn is_valid(path: &str) -> bool {
    // Java rejects surrogates, and so all characters outside the basic plane.
    let is_forbidden =
        |it: char| it.is_control() || matches!(it, '\u{e000}'..='\u{f8ff}' | '\u{fff0}'..);
    let is_name = |name: &str| !matches!(name, "" | "." | "..") && !name.contains(is_forbidden);
    path == "/" || path.strip_prefix('/').is_some_and(|names| names.split('/').all(is_name))
}

/// The text before the last slash. The root is its own parent.
pub fn parent(path: &str) -> Option<&str> {
    Some(&path[..path.rfind('/')?.max(1)])
}

/// A valid path and its ancestors, the root last.
pub fn ancestry(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(path), |path| parent(path).filter(|parent| parent != path))
}

/// The first name of a path, by which metrics are grouped.
pub fn namespace(path: &str) -> &str {
    path.split('/').nth(1).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_names_and_control_characters_are_invalid() {
        for path in ["/", "/a", "/a/.b", "/a/...", "/ä b/\u{d7ff}"] {
            assert!(is_valid(path), "{path}");
        }
        for path in ["", "a", "/a/", "//a", "/a/..", "/./a", "/a\0", "/\u{85}", "/😀", "/\u{fffd}"]
        {
            assert!(!is_valid(path), "{path}");
        }
    }

    #[test]
    fn the_ancestry_ends_at_the_root() {
        assert_eq!(Vec::from_iter(ancestry("/a/b")), ["/a/b", "/a", "/"]);
    }
}
