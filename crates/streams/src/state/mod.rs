//! State stores: typed views for processors and queries, over one kind of logged, cached map.
//!
//! ```text
//! KeyValueStore<K, V>, ...    a view: serdes and the layout of keys
//!   Store                     record cache, uncommitted writes, changelog records
//!     Engine                  committed data and its position in the changelog
//! ```
//!
//! `runtime` sends changelog records, and `restore` fetches them.

mod buffer;
mod builder;
mod format;
mod join_buffer;
mod key_value;
mod position;
mod scan;
mod segments;
mod session;
mod store;
mod versioned;
mod versions;
mod window;

pub use builder::{StoreBuilder, StoreView};
pub use key_value::{KeyValueStore, Timestamped};
pub use session::SessionStore;
pub use versioned::{PutResult, Versioned, VersionedKeyValueStore};
pub use window::WindowStore;

pub(crate) use buffer::{BufferStore, Buffered};
pub(crate) use builder::{Changelog, Persistence, StoreAccess, StoreSpec};
pub(crate) use format::PlainFormat;
pub(crate) use join_buffer::JoinBuffer;
pub(crate) use position::{NextOffset, Position};
pub(crate) use scan::Scan;
pub(crate) use segments::{PreparedWrite, TimeIndex};
pub(crate) use store::{BufferedBytes, Store, Visible};
