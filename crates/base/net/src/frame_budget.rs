//! The budget for requests in flight: a frame is charged from its first byte until it is dropped.
//!
//! Kafka's `queued.max.request.bytes` is of this kind, off by default and charged with the
//! announced size; here a frame is charged as its bytes come in, so that size fields alone use
//! nothing up.
//!
//! Invariant: small frames never wait for large ones, which may come in slowly and hold their bytes
//! meanwhile; heartbeats are small.

use crate::byte_budget::ByteBudget;

/// The largest size of a small frame.
const SMALL_BYTES_MAX: usize = 64 << 10;
/// Small frames have an additional budget: the whole budget divided by this.
const SMALL_DIVISOR: usize = 4;
/// The largest size of a small frame before authentication.
const LOGIN_FRAME_BYTES_MAX: usize = 4 << 10;
/// The budget for all larger frames before authentication.
const LARGE_LOGIN_FRAMES_BYTES: usize = 8 << 20;

/// The budget; clones share it.
#[derive(Debug, Clone)]
pub struct FrameBudget {
    small_frame_bytes_max: usize,
    small: ByteBudget,
    large: ByteBudget,
}

impl FrameBudget {
    /// A budget of `bytes_max` bytes, and a quarter more for small frames.
    pub fn new(bytes_max: usize) -> Self {
        Self {
            small_frame_bytes_max: SMALL_BYTES_MAX,
            small: ByteBudget::new(bytes_max / SMALL_DIVISOR),
            large: ByteBudget::new(bytes_max),
        }
    }

    /// The budget of `count` connections that have not authenticated. Each can always receive a
    /// frame of the size that ordinary logins need, so none can lock out another.
    pub(crate) fn before_authentication(count: usize) -> Self {
        Self {
            small_frame_bytes_max: LOGIN_FRAME_BYTES_MAX,
            small: ByteBudget::new(count * LOGIN_FRAME_BYTES_MAX),
            large: ByteBudget::new(LARGE_LOGIN_FRAMES_BYTES),
        }
    }

    /// Divides `bytes_max` into a budget for the listeners of clients and a reserve for those of
    /// replication and the control plane. A produce that waits for its followers keeps its bytes,
    /// so followers must never wait for the bytes of producers.
    pub fn with_reserve(bytes_max: usize, reserve_bytes: usize) -> (Self, Self) {
        let for_clients = bytes_max.saturating_sub(reserve_bytes);
        (Self::new(for_clients), Self::new(reserve_bytes))
    }

    /// Budgets for `count` resources that requests wait for. A frame for one of them is charged
    /// there as well as here, so that frames waiting for one resource leave room for those of the
    /// others.
    pub fn shares(&self, count: usize) -> Vec<Self> {
        let bytes_max = self.large.bytes_max() / count.max(1);
        (0..count).map(|_| Self::new(bytes_max)).collect()
    }

    /// The budget for a frame of this size.
    pub const fn of(&self, frame_bytes: usize) -> &ByteBudget {
        match frame_bytes <= self.small_frame_bytes_max {
            true => &self.small,
            false => &self.large,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LARGE: usize = SMALL_BYTES_MAX + 1;

    #[tokio::test]
    async fn small_frames_do_not_wait_for_large_ones() {
        let budget = FrameBudget::new(100);
        let _large = budget.of(LARGE).begin(100).await;
        assert_eq!(budget.of(LARGE).available_bytes(), 0);
        let _small = budget.of(SMALL_BYTES_MAX).begin(25).await;
    }

    #[tokio::test]
    async fn the_reserve_is_there_when_clients_have_used_up_theirs() {
        let (clients, reserve) = FrameBudget::with_reserve(100, 30);
        let _all = clients.of(LARGE).begin(70).await;
        assert_eq!(clients.of(LARGE).available_bytes(), 0);
        let _fetch = reserve.of(LARGE).begin(30).await;
    }
}
