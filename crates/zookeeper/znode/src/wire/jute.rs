//! Jute's binary encoding: big-endian numbers, and a 4-byte length before strings, buffers and
//! lists, which is -1 for null.
//!
//! Invariant: decoding allocates in proportion to the input, never to a length field.

use std::sync::Arc;

use security::Secret;
use thiserror::Error;

/// Bytes that may be null. Null strings and lists are decoded as empty instead.
pub type Buffer = Option<Vec<u8>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum DecodeError {
    #[error("the input ends within a field")]
    Truncated,
    #[error("a field has the length {0}")]
    NegativeLength(i32),
    #[error("opcode {0} is not supported here")]
    OpCode(i32),
    #[error("a multi contains another multi")]
    NestedMulti,
    #[error("format version {0} is unknown; it was written by a newer version of Klamm")]
    Version(i32),
    #[error("the part at position {0} does not continue a record")]
    Part(i64),
}

/// A value with an encoding in Jute.
pub trait Jute: Sized {
    /// Appends the value.
    fn encode(&self, out: &mut Vec<u8>);

    /// Reads a value and advances `input` past it.
    ///
    /// # Errors
    /// When the input is malformed.
    fn decode(input: &mut &[u8]) -> Result<Self, DecodeError>;

    fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(256);
        self.encode(&mut out);
        out
    }
}

/// Generates a struct and its encoding from each definition.
macro_rules! records {
    ($($(#[$meta:meta])* $name:ident {
        $($(#[$doc:meta])* $field:ident: $type:ty),* $(,)?
    })*) => {$(
        $(#[$meta])*
        #[derive(Debug, Clone, Default, PartialEq, Eq)]
        pub struct $name {
            $($(#[$doc])* pub $field: $type,)*
        }

        impl Jute for $name {
            fn encode(&self, out: &mut Vec<u8>) {
                $(self.$field.encode(out);)*
            }

            fn decode(input: &mut &[u8]) -> Result<Self, DecodeError> {
                Ok(Self { $($field: Jute::decode(input)?,)* })
            }
        }
    )*};
}

/// Generates an enum of records whose opcode is in a preceding header.
macro_rules! by_opcode {
    ($(#[$meta:meta])* $name:ident {
        $($(#[$doc:meta])* $opcode:ident => $variant:ident($type:ty),)*
    }) => {
        $(#[$meta])*
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum $name {
            $($(#[$doc])* $variant($type),)*
        }

        impl $name {
            /// Reads the record that follows a header with this opcode.
            ///
            /// # Errors
            /// When the opcode is unknown or the input is malformed.
            pub fn decode(opcode: OpCode, input: &mut &[u8]) -> Result<Self, DecodeError> {
                match opcode {
                    $(OpCode::$opcode => Jute::decode(input).map(Self::$variant),)*
                    _ => Err(DecodeError::OpCode(opcode.0)),
                }
            }

            /// Appends the record without its opcode.
            pub fn encode(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$variant(record) => record.encode(out),)*
                }
            }

            pub const fn opcode(&self) -> OpCode {
                match self {
                    $(Self::$variant(_) => OpCode::$opcode,)*
                }
            }
        }
    };
}

pub(super) use {by_opcode, records};

/// Appends the output of `write` after its length. This is a packet, and also a buffer.
pub fn frame(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.extend([0; 4]);
    write(out);
    let size = (out.len() - start - 4) as i32;
    out[start..start + 4].copy_from_slice(&size.to_be_bytes());
}

pub(crate) fn encode_buffer(bytes: Option<&[u8]>, out: &mut Vec<u8>) {
    bytes.map_or(-1, |bytes| bytes.len() as i32).encode(out);
    out.extend_from_slice(bytes.unwrap_or_default());
}

fn decode_buffer<'a>(input: &mut &'a [u8]) -> Result<Option<&'a [u8]>, DecodeError> {
    let size = decode_length(input)?;
    size.map(|size| input.split_off(..size).ok_or(DecodeError::Truncated)).transpose()
}

fn decode_length(input: &mut &[u8]) -> Result<Option<usize>, DecodeError> {
    match i32::decode(input)? {
        -1 => Ok(None),
        length @ ..-1 => Err(DecodeError::NegativeLength(length)),
        length => Ok(Some(length as usize)),
    }
}

fn take<const N: usize>(input: &mut &[u8]) -> Result<[u8; N], DecodeError> {
    let (bytes, rest) = input.split_first_chunk().ok_or(DecodeError::Truncated)?;
    *input = rest;
    Ok(*bytes)
}

/// Implements [`Jute`] for each type from an encoding and a decoding expression.
macro_rules! primitives {
    ($value:ident, $out:ident, $input:ident; $($type:ty => $encode:expr, $decode:expr;)*) => {$(
        impl Jute for $type {
            #[inline]
            fn encode(&self, $out: &mut Vec<u8>) {
                let $value = self;
                $encode;
            }

            #[inline]
            fn decode($input: &mut &[u8]) -> Result<Self, DecodeError> {
                Ok($decode)
            }
        }
    )*};
}

primitives! {
    value, out, input;
    bool => out.push(u8::from(*value)), take(input)? != [0];
    i32 => out.extend(value.to_be_bytes()), Self::from_be_bytes(take(input)?);
    i64 => out.extend(value.to_be_bytes()), Self::from_be_bytes(take(input)?);
    Buffer => encode_buffer(value.as_deref(), out), decode_buffer(input)?.map(<[u8]>::to_vec);
    Vec<u8> => encode_buffer(Some(value), out), Buffer::decode(input)?.unwrap_or_default();
    Secret<Vec<u8>> => value.reveal().encode(out), Self::new(Vec::<u8>::decode(input)?);
    String => encode_buffer(Some(value.as_bytes()), out),
        Self::from_utf8_lossy(decode_buffer(input)?.unwrap_or_default()).into_owned();
    // A last field that old clients omit.
    Option<bool> => out.extend(value.map(u8::from)), bool::decode(input).ok();
    // Last fields that old servers omit.
    Option<String> => value.iter().for_each(|it| it.encode(out)), Jute::decode(input).ok();
    Option<Vec<i32>> => value.iter().for_each(|it| it.encode(out)), Jute::decode(input).ok();
}

impl Jute for () {
    fn encode(&self, _: &mut Vec<u8>) {}

    fn decode(_: &mut &[u8]) -> Result<Self, DecodeError> {
        Ok(())
    }
}

impl<T: Jute> Jute for Vec<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        (self.len() as i32).encode(out);
        self.iter().for_each(|item| item.encode(out));
    }

    fn decode(input: &mut &[u8]) -> Result<Self, DecodeError> {
        (0..decode_length(input)?.unwrap_or(0)).map(|_| T::decode(input)).collect()
    }
}

impl<T: Jute> Jute for Arc<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        T::encode(self, out);
    }

    fn decode(input: &mut &[u8]) -> Result<Self, DecodeError> {
        T::decode(input).map(Self::new)
    }
}
