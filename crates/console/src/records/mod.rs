//! Reading, searching, exporting and producing records.
//!
//! `chunk`, `filter`, `columns`, `page`, `tail`, `formats` and `import` do no I/O, except that the
//! crate `record-text` fetches schemas for them. `reader` fetches the records, and `search`,
//! `follow` and `export` connect it to those modules.
//!
//! Invariants:
//! - Reading joins no group and commits no offset. Neither reading nor producing creates a topic.
//! - Reading stops when its request is dropped, and waits while the browser does not receive.

pub(crate) mod chunk;
mod columns;
mod export;
mod fetch_limit;
mod filter;
mod follow;
mod formats;
mod import;
mod page;
mod produce;
mod ranges;
mod reader;
mod row;
mod schemas;
mod search;
mod selection;
mod tail;
#[cfg(test)]
pub(crate) mod test_log;

pub(crate) use chunk::Entry;
pub(crate) use export::Export;
pub(crate) use follow::Follow;
pub(crate) use formats::{Format, Source};
pub(crate) use import::{Import, Layout};
pub(crate) use produce::{Produced, produce};
pub(crate) use reader::{Reader, decode};
pub(crate) use row::Details;
pub(crate) use schemas::encode;
pub(crate) use search::Search;
pub(crate) use selection::Selection;
