//! A bounded cache of what is derived from schemas.
//!
//! A schema is identified by its address, so a lookup does not depend on its size. Each entry
//! holds its schema, so the address cannot be reused meanwhile.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::{Schema, SchemaBuilder};
use crate::Result;

/// One value for each schema and its clones. A full cache is emptied.
#[derive(Debug)]
pub struct SchemaCache<T> {
    entries: BTreeMap<usize, (Schema, T)>,
    capacity: usize,
}

impl<T> SchemaCache<T> {
    /// A cache for `capacity` schemas, and at least one.
    pub const fn new(capacity: usize) -> Self {
        Self { entries: BTreeMap::new(), capacity }
    }

    /// The cached value, or else the result of `derive`. Errors are not cached.
    pub fn get_or_derive(
        &mut self,
        schema: &Schema,
        derive: impl FnOnce() -> Result<T>,
    ) -> Result<&T> {
        let address = std::ptr::from_ref::<SchemaBuilder>(&**schema).addr();
        if self.entries.len() >= self.capacity && !self.entries.contains_key(&address) {
            self.entries.clear();
        }
        Ok(match self.entries.entry(address) {
            Entry::Occupied(entry) => &entry.into_mut().1,
            Entry::Vacant(entry) => &entry.insert((schema.clone(), derive()?)).1,
        })
    }
}

impl<T> Default for SchemaCache<T> {
    fn default() -> Self {
        Self::new(256)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clones_share_an_entry_and_the_size_is_bounded() {
        let mut cache = SchemaCache::new(3);
        for scale in 0..10 {
            let schema = Schema::decimal(scale).build();
            assert_eq!(cache.get_or_derive(&schema.clone(), || Ok(scale)), Ok(&scale));
            assert_eq!(cache.get_or_derive(&schema, || Ok(-1)), Ok(&scale));
            assert!(cache.entries.len() <= 3);
        }
    }
}
