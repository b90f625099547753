//! Finds the recursive types of a schema while it is converted. Connect has no recursive schemas,
//! so a value of such a type becomes JSON text.

/// Named types that are nested more deeply are treated as recursive.
const DEPTH_MAX: usize = 100;

/// The named types that are being converted, the outermost first, and whether each is recursive.
pub(crate) struct Nesting<K>(Vec<(K, bool)>);

impl<K: PartialEq> Nesting<K> {
    pub(crate) const fn new() -> Self {
        Self(Vec::new())
    }

    /// Begins a type. Returns false if the type contains itself, and must not be converted again.
    pub(crate) fn enter(&mut self, key: K) -> bool {
        if let Some(index) = self.0.iter().position(|(open, _)| *open == key) {
            self.0[index..].iter_mut().for_each(|(_, is_recursive)| *is_recursive = true);
            return false;
        }
        let has_room = self.0.len() < DEPTH_MAX;
        self.0.extend(has_room.then_some((key, false)));
        has_room
    }

    /// Ends the innermost type, and returns whether it is recursive.
    pub(crate) fn leave(&mut self) -> bool {
        self.0.pop().is_some_and(|(_, is_recursive)| is_recursive)
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
