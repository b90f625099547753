//! A trait bound that turns a join of different key types into a compile error with advice.

use super::table::Table;

/// Implemented only for `K` itself: both sides of a join have the same type of key.
#[diagnostic::on_unimplemented(
    message = "cannot join keys of type `{K}` with keys of type `{Self}`",
    label = "the key types differ",
    note = "keys are matched by their bytes, so both sides of a join need the same key type",
    note = "change the key of a stream with `select_key`, or of a table with \
            `to_stream().select_key(..).to_table(..)`",
    note = "in a join with a global table, return the table's key type from the key selector"
)]
pub trait JoinKey<K>: Sized {
    #[doc(hidden)]
    fn into_key(self) -> K;

    #[doc(hidden)]
    fn table<V>(table: &Table<Self, V>) -> &Table<K, V>;
}

impl<K> JoinKey<K> for K {
    fn into_key(self) -> K {
        self
    }

    fn table<V>(table: &Table<K, V>) -> &Table<K, V> {
        table
    }
}
