//! A `HashMap<byte[], byte[]>` in Java's object serialization, the format of the offsets file.
//!
//! ```text
//! MAP_CLASS, load factor, threshold, BLOCK, bucket count, size, (key, value)*, END
//! array: ARRAY_CLASS the first time and ARRAY_REFERENCE later, length, bytes; or NULL
//! ```

use std::collections::BTreeMap;

use connect_api::Bytes;

const MAP_CLASS: &[u8] = b"\xac\xed\0\x05sr\0\x11java.util.HashMap\x05\x07\xda\xc1\xc3\x16\x60\xd1\
                           \x03\0\x02F\0\x0aloadFactorI\0\x09thresholdxp";
const BLOCK: &[u8] = b"\x77\x08";
const ARRAY_CLASS: &[u8] = b"ur\0\x02[B\xac\xf3\x17\xf8\x06\x08\x54\xe0\x02\0\0xp";
const ARRAY_REFERENCE: &[u8] = b"uq\0\x7e\0\x02";
const NULL: &[u8] = b"\x70";
const END: &[u8] = b"\x78";

pub(super) fn encode(entries: &BTreeMap<Bytes, Bytes>) -> Vec<u8> {
    let int = |number: usize| (number as u32).to_be_bytes();
    let bucket_count = (entries.len() * 4).div_ceil(3).next_power_of_two().max(16);
    let mut bytes = [MAP_CLASS, &0.75_f32.to_be_bytes(), &int(bucket_count / 4 * 3)].concat();
    bytes.extend([BLOCK, &int(bucket_count), &int(entries.len())].concat());
    for (index, array) in entries.iter().flat_map(<[_; 2]>::from).enumerate() {
        bytes.extend(if index == 0 { ARRAY_CLASS } else { ARRAY_REFERENCE });
        bytes.extend(int(array.len()));
        bytes.extend_from_slice(array);
    }
    bytes.extend(END);
    bytes
}

/// The entries whose values are not null, or `None` for anything but a complete map.
pub(super) fn decode(bytes: &[u8]) -> Option<BTreeMap<Bytes, Bytes>> {
    let mut rest = bytes.strip_prefix(MAP_CLASS)?.get(8..)?.strip_prefix(BLOCK)?.get(4..)?;
    let mut entries = BTreeMap::new();
    for _ in 0..read_int(&mut rest)? {
        let key = read_array(&mut rest)?;
        match rest.strip_prefix(NULL) {
            Some(after) => rest = after,
            None => drop(entries.insert(key, read_array(&mut rest)?)),
        }
    }
    (rest == END).then_some(entries)
}

fn read_array(rest: &mut &[u8]) -> Option<Bytes> {
    *rest = rest.strip_prefix(ARRAY_CLASS).or_else(|| rest.strip_prefix(ARRAY_REFERENCE))?;
    let length = read_int(rest)?;
    rest.split_off(..length).map(Bytes::copy_from_slice)
}

fn read_int(rest: &mut &[u8]) -> Option<usize> {
    Some(u32::from_be_bytes(rest.split_off(..4)?.try_into().ok()?) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_map_is_read_back_and_every_truncation_is_rejected() {
        let entries = BTreeMap::from([("a".into(), "1".into()), ("b".into(), "".into())]);
        let bytes = encode(&entries);
        assert_eq!(decode(&bytes), Some(entries));
        assert!((0..bytes.len()).all(|length| decode(&bytes[..length]).is_none()));
    }
}
