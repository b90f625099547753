//! Maps with the entry order of Java's maps, which shows in serialized records.
//!
//! Java's hash codes of byte arrays and structs change from run to run; here they do not.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};

use bigdecimal::num_bigint::Sign;
use java::hash;

use super::Value;

/// Up to this size, comparing all pairs of keys is faster than hashing them.
const SMALL_MAP_SIZE: usize = 24;

/// A key with the equality of Java's `equals`.
struct Key<'a>(&'a Value);

impl Value {
    /// A map in the order of a `HashMap` into which the entries were put one after another.
    pub fn hash_map(mut entries: Vec<(Self, Self)>) -> Self {
        merge_repeated_keys(&mut entries);
        hash::sort(&mut entries, |entry| entry.0.hash_code());
        Self::Map(entries)
    }

    /// As [`Self::hash_map`], for `new HashMap<>(capacity)`.
    pub fn hash_map_with_capacity(mut entries: Vec<(Self, Self)>, capacity: usize) -> Self {
        merge_repeated_keys(&mut entries);
        hash::sort_with_capacity(&mut entries, capacity, |entry| entry.0.hash_code());
        Self::Map(entries)
    }

    /// A map in insertion order. A repeated key keeps its first position and its last value.
    pub fn linked_map(mut entries: Vec<(Self, Self)>) -> Self {
        merge_repeated_keys(&mut entries);
        Self::Map(entries)
    }

    /// As Java's `hashCode`.
    pub fn hash_code(&self) -> i32 {
        match self {
            Self::Null => 0,
            Self::Int8(number) => (*number).into(),
            Self::Int16(number) => (*number).into(),
            Self::Int32(number) => *number,
            Self::Int64(number) | Self::Date(number) | Self::PreciseDate(number, _) => {
                hash::long(*number)
            }
            Self::Float32(number) => number.to_bits().cast_signed(),
            Self::Float64(number) => hash::long(number.to_bits().cast_signed()),
            Self::Boolean(value) => hash::boolean(*value),
            Self::String(text) => hash::string(text),
            Self::Bytes(bytes) => hash::list(bytes.iter().map(|byte| byte.cast_signed().into())),
            Self::Decimal(decimal) => {
                let (unscaled, scale) = decimal.as_bigint_and_scale();
                let words = unscaled.iter_u32_digits().rev().map(u32::cast_signed);
                let sign = if unscaled.sign() == Sign::Minus { -1 } else { 1 };
                hash::polynomial(hash::polynomial(0, words).wrapping_mul(sign), [scale as i32])
            }
            Self::Array(items) => hash::list(items.iter().map(Self::hash_code)),
            Self::Map(entries) => {
                hash::set(entries.iter().map(|(key, value)| key.hash_code() ^ value.hash_code()))
            }
            Self::Struct(fields) => hash::list(fields.values().iter().map(Self::hash_code)),
        }
    }
}

fn merge_repeated_keys(entries: &mut Vec<(Value, Value)>) {
    let mut positions = HashMap::new();
    let mut repeats = Vec::new();
    for (index, (key, _)) in entries.iter().enumerate() {
        let first = if entries.len() <= SMALL_MAP_SIZE {
            entries[..index].iter().position(|entry| Key(&entry.0) == Key(key)).unwrap_or(index)
        } else {
            *positions.entry(Key(key)).or_insert(index)
        };
        if first != index {
            repeats.push((first, index));
        }
    }
    if repeats.is_empty() {
        return;
    }
    let mut is_kept = vec![true; entries.len()];
    for (first, index) in repeats {
        entries.swap(first, index);
        is_kept[index] = false;
    }
    let mut is_kept = is_kept.into_iter();
    entries.retain(|_| is_kept.next() == Some(true));
}

impl PartialEq for Key<'_> {
    fn eq(&self, other: &Self) -> bool {
        match (self.0, other.0) {
            (Value::String(left), Value::String(right)) => left == right,
            // The hash codes tell 0.0 from -0.0, and the decimal 1.0 from 1.00.
            (left, right) => left.hash_code() == right.hash_code() && left == right,
        }
    }
}

impl Eq for Key<'_> {}

impl Hash for Key<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self.0 {
            Value::String(text) => text.hash(state),
            Value::Int64(number) => number.hash(state),
            other => other.hash_code().hash(state),
        }
    }
}
