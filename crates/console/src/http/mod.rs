//! The HTTP server: connections, access control, assets, lists and event streams.
//!
//! Invariant: a handler is reachable only through a [`Route`], whose class is enforced before the
//! request is parsed.

mod assets;
mod caller;
mod compression;
pub(crate) mod events;
mod headers;
pub(crate) mod list;
mod origin;
mod proxy;
mod route;
mod server;
mod sessions;
#[cfg(test)]
pub(crate) mod tests;

use std::sync::Arc;

use crate::settings::Settings;

pub(crate) use caller::Caller;
pub(crate) use proxy::Peer;
pub(crate) use route::{Class, Route};
pub use server::Server;
pub(crate) use sessions::SignIn;

/// The state that all requests share.
pub(crate) struct App {
    pub settings: Arc<Settings>,
    pub sessions: sessions::Sessions,
    origins: origin::Origins,
}
