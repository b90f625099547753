//! `klamm connectors`: manages connectors through the REST API of a Klamm or Java worker.

pub(crate) mod apply;
pub(crate) mod delete;
pub(crate) mod lifecycle;
pub(crate) mod offsets;
mod session;
pub(crate) mod snapshot;
pub(crate) mod status;
