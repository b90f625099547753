//! Subjects and their contexts. A context is a namespace of subjects with its own ids.

use std::fmt;
use std::sync::Arc;

use schema_formats::references::split_subject;

/// The name of a context, which starts with a dot.
pub(crate) type Context = Arc<str>;

pub(crate) const DEFAULT_CONTEXT: &str = ".";
/// The context whose settings apply where there are no others.
const GLOBAL_CONTEXT: &str = ".__GLOBAL";

/// A subject. With an empty name it stands for its context, as the scope of a setting.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Subject {
    pub(crate) context: Context,
    pub(crate) name: Arc<str>,
}

impl Subject {
    /// Reads `:.CONTEXT:NAME`, or a name in the context `default`.
    pub(crate) fn parse(text: &str, default: &str) -> Self {
        let (context, name) = split_subject(text, default);
        Self { context: context.into(), name: name.into() }
    }

    pub(crate) fn of_context(context: &str) -> Self {
        Self { context: context.into(), name: "".into() }
    }

    /// The scopes whose settings apply to it, the most specific first.
    pub(crate) fn scopes(&self) -> [Self; 4] {
        let [own, default, global] =
            [&self.context, DEFAULT_CONTEXT, GLOBAL_CONTEXT].map(Self::of_context);
        [self.clone(), own, default, global]
    }

    /// Whether this scope has the subject. The default context stands for all.
    pub(crate) fn covers(&self, subject: &Self) -> bool {
        subject.scopes().contains(self)
    }

    /// Whether a schema may be registered under it.
    pub(crate) fn is_valid(&self) -> bool {
        let is_reserved = ["", "__GLOBAL", "__EMPTY"].contains(&&*self.name)
            || *self.context == *GLOBAL_CONTEXT
            // Its text would be read as a subject of another context.
            || self.name.starts_with(":.");
        !is_reserved && !self.context.contains(':') && !self.to_string().contains(char::is_control)
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self.context != *DEFAULT_CONTEXT {
            write!(formatter, ":{}:", self.context)?;
        }
        formatter.write_str(&self.name)
    }
}
