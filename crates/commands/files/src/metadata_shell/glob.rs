//! Finds nodes by paths, in which `*`, `?` and `{one,other}` match parts of a name.

use regex::Regex;

use super::node::Node;

/// A node and its path.
pub(super) struct Found {
    /// The names from the root to the node.
    path: Vec<String>,
    pub(super) node: Node,
}

impl Found {
    /// Returns the last name of the path, or `/` for the root.
    pub(super) fn name(&self) -> &str {
        self.path.last().map_or("/", String::as_str)
    }

    pub(super) fn path(&self) -> String {
        format!("/{}", self.path.join("/"))
    }
}

/// Returns all nodes that match a path, sorted by name. A relative path begins in `directory`.
pub(super) fn find(root: Node, directory: &str, path: &str) -> Vec<Found> {
    let mut found = vec![Found { path: Vec::new(), node: root }];
    for name in names(directory, path) {
        let pattern = pattern(&name);
        let children = found.into_iter().flat_map(|parent| {
            let children = match &pattern {
                None => {
                    let child = parent.node.child(&name);
                    child.map(|child| (name.clone(), child)).into_iter().collect()
                }
                Some(pattern) => {
                    let mut children = parent.node.children();
                    children.retain(|(name, _)| pattern.is_match(name));
                    children
                }
            };
            children.into_iter().map(move |(name, node)| Found {
                path: [parent.path.as_slice(), &[name]].concat(),
                node,
            })
        });
        found = children.collect();
    }
    found
}

/// Resolves a path to its names, starting at the root. `..` removes the preceding name.
pub(super) fn names(directory: &str, path: &str) -> Vec<String> {
    let full = match path.starts_with('/') {
        true => path.to_owned(),
        false => format!("{directory}/{path}"),
    };
    let mut names = Vec::new();
    for name in full.split('/').filter(|name| !name.is_empty() && *name != ".") {
        match name {
            ".." => drop(names.pop()),
            name => names.push(name.to_owned()),
        }
    }
    names
}

/// Compiles a name to a pattern. Returns `None` for a literal name, or if the braces are unpaired.
fn pattern(name: &str) -> Option<Regex> {
    if !name.contains(['*', '?', '{']) {
        return None;
    }
    let mut expression = String::from("^");
    let mut is_in_braces = false;
    for character in name.chars() {
        match character {
            '*' => expression.push_str(".*"),
            '?' => expression.push('.'),
            '{' if is_in_braces => return None,
            '{' => {
                is_in_braces = true;
                expression.push_str("(?:");
            }
            ',' if is_in_braces => expression.push('|'),
            '}' if is_in_braces => {
                is_in_braces = false;
                expression.push(')');
            }
            other => expression.push_str(&regex::escape(other.encode_utf8(&mut [0; 4]))),
        }
    }
    expression.push('$');
    Regex::new(&expression).ok().filter(|_| !is_in_braces)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree() -> Node {
        Node::directory(|| {
            let files = || vec![("x.1".to_owned(), Node::file(1)), ("y".to_owned(), Node::file(2))];
            vec![
                ("one".to_owned(), Node::directory(files)),
                ("other".to_owned(), Node::directory(files)),
                ("file".to_owned(), Node::file(3)),
            ]
        })
    }

    fn check(directory: &str, path: &str, expected: &[&str]) {
        let found = find(tree(), directory, path);
        let paths: Vec<String> = found.iter().map(Found::path).collect();
        assert_eq!(paths, expected, "{path}");
    }

    #[test]
    fn paths_begin_at_the_root_or_where_one_is() {
        check("/", "/", &["/"]);
        check("/one", "y", &["/one/y"]);
        check("/one", "../other//./y/", &["/other/y"]);
        check("/one", "../..", &["/"]);
        check("/one", "/file", &["/file"]);
        check("/", "file/x", &[]);
        check("/", "nothing", &[]);
    }

    #[test]
    fn patterns_stand_for_the_names_that_they_match() {
        check("/", "o*", &["/one", "/other"]);
        check("/", "*/x.?", &["/one/x.1", "/other/x.1"]);
        check("/", "{one,file}", &["/file", "/one"]);
        check("/", "{one", &[]);
        check("/", "one/x?1", &["/one/x.1"]);
        check("/", "one/?", &["/one/y"]);
    }
}
