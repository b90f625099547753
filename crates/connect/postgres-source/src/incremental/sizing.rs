//! Decides how many rows the query of a chunk requests. Pure.
//!
//! The server sends all requested rows, and those beyond [`CHUNK_BYTES_MAX`] are discarded and read
//! again. So a table that may have large rows starts with one, and its chunks grow in steps.

/// Ends a chunk of large rows early.
pub(super) const CHUNK_BYTES_MAX: usize = 16 << 20;

const GROWTH: usize = 4;
/// After more polls for a flush, chunks grow up to this size, so that there are fewer waits.
const FAST_FLUSH_POLLS_MAX: usize = 5;
const GROWN_ROWS_MAX: usize = 16_384;

pub(super) struct Sizing {
    configured: usize,
    pub(super) limit: usize,
}

impl Sizing {
    /// A table without TOAST data stores each row within one page.
    pub(super) const fn new(configured: usize, toast_bytes: u64) -> Self {
        Self { configured, limit: if toast_bytes == 0 { configured } else { 1 } }
    }

    /// Adapts the limit to a chunk that is not empty.
    pub(super) fn adapt(&mut self, row_count: usize, bytes: usize, flush_poll_count: usize) {
        let grown = self.limit.saturating_mul(GROWTH);
        let is_flush_slow = flush_poll_count > FAST_FLUSH_POLLS_MAX;
        let wanted = if is_flush_slow { grown.min(GROWN_ROWS_MAX) } else { self.limit / 2 };
        let fitting = CHUNK_BYTES_MAX * row_count / bytes;
        self.limit = fitting.clamp(1, wanted.max(grown.min(self.configured)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(sizing: &mut Sizing, row_bytes: usize, flush_poll_count: usize) -> [usize; 7] {
        std::array::from_fn(|_| {
            let limit = sizing.limit;
            sizing.adapt(limit, limit * row_bytes, flush_poll_count);
            limit
        })
    }

    #[test]
    fn a_table_with_toast_data_starts_with_one_row_and_grows_while_its_rows_fit() {
        assert_eq!(limits(&mut Sizing::new(1024, 0), 100, 0), [1024; 7]);
        assert_eq!(limits(&mut Sizing::new(1024, 1), 100, 0), [1, 4, 16, 64, 256, 1024, 1024]);
        assert_eq!(limits(&mut Sizing::new(1024, 1), 2 << 20, 0), [1, 4, 8, 8, 8, 8, 8]);
        assert_eq!(limits(&mut Sizing::new(1024, 1), 20 << 20, 0), [1; 7]);
    }

    #[test]
    fn chunks_exceed_the_configured_size_only_while_flushes_are_slow() {
        let mut sizing = Sizing::new(16, 0);
        assert_eq!(limits(&mut sizing, 100, 6), [16, 64, 256, 1024, 4096, 16_384, 16_384]);
        assert_eq!(limits(&mut sizing, 100, 5), [16_384, 8192, 4096, 2048, 1024, 512, 256]);
    }
}
