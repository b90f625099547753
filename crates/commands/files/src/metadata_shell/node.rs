//! The nodes that the shell shows: directories with named children, and files with a line of text.
//!
//! The module `tree` builds these nodes from a metadata image.
//!
//! Invariant: the children of a directory are created on demand, so that viewing one topic does not
//! format all topics.

use std::fmt;
use std::io::{self, Write};

/// A node of the tree.
pub(super) enum Node {
    File(String),
    Directory(Box<dyn Fn() -> Vec<(String, Self)>>),
}

impl Node {
    /// A directory; `children` returns its entries in any order.
    pub(super) fn directory(children: impl Fn() -> Vec<(String, Self)> + 'static) -> Self {
        Self::Directory(Box::new(children))
    }

    pub(super) fn file(text: impl fmt::Display) -> Self {
        Self::File(text.to_string())
    }

    pub(super) const fn is_directory(&self) -> bool {
        matches!(self, Self::Directory(_))
    }

    /// The children, ordered by name; a file has none.
    pub(super) fn children(&self) -> Vec<(String, Self)> {
        let Self::Directory(children) = self else {
            return Vec::new();
        };
        let mut children = children();
        children.sort_by(|(one, _), (other, _)| one.cmp(other));
        children
    }

    pub(super) fn child(&self, name: &str) -> Option<Self> {
        let mut children = self.children().into_iter();
        let found = children.find(|(child, _)| child == name);
        found.map(|(_, node)| node)
    }

    /// Prints a file, or all files below a directory, indented by level.
    pub(super) fn print(&self, depth: usize, out: &mut dyn Write) -> io::Result<()> {
        let indent = "  ".repeat(depth);
        if let Self::File(text) = self {
            return writeln!(out, "{indent}{text}");
        }
        for (name, child) in self.children() {
            writeln!(out, "{indent}{name}:")?;
            child.print(depth + 1, out)?;
        }
        Ok(())
    }
}
