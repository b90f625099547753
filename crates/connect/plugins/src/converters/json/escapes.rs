//! Escapes in JSON strings.

/// The number of bytes before the first quote, backslash or special byte.
pub(super) fn plain_prefix_size(bytes: &[u8], is_special: impl Fn(u8) -> bool) -> usize {
    let is_plain = |byte: u8| (byte != b'"') & (byte != b'\\') & !is_special(byte);
    // Without a branch for each byte, the compiler tests a whole block at once.
    let blocks = bytes.as_chunks::<16>().0.iter();
    let size = 16
        * blocks
            .take_while(|block| block.iter().fold(true, |all, byte| all & is_plain(*byte)))
            .count();
    size + bytes[size..].iter().take_while(|byte| is_plain(**byte)).count()
}

/// Resolves escapes, which the scanner has validated. The flag is false if a surrogate is
/// unpaired, which the scanner rejects.
pub(super) fn unescape(mut rest: &str) -> (String, bool) {
    let mut is_exact = true;
    let mut text = String::with_capacity(rest.len());
    while let Some(start) = rest.find('\\') {
        text += &rest[..start];
        rest = &rest[start..];
        let units = std::iter::from_fn(|| {
            let (unit, size) = match rest.strip_prefix('\\')?.as_bytes()[0] {
                b'u' => (u16::from_str_radix(&rest[2..6], 16).expect("the digits were scanned"), 6),
                b'b' => (0x08, 2),
                b't' => (0x09, 2),
                b'n' => (0x0a, 2),
                b'f' => (0x0c, 2),
                b'r' => (0x0d, 2),
                byte => (byte.into(), 2),
            };
            rest = &rest[size..];
            Some(unit)
        });
        for character in char::decode_utf16(units) {
            is_exact &= character.is_ok();
            text.push(character.unwrap_or('?'));
        }
    }
    (text + rest, is_exact)
}
