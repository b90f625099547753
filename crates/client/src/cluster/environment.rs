//! The network, the wall clock and the random numbers of a client, which a simulation replaces.
//! Monotonic time is always tokio's.
//!
//! Invariant: this is the only file of the crate that reads the system's clock, random source or
//! environment variables.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use net::random::Random;
use net::transport::Transport;
use net::transport::tcp::{TcpOptions, TcpTransport};
use security::java_options::JavaOptions;

/// Returns milliseconds since 1970.
pub(super) type WallClock = Box<dyn Fn() -> i64 + Send + Sync>;

pub(super) struct Environment {
    pub(super) transport: Arc<dyn Transport>,
    pub(super) wall_clock: WallClock,
    pub(super) java_options: JavaOptions,
    pub(super) random: Arc<Random>,
}

impl Environment {
    pub(super) fn new(transport: Arc<dyn Transport>, wall_clock: WallClock, seed: u64) -> Self {
        Self {
            transport,
            wall_clock,
            java_options: JavaOptions::default(),
            random: Arc::new(Random::new(seed)),
        }
    }

    pub(super) fn system(sockets: TcpOptions) -> Self {
        let transport = Arc::new(TcpTransport::new(sockets));
        let seed = RandomState::new().hash_one(0);
        let java_options = JavaOptions::of_environment(|name| std::env::var(name).ok());
        let environment = Self::new(transport, Box::new(net::clock::wall_ms), seed);
        Self { java_options, ..environment }
    }
}
