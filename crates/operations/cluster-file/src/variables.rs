//! Replaces `${var.NAME}` in the keys and values of a file, so that one file serves several
//! environments. Connectors have their own `${…}` expressions, which stay as they are.
//!
//! Invariant: a value is inserted into text that has already been parsed, so it cannot change the
//! structure of the file.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use protocol::nearest::nearest;

use crate::yaml::{self, Content, Node};

const START: &str = "${var.";
/// Stands for the text of [`START`] itself.
const ESCAPED_START: &str = "$${var.";

/// The values that the user has given for all files.
#[derive(Debug, Default)]
pub struct Variables {
    given: BTreeMap<String, String>,
    used: BTreeSet<String>,
    /// The names of [`Self::set`], which must be used.
    explicit: BTreeSet<String>,
    /// The names for which a file has used its own default.
    defaulted: BTreeSet<String>,
}

impl Variables {
    pub fn set(&mut self, name: &str, value: &str) {
        self.explicit.insert(name.to_owned());
        self.given.insert(name.to_owned(), value.to_owned());
    }

    /// Adds the `NAME: VALUE` lines of a YAML file. Such a file may also serve other teams, so its
    /// variables need not be used.
    ///
    /// # Errors
    /// Fails if the text is not such a file.
    pub fn add_file(&mut self, text: &str) -> Result<()> {
        let root = yaml::parse(text)?;
        let is_empty = |(_, value): &&(String, Node)| matches!(value.content, Content::Null);
        if let Some((name, value)) = root.entries()?.iter().find(is_empty) {
            return Err(value.error(format!("{name:.80} has no value; write \"\" for empty text")));
        }
        self.given.extend(values_of(&root)?);
        Ok(())
    }

    /// Finds a misspelled name, for which a file would silently use its default.
    ///
    /// # Errors
    /// Fails if no file has used a variable of [`Self::set`], or if an unused name resembles a
    /// variable that has got its default.
    pub fn check_all_used(&self) -> Result<()> {
        for name in self.given.keys().filter(|name| !self.used.contains(*name)) {
            ensure!(!self.explicit.contains(name), "no file of version 2 uses {START}{name}}}");
            if let Some(similar) = nearest(name, self.defaulted.iter().map(String::as_str)) {
                bail!(
                    "no file uses {START}{name}}}; correct it to {similar}, or set {similar} too"
                );
            }
        }
        Ok(())
    }

    /// Replaces the variables in a file. `defaults` is the file's section `variables`.
    pub(crate) fn substitute(&mut self, root: &mut Node, defaults: Option<&Node>) -> Result<()> {
        let defaults = defaults.map(values_of).transpose()?.unwrap_or_default();
        self.replace_in_tree(root, &defaults)
    }

    fn replace_in_tree(
        &mut self,
        node: &mut Node,
        defaults: &BTreeMap<String, String>,
    ) -> Result<()> {
        match &mut node.content {
            Content::Null => {}
            Content::Text(text) => *text = self.replace(text, node.line, defaults)?,
            Content::List(items) => {
                items.iter_mut().try_for_each(|item| self.replace_in_tree(item, defaults))?;
            }
            Content::Map(entries) => {
                let mut keys = BTreeSet::new();
                for (key, value) in entries {
                    *key = self.replace(key, value.line, defaults)?;
                    if !keys.insert(key.clone()) {
                        return Err(value.error(format!("{} appears twice", yaml::scalar(key))));
                    }
                    self.replace_in_tree(value, defaults)?;
                }
            }
        }
        Ok(())
    }

    fn replace(
        &mut self,
        text: &str,
        line: usize,
        defaults: &BTreeMap<String, String>,
    ) -> Result<String> {
        let (mut replaced, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once(START) {
            replaced += before;
            if replaced.ends_with('$') && before.ends_with('$') {
                replaced += &START[1..];
                rest = after;
                continue;
            }
            let Some((name, after)) = after.split_once('}') else {
                bail!("line {line}: {START} lacks its closing brace");
            };
            let Some(value) = self.given.get(name).or(defaults.get(name)) else {
                bail!(
                    "line {line}: the variable {name:.80} has no value; pass --var {name:.80}=VALUE"
                );
            };
            replaced += value;
            self.used.insert(name.to_owned());
            self.defaulted.extend((!self.given.contains_key(name)).then(|| name.to_owned()));
            rest = after;
        }
        Ok(replaced + rest)
    }
}

/// Protects the text of an export from [`Variables::substitute`].
pub(crate) fn escape(text: &str) -> String {
    text.replace(START, ESCAPED_START)
}

fn values_of(node: &Node) -> Result<BTreeMap<String, String>> {
    let with_value =
        node.entries()?.iter().filter(|(_, value)| !matches!(value.content, Content::Null));
    with_value.map(|(name, value)| Ok((name.clone(), value.text()?.to_owned()))).collect()
}
