//! `klamm zookeeper`: a ZooKeeper server as a process, and the commands that control it.
//!
//! Not the job of this module: the server and the meaning of its keys (the crate `zookeeper`).

mod configuration;
pub(crate) mod export;
mod installation;
pub(crate) mod script;
pub(crate) mod start;
pub(crate) mod status;
pub(crate) mod stop;
