//! Estimates how well a topic's records compress, so that a batch reaches `batch.size` after
//! compression. `content` does the compression itself.

use super::content::Sizes;

/// The unit of ratios is a thousandth.
const WHOLE: usize = 1000;

/// However well records compress, a batch holds at most a hundred times `batch.size`.
const RATIO_MIN: usize = 10;

/// The largest decrease of the ratio per batch. A batch that compresses worse raises it at once,
/// because brokers reject batches that are too large.
const STEP: usize = 5;

/// The size of compressed batches relative to that of their records.
#[derive(Debug)]
pub(super) struct CompressionRatio(usize);

impl CompressionRatio {
    pub(super) fn learn(&mut self, Sizes { uncompressed_bytes, bytes }: Sizes) {
        let observed = bytes.saturating_mul(WHOLE) / uncompressed_bytes.max(1);
        self.0 = observed.clamp(RATIO_MIN, WHOLE).max(self.0.saturating_sub(STEP));
    }

    /// The expected size in a batch of so many bytes of records.
    pub(super) const fn compressed_bytes(&self, bytes: usize) -> usize {
        bytes.saturating_mul(self.0).div_ceil(WHOLE)
    }
}

impl Default for CompressionRatio {
    fn default() -> Self {
        Self(WHOLE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ratio_falls_slowly_and_rises_at_once() {
        let mut ratio = CompressionRatio::default();
        let mut learn = |bytes| {
            ratio.learn(Sizes { uncompressed_bytes: 100, bytes });
            ratio.compressed_bytes(1000)
        };
        assert_eq!(learn(100), 1000);
        assert_eq!(learn(20), 995);
        for _ in 0..200 {
            learn(20);
        }
        assert_eq!(learn(20), 200);
        assert_eq!(learn(70), 700);
    }
}
