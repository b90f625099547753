//! The bytes of an object that are not uploaded yet, compressed and cut into parts.
//!
//! Invariant: all parts but the last have the same size, which some stores require.

use std::collections::VecDeque;
use std::io::Write;
use std::mem;

use connect_api::Bytes;
use flate2::write::GzEncoder;
use flate2::{Compression, Crc};
use object_store::PutPayload;

/// Input is collected up to this size, so that a small object holds no compressor.
const BLOCK_BYTES: usize = 128 << 10;
/// An estimate of the state of a compressor.
const COMPRESSOR_BYTES: usize = 400 << 10;
const INFALLIBLE: &str = "a vector accepts any write";

#[derive(Clone, Copy)]
pub(crate) struct BodyConfig {
    pub(crate) gzip: Option<Compression>,
    pub(crate) part_bytes: usize,
}

pub(crate) struct Body {
    config: BodyConfig,
    input: Vec<u8>,
    compressor: Option<Box<GzEncoder<Vec<u8>>>>,
    /// The beginning of the next part.
    blocks: Vec<Bytes>,
    blocks_bytes: usize,
    /// The parts that can be uploaded.
    pub(crate) parts: VecDeque<PutPayload>,
    /// The bytes of all parts so far, including the uploaded ones.
    pub(crate) parts_bytes: u64,
    /// Of all bytes, once the body is finished.
    pub(crate) checksum: Crc,
}

impl Body {
    pub(super) fn new(config: BodyConfig) -> Self {
        Self {
            config,
            input: Vec::new(),
            compressor: None,
            blocks: Vec::new(),
            blocks_bytes: 0,
            parts: VecDeque::new(),
            parts_bytes: 0,
            checksum: Crc::default(),
        }
    }

    pub(super) fn append(&mut self, bytes: &[u8]) {
        self.input.extend_from_slice(bytes);
        if self.input.len() >= BLOCK_BYTES {
            self.consume_input();
        }
    }

    /// Makes the remaining bytes the last part.
    pub(super) fn finish(&mut self) {
        self.consume_input();
        if let Some(compressor) = self.compressor.take() {
            self.push_block(compressor.finish().expect(INFALLIBLE));
        }
        if self.blocks_bytes > 0 {
            self.end_part();
        }
    }

    fn consume_input(&mut self) {
        let mut block = mem::take(&mut self.input);
        if let Some(level) = self.config.gzip {
            let compressor =
                self.compressor.get_or_insert_with(|| Box::new(GzEncoder::new(Vec::new(), level)));
            compressor.write_all(&block).expect(INFALLIBLE);
            block = mem::take(compressor.get_mut());
        }
        self.push_block(block);
    }

    fn push_block(&mut self, block: Vec<u8>) {
        self.checksum.update(&block);
        let mut block = Bytes::from(block.into_boxed_slice());
        while !block.is_empty() {
            let size = block.len().min(self.config.part_bytes - self.blocks_bytes);
            self.blocks.push(block.split_to(size));
            self.blocks_bytes += size;
            if self.blocks_bytes == self.config.part_bytes {
                self.end_part();
            }
        }
    }

    fn end_part(&mut self) {
        self.parts.push_back(self.blocks.drain(..).collect());
        self.parts_bytes += mem::take(&mut self.blocks_bytes) as u64;
    }

    /// The memory that remains in use when [`Self::parts`] are uploaded.
    pub(super) fn memory_bytes(&self) -> usize {
        let compressor = if self.compressor.is_some() { COMPRESSOR_BYTES } else { 0 };
        self.input.capacity() + compressor + self.blocks_bytes
    }
}
