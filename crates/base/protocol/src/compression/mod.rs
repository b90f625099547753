//! The compression of record batches: gzip, snappy, lz4 and zstd, in Kafka's framing.
//!
//! Not the job of this module: the meaning of the decompressed bytes.
//!
//! Contexts and buffers live in a [`Decompressor`] and a [`Compressor`], plain structs that the
//! caller keeps, one of each per worker. They hold nothing of one batch that the next could see.
//!
//! Invariants:
//! - Decompressed data never exceed the cap given with the call, whatever size a frame header has.
//! - The output buffer grows with bytes really decompressed, or by a length that the received bytes
//!   could really expand to, never by a length field alone.

mod codec;
mod gzip;
mod lz4;
mod output;
mod snappy;
mod zstd;

pub use codec::{Codec, Compression, CompressionLevelError};

use output::Output;
use thiserror::Error;

/// Reasons why bytes cannot be decompressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum DecompressError {
    /// The result exceeds the caller's limit.
    #[error("inflate {codec}: more than {bytes_max} bytes")]
    TooLarge {
        /// The codec.
        codec: Codec,
        /// The limit, in bytes.
        bytes_max: usize,
    },
    /// The bytes are not in the codec's format.
    #[error("inflate {codec}: {reason}")]
    Corrupt {
        /// The codec.
        codec: Codec,
        /// The cause.
        reason: &'static str,
    },
}

/// Compression failed: there are more bytes than the codec takes, or memory ran out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("compress {codec}: {reason}")]
pub struct CompressError {
    codec: Codec,
    reason: &'static str,
}

/// Decompresses, with contexts and an output buffer that are kept from call to call.
#[derive(Default)]
pub struct Decompressor {
    buffer: Vec<u8>,
    gzip: gzip::Inflate,
    snappy: snap::raw::Decoder,
    zstd: zstd::Inflate,
}

impl Decompressor {
    /// A larger output buffer is not used for the next call.
    pub const RETAINED_BYTES_MAX: usize = 4 << 20;

    /// Creates no context yet; each is created when it is first needed.
    pub fn new() -> Self {
        Self::default()
    }

    /// Decompresses `input`, to at most `inflated_bytes_max` bytes. Uncompressed bytes are returned
    /// as they are, without a copy and without a limit.
    ///
    /// # Errors
    /// When the result is larger, or `input` is not in the format of `codec`.
    pub fn decompress<'b>(
        &'b mut self,
        codec: Codec,
        input: &'b [u8],
        inflated_bytes_max: usize,
    ) -> Result<&'b [u8], DecompressError> {
        self.inflate(codec, lz4::Header::Checked, input, inflated_bytes_max)
    }

    /// As [`Self::decompress`], for a message of magic 0: the header of its lz4 frames has a wrong
    /// checksum, which is ignored.
    ///
    /// # Errors
    /// As [`Self::decompress`].
    pub fn decompress_format_0<'b>(
        &'b mut self,
        codec: Codec,
        input: &'b [u8],
        inflated_bytes_max: usize,
    ) -> Result<&'b [u8], DecompressError> {
        self.inflate(codec, lz4::Header::Unchecked, input, inflated_bytes_max)
    }

    fn inflate<'b>(
        &'b mut self,
        codec: Codec,
        lz4_header: lz4::Header,
        input: &'b [u8],
        inflated_bytes_max: usize,
    ) -> Result<&'b [u8], DecompressError> {
        self.drop_large_buffer();
        if codec == Codec::None {
            return Ok(input);
        }
        let mut output = Output::new(codec, &mut self.buffer, inflated_bytes_max);
        let result = match codec {
            Codec::None => Ok(()),
            Codec::Gzip => self.gzip.decompress(input, &mut output),
            Codec::Snappy => snappy::decompress(&mut self.snappy, input, &mut output),
            Codec::Lz4 => lz4::decompress(input, lz4_header, &mut output),
            Codec::Zstd => self.zstd.decompress(input, &mut output),
        };
        let filled = output.filled();
        if let Err(error) = result {
            self.drop_large_buffer();
            return Err(error);
        }
        Ok(&self.buffer[..filled])
    }

    /// Releases the memory of a large output, for a time without use.
    pub fn drop_large_buffer(&mut self) {
        if self.buffer.len() > Self::RETAINED_BYTES_MAX {
            self.buffer = Vec::new();
        }
    }
}

/// Compresses, with contexts that are kept from call to call.
pub struct Compressor {
    gzip: gzip::Deflate,
    snappy: snap::raw::Encoder,
    lz4: lz4::Deflate,
    zstd: zstd::Deflate,
}

impl Default for Compressor {
    fn default() -> Self {
        Self {
            gzip: gzip::Deflate::default(),
            snappy: snap::raw::Encoder::new(),
            lz4: lz4::Deflate::default(),
            zstd: zstd::Deflate::default(),
        }
    }
}

impl Compressor {
    /// Creates no larger context yet; each is created when it is first needed.
    pub fn new() -> Self {
        Self::default()
    }

    /// Compresses `input` and appends the result to `output`.
    ///
    /// # Errors
    /// When the codec cannot take so many bytes, or has no memory.
    pub fn compress(
        &mut self,
        compression: Compression,
        input: &[u8],
        output: &mut Vec<u8>,
    ) -> Result<(), CompressError> {
        let level = compression.level();
        match compression.codec() {
            Codec::None => {
                output.extend_from_slice(input);
                Ok(())
            }
            Codec::Gzip => self.gzip.compress(level, input, output),
            Codec::Snappy => snappy::compress(&mut self.snappy, input, output),
            Codec::Lz4 => self.lz4.compress(input, output),
            Codec::Zstd => self.zstd.compress(level, input, output),
        }
    }
}

#[cfg(test)]
mod tests;
