//! Holds the state of the shell, and implements its commands. The caller reads the input.

use anyhow::Result;
use metadata::image::MetadataReader;
use terminal::arguments::conversion_refusal;
use terminal::json_line::Object;
use terminal::output::{Objects, Output};
use terminal::words;

use super::command::Command;
use super::glob::{self, Found};
use super::node::Node;
use super::{columns, tree};

/// A shell over metadata, with the current directory.
pub(super) struct Shell {
    metadata: MetadataReader,
    directory: String,
    /// The history, or `None` if the shell runs a single command.
    lines: Option<Vec<String>>,
    /// The width of the terminal, if there is one.
    width: Option<usize>,
    is_done: bool,
}

impl Shell {
    pub(super) fn for_one_command(metadata: MetadataReader) -> Self {
        Self { metadata, directory: "/".to_owned(), lines: None, width: None, is_done: false }
    }

    /// Creates an interactive shell. `width` is the width of the terminal, if there is one.
    pub(super) fn for_lines(metadata: MetadataReader, width: Option<usize>) -> Self {
        Self { lines: Some(Vec::new()), width, ..Self::for_one_command(metadata) }
    }

    /// Runs a line. Returns whether it ends the shell.
    pub(super) fn run_line(&mut self, line: &str, out: &mut dyn Output) -> Result<bool> {
        let (mut words, last) = words::split(line);
        words.extend(last);
        if let Some(lines) = &mut self.lines
            && !words.is_empty()
            && lines.last().is_none_or(|last| last != line)
        {
            lines.push(line.to_owned());
        }
        self.run(&words, out)?;
        Ok(self.is_done)
    }

    /// Runs a command. As in Kafka's shell, a user's mistake is printed and is not a failure.
    pub(super) fn run(&mut self, words: &[String], out: &mut dyn Output) -> Result<()> {
        let end = words.iter().rposition(|word| !word.is_empty());
        let Some((name, operands)) = end.and_then(|end| words[..=end].split_first()) else {
            return Ok(());
        };
        match Command::find(name, self.lines.is_some()) {
            Ok(command) => command.run(self, operands, out),
            Err(refusal) => Ok(writeln!(out, "{refusal}")?),
        }
    }

    fn find_nodes(&self, path: &str) -> Vec<Found> {
        let root = tree::root(self.metadata.image(), self.metadata.provenance());
        glob::find(root, &self.directory, path)
    }

    pub(super) fn cat(&mut self, targets: &[String], out: &mut dyn Output) -> Result<()> {
        for target in targets {
            let found = self.find_nodes(target);
            if found.is_empty() {
                writeln!(out, "cat: {target}: No such file or directory.")?;
            }
            for found in found {
                if found.node.is_directory() {
                    writeln!(out, "cat: {target}: Is a directory")?;
                } else {
                    print(&found, out)?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn cd(&mut self, target: &[String], out: &mut dyn Output) -> Result<()> {
        let target = target.first().map_or("/", String::as_str);
        let found = self.find_nodes(target);
        if found.is_empty() {
            writeln!(out, "cd: {target}: no such directory.")?;
        }
        for found in found {
            if found.node.is_directory() {
                self.directory = found.path();
            } else {
                writeln!(out, "cd: {target}: not a directory.")?;
            }
        }
        Ok(())
    }

    pub(super) fn exit(&mut self, _: &[String], _: &mut dyn Output) -> Result<()> {
        self.is_done = true;
        Ok(())
    }

    pub(super) fn find(&mut self, paths: &[String], out: &mut dyn Output) -> Result<()> {
        for path in or_here(paths) {
            let found = self.find_nodes(path);
            if found.is_empty() {
                writeln!(out, "find: {path}: no such file or directory.")?;
            }
            for found in found {
                let Some(objects) = out.objects() else {
                    walk(path, &found.node, &mut |path, _| Ok(writeln!(out, "{path}")?))?;
                    continue;
                };
                walk(&found.path(), &found.node, &mut |path, node| {
                    Ok(objects.print(entry(path, node))?)
                })?;
            }
        }
        Ok(())
    }

    pub(super) fn history(&mut self, count: &[String], out: &mut dyn Output) -> Result<()> {
        let count = match count.first() {
            None => usize::MAX,
            Some(text) => match text.parse::<i32>() {
                Ok(count) => usize::try_from(count).unwrap_or_default(),
                Err(_) => {
                    let refusal = conversion_refusal("numEntriesToShow", text, "Integer");
                    return Ok(writeln!(out, "{refusal}")?);
                }
            },
        };
        let lines = self.lines.iter().flatten();
        let lines: Vec<_> = lines.enumerate().collect();
        for (index, line) in &lines[lines.len().saturating_sub(count)..] {
            writeln!(out, "{index:5}  {line}")?;
        }
        Ok(())
    }

    pub(super) fn ls(&mut self, targets: &[String], out: &mut dyn Output) -> Result<()> {
        let mut files = Vec::new();
        let mut directories = Vec::new();
        for target in or_here(targets) {
            let found = self.find_nodes(target);
            if found.is_empty() {
                writeln!(out, "ls: {target}: no such file or directory.")?;
            }
            for found in found {
                if let Some(objects) = out.objects() {
                    print_entries(&found, objects)?;
                    continue;
                }
                let name = found.name().to_owned();
                if found.node.is_directory() {
                    let children = found.node.children().into_iter();
                    let children: Vec<String> = children.map(|(name, _)| name).collect();
                    directories.push((name, children));
                } else {
                    files.push(name);
                }
            }
        }
        if out.objects().is_some() {
            return Ok(());
        }
        write!(out, "{}", columns::arrange(&files, self.width))?;
        let is_named = !files.is_empty() || directories.len() > 1;
        for (index, (name, children)) in directories.into_iter().enumerate() {
            // Kafka's shell prints nothing for an empty directory.
            if is_named && !children.is_empty() {
                let gap = if index > 0 || !files.is_empty() { "\n" } else { "" };
                writeln!(out, "{gap}{name}:")?;
            }
            write!(out, "{}", columns::arrange(&children, self.width))?;
        }
        Ok(())
    }

    pub(super) fn man(&mut self, name: &[String], out: &mut dyn Output) -> Result<()> {
        let name = &name[0];
        match Command::manual(name) {
            Some(manual) => write!(out, "{manual}")?,
            None => {
                let advice = "Type help to get a list of commands.";
                writeln!(out, "man: unknown command {name}. {advice}")?;
            }
        }
        Ok(())
    }

    pub(super) fn pwd(&mut self, _: &[String], out: &mut dyn Output) -> Result<()> {
        let object = Object::new().with("path", &*self.directory);
        Ok(out.rows([object], || format!("{}\n", self.directory))?)
    }

    pub(super) fn tree(&mut self, targets: &[String], out: &mut dyn Output) -> Result<()> {
        for target in targets {
            let found = self.find_nodes(target);
            if found.is_empty() {
                writeln!(out, "tree: {target}: No such file or directory.")?;
            }
            for found in found {
                print(&found, out)?;
            }
        }
        Ok(())
    }
}

/// The paths that are not empty, or the current directory.
fn or_here(paths: &[String]) -> Vec<&str> {
    let mut paths: Vec<&str> = paths.iter().map(String::as_str).collect();
    paths.retain(|path| !path.is_empty());
    if paths.is_empty() {
        paths.push(".");
    }
    paths
}

/// Prints a file, or the files below a directory.
fn print(found: &Found, out: &mut dyn Output) -> Result<()> {
    let Some(objects) = out.objects() else {
        return Ok(found.node.print(0, out)?);
    };
    walk(&found.path(), &found.node, &mut |path, node| {
        if let Node::File(text) = node {
            objects.print(Object::new().with("path", path).with("value", &**text))?;
        }
        Ok(())
    })
}

/// Prints an object for a file, or for each entry of a directory.
fn print_entries(found: &Found, out: &mut dyn Objects) -> Result<()> {
    let path = found.path();
    if !found.node.is_directory() {
        return Ok(out.print(entry(&path, &found.node))?);
    }
    for (name, child) in found.node.children() {
        out.print(entry(&below(&path, &name), &child))?;
    }
    Ok(())
}

fn entry(path: &str, node: &Node) -> Object {
    let entry = Object::new().with("path", path);
    entry.with("isDirectory", node.is_directory())
}

/// Visits a node and everything below it, with their paths.
fn walk(path: &str, node: &Node, visit: &mut dyn FnMut(&str, &Node) -> Result<()>) -> Result<()> {
    visit(path, node)?;
    for (name, child) in node.children() {
        walk(&below(path, &name), &child, visit)?;
    }
    Ok(())
}

fn below(directory: &str, name: &str) -> String {
    let directory = directory.strip_suffix('/').unwrap_or(directory);
    format!("{directory}/{name}")
}

#[cfg(test)]
mod tests;
