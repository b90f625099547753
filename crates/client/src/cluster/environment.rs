//! The network, the wall clock and the random numbers of a client, which a simulation replaces.
//! Monotonic time is always tokio's.
//!
//! Invariant: this is the only file of the crate that reads the system's clock, random source or
//! environment variables.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use net::transport::Transport;
use net::transport::tcp::{TcpOptions, TcpTransport};
use security::java_options::JavaOptions;

/// Returns milliseconds since 1970.
pub(super) type WallClock = Box<dyn Fn() -> i64 + Send + Sync>;

pub(super) struct Environment {
    pub(super) transport: Arc<dyn Transport>,
    pub(super) wall_clock: WallClock,
    pub(super) java_options: JavaOptions,
    random_state: AtomicU64,
}

impl Environment {
    pub(super) fn new(transport: Arc<dyn Transport>, wall_clock: WallClock, seed: u64) -> Self {
        let (java_options, random_state) = (JavaOptions::default(), AtomicU64::new(seed));
        Self { transport, wall_clock, java_options, random_state }
    }

    pub(super) fn system(sockets: TcpOptions) -> Self {
        let transport = Arc::new(TcpTransport::new(sockets));
        let seed = RandomState::new().hash_one(0);
        let java_options = JavaOptions::of_environment(|name| std::env::var(name).ok());
        let environment = Self::new(transport, Box::new(system_wall_ms), seed);
        Self { java_options, ..environment }
    }

    /// SplitMix64, by Sebastiano Vigna. Not for secrets.
    pub(super) fn random(&self) -> u64 {
        const GAMMA: u64 = 0x9e37_79b9_7f4a_7c15;
        let mut mixed = self.random_state.fetch_add(GAMMA, Ordering::Relaxed).wrapping_add(GAMMA);
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}

fn system_wall_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX)
}
