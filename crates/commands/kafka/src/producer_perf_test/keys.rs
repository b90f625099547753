//! The keys of the records.

use protocol::random::SplitMix64;

/// `--key-distribution`, with the number of keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Keys {
    None,
    /// Cycles through the numbers below this count.
    Range(u32),
    /// Chooses random numbers below this count.
    Random(u32),
}

impl Keys {
    pub(super) fn key(self, index: u64, random: &mut SplitMix64) -> Option<Vec<u8>> {
        let number = match self {
            Self::None => return None,
            Self::Range(count) => index % u64::from(count),
            Self::Random(count) => random.number() % u64::from(count),
        };
        Some(number.to_string().into_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_come_in_turn_or_at_random() {
        let keys = |keys: Keys, seed| -> Vec<Option<String>> {
            let mut random = SplitMix64::new(seed);
            let keys = (0..100).map(|index| keys.key(index, &mut random));
            keys.map(|key| key.map(|key| String::from_utf8(key).unwrap())).collect()
        };
        assert!(keys(Keys::None, 0).iter().all(Option::is_none));
        let in_turn: Vec<_> = (0..100).map(|index| Some((index % 3).to_string())).collect();
        assert_eq!(keys(Keys::Range(3), 0), in_turn);
        let random = |seed| keys(Keys::Random(3), seed);
        assert!(in_turn[..3].iter().all(|key| random(0).contains(key)));
        assert!(random(0).iter().all(|key| in_turn[..3].contains(key)));
        assert_eq!(random(0), random(0));
        assert_ne!(random(0), random(1));
    }
}
