//! `klamm connectors`: manages connectors through the REST API of a Klamm or Java worker.

pub mod apply;
pub mod delete;
pub mod lifecycle;
pub mod offsets;
mod session;
pub mod snapshot;
pub mod status;
