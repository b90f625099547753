//! Resolves the references of a schema. The registry and its clients both use this module, so that
//! they parse a schema with the same dependencies.
//!
//! A context is a namespace of subjects with its own ids. A reference that names no context is in
//! the context of the schema that has the reference.

use std::collections::BTreeSet;

use crate::Dependency;

/// The longest chain of references, and the most text that the references of a schema reach.
const DEPTH_MAX: usize = 100;
const BYTES_MAX: usize = 32 << 20;

/// A version of a subject in a context.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the names are those of the REST API")]
pub struct Place<'a> {
    pub context: &'a str,
    pub subject: &'a str,
    pub version: i32,
}

/// A reference as a schema has it. Its subject may begin with a context.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "the names are those of the REST API")]
pub struct Link<'a> {
    pub name: &'a str,
    pub subject: &'a str,
    pub version: i32,
}

/// The reason why the reference to a place cannot be followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// The look-up has found nothing there.
    #[error("is not found")]
    Missing,
    /// The place refers to itself.
    #[error("is cyclic")]
    Cyclic,
    /// The references reach too far.
    #[error("exceeds the limit of 100 levels or of 32 MiB")]
    Excessive,
}

/// Returns the text and the references of the version at a place.
pub type LookUp<'a, 'f> = &'f dyn Fn(Place<'a>) -> Option<(&'a str, Vec<Link<'a>>)>;

struct Walk<'a, 'f> {
    look_up: LookUp<'a, 'f>,
    dependencies: Vec<Dependency<'a>>,
    visited: BTreeSet<(&'a str, Place<'a>)>,
    chain: Vec<Place<'a>>,
    size: usize,
}

/// Splits `:.CONTEXT:NAME` into its context and its name. A plain name is in the context `default`.
pub fn split_subject<'a>(text: &'a str, default: &'a str) -> (&'a str, &'a str) {
    let qualified = text.strip_prefix(':').filter(|rest| rest.starts_with('.'));
    qualified.map_or((default, text), |rest| rest.split_once(':').unwrap_or((rest, "")))
}

/// The schemas that the references of a schema in `context` reach, each after its own dependencies.
///
/// # Errors
/// The first place that cannot be followed. A client fetches a missing place, and calls this again.
pub fn dependencies<'a>(
    context: &'a str,
    links: Vec<Link<'a>>,
    look_up: LookUp<'a, '_>,
) -> Result<Vec<Dependency<'a>>, (Place<'a>, Fault)> {
    let (dependencies, visited, chain) = Default::default();
    let mut walk = Walk { look_up, dependencies, visited, chain, size: 0 };
    walk.visit(context, links)?;
    Ok(walk.dependencies)
}

impl<'a> Walk<'a, '_> {
    fn visit(&mut self, context: &'a str, links: Vec<Link<'a>>) -> Result<(), (Place<'a>, Fault)> {
        for link in links {
            let (context, subject) = split_subject(link.subject, context);
            let place = Place { context, subject, version: link.version };
            if self.chain.contains(&place) {
                return Err((place, Fault::Cyclic));
            } else if !self.visited.insert((link.name, place)) {
                continue;
            }
            let (text, links) = (self.look_up)(place).ok_or((place, Fault::Missing))?;
            self.size += text.len();
            if self.chain.len() == DEPTH_MAX || self.size > BYTES_MAX {
                return Err((place, Fault::Excessive));
            }
            self.chain.push(place);
            self.visit(context, links)?;
            self.chain.pop();
            self.dependencies.push(Dependency::new(link.name, text));
        }
        Ok(())
    }
}
