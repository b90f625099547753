//! The split of a stream into branches, of which each record takes at most one.

use std::sync::{Arc, Mutex};

use protocol::sync::lock;

use super::graph::Cursor;
use super::step::Role;
use super::stream::Stream;
use crate::processor::{Context, from_fn, node_factory};
use crate::record::{Data, Record};

/// A stream that is being split (Java's `BranchedKStream`).
///
/// A record takes the first branch that it matches, or else the default branch. Without a default
/// branch, it is dropped.
#[derive(Clone)]
pub struct Branches<K, V> {
    cursor: Cursor,
    routes: Arc<Mutex<Routes<K, V>>>,
}

/// The names of the nodes that the branches start with.
#[derive(Clone)]
struct Routes<K, V> {
    conditional: Vec<(Predicate<K, V>, String)>,
    default: Option<String>,
}

type Predicate<K, V> = Arc<dyn Fn(&K, &V) -> bool + Send + Sync>;

impl<K: Data, V: Data> Stream<K, V> {
    /// Starts to split the stream into branches.
    pub fn split(&self) -> Branches<K, V> {
        let routes = Arc::new(Mutex::new(Routes { conditional: Vec::new(), default: None }));
        let shared = Arc::clone(&routes);
        let name = self.cursor.operator_name("KSTREAM-BRANCH-");
        let cursor = self.cursor.add_late(name, move |_| {
            let routes = lock(&shared).clone();
            let route = move |record: Record<K, V>, context: &mut Context<K, V>| {
                routes.child(&record).map_or(Ok(()), |child| context.forward_to(child, record))
            };
            (node_factory(from_fn(route)), Vec::new())
        });
        cursor.set_role(Role::Passes);
        Branches { cursor, routes }
    }
}

impl<K: Data, V: Data> Branches<K, V> {
    /// Names the branch that is added to the result. The name is appended to that of the split.
    #[must_use]
    pub fn name_next(&self, name: &str) -> Self {
        Self { cursor: self.cursor.name_next(name), ..self.clone() }
    }

    /// The records that match this predicate and none of the earlier ones.
    pub fn branch(
        &self,
        predicate: impl Fn(&K, &V) -> bool + Send + Sync + 'static,
    ) -> Stream<K, V> {
        let number = lock(&self.routes).conditional.len() + 1;
        let branch = self.add_branch(number);
        lock(&self.routes).conditional.push((Arc::new(predicate), branch.cursor.name.clone()));
        branch
    }

    /// The records that match no predicate.
    pub fn default_branch(&self) -> Stream<K, V> {
        let branch = self.add_branch(0);
        if lock(&self.routes).default.replace(branch.cursor.name.clone()).is_some() {
            self.cursor.reject(format!("{} has two default branches", self.cursor.name));
        }
        branch
    }

    fn add_branch(&self, number: usize) -> Stream<K, V> {
        let suffix = self.cursor.next_name.clone().unwrap_or_else(|| number.to_string());
        let name = self.cursor.graph.name(Some(&self.cursor.name), &suffix, "");
        let forward = from_fn(|record: Record<K, V>, context| context.forward(record));
        Stream::new(self.cursor.add_processor(name, Vec::new(), forward)).with_role(Role::Passes)
    }
}

impl<K, V> Routes<K, V> {
    fn child(&self, record: &Record<K, V>) -> Option<&str> {
        let matching = self.conditional.iter().find(|(test, _)| test(&record.key, &record.value));
        matching.map(|(_, child)| child.as_str()).or(self.default.as_deref())
    }
}
