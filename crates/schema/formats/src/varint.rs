//! Integers in zigzag encoding, with seven bits in each byte.

pub(crate) fn put(number: i64, out: &mut Vec<u8>) {
    let mut rest = ((number << 1) ^ (number >> 63)).cast_unsigned();
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

/// None if the bytes end too early, or hold more than 64 bits.
pub(crate) fn take(bytes: &mut &[u8]) -> Option<i64> {
    let mut bits = 0_u64;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        bits |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            let number = (bits >> 1).cast_signed() ^ -(bits & 1).cast_signed();
            return (shift < 63 || byte < 2).then_some(number);
        }
    }
    None
}
