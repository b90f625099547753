//! Exact comparison of decimal numbers as text. A float would round 9007199254740993, and a big
//! number takes more than linear time to parse.

use std::cmp::Ordering;

/// A number as `0.digits * 10^magnitude`.
pub(super) struct Decimal<'a> {
    /// -1, 0 or 1.
    sign: i8,
    magnitude: i64,
    /// From the first to the last digit other than 0; may contain the decimal point.
    digits: &'a str,
}

impl<'a> Decimal<'a> {
    /// Reads a JSON number, which may have leading zeros.
    pub(super) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let text = str::from_utf8(bytes).ok()?;
        let (sign, text) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
        let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
        if !is_digits(whole) || !is_digits(fraction) {
            return None;
        }
        let zero_count = digits(mantissa).take_while(|digit| *digit == b'0').count();
        let shift = whole.len() as i64 - zero_count as i64;
        let magnitude = exponent.parse::<i64>().ok()?.checked_add(shift)?;
        let digits = mantissa.trim_matches(['0', '.']);
        Some(Self { sign: if digits.is_empty() { 0 } else { sign }, magnitude, digits })
    }

    pub(super) fn compare(&self, other: &Decimal<'_>) -> Ordering {
        let by_digits = || digits(self.digits).cmp(digits(other.digits));
        let absolute = self.magnitude.cmp(&other.magnitude).then_with(by_digits);
        match (self.sign, other.sign) {
            (1, 1) => absolute,
            (-1, -1) => absolute.reverse(),
            (sign, other_sign) => sign.cmp(&other_sign),
        }
    }
}

fn digits(text: &str) -> impl Iterator<Item = u8> {
    text.bytes().filter(u8::is_ascii_digit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_ordered_exactly() {
        let ascending = "-1e400 -10=-1e1 -9.5 -0.01 0=-0=0.00=0e9 1e-400 0.05=5E-2 0.5 1=1.0=001 \
                         1.05 10=0.1e+2 10.01 9007199254740992 9007199254740993 1e400";
        let ranked = ascending.split(' ').enumerate();
        let ranked = ranked.flat_map(|(rank, equal)| equal.split('=').map(move |it| (rank, it)));
        for (rank, one) in ranked.clone() {
            for (other_rank, other) in ranked.clone() {
                let [left, right] = [one, other].map(|it| Decimal::parse(it.as_bytes()).unwrap());
                assert_eq!(left.compare(&right), rank.cmp(&other_rank), "{one} and {other}");
            }
        }
        for text in ["", "-", "1.", ".1", "1e", "1.2.3", "2026-01-01", "1e9223372036854775807"] {
            assert!(Decimal::parse(text.as_bytes()).is_none(), "{text}");
        }
    }
}
