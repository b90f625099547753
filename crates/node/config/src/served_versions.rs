//! The API versions that a node serves, and those that it advertises.

use protocol::ApiKey;
use std::ops::RangeInclusive;

/// The value of `klamm.protocol.legacy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServedVersions {
    /// The versions of Apache Kafka 4.4.0.
    Current,
    /// Those that Kafka 4.0 has dropped (KIP-896) as well, for clients older than 2.1.
    WithLegacy,
}

impl ServedVersions {
    /// The versions in which requests of an API are handled.
    pub const fn of(self, key: ApiKey) -> RangeInclusive<i16> {
        match self {
            Self::Current => key.stable_versions(),
            Self::WithLegacy => key.stable_and_legacy_versions(),
        }
    }

    /// The versions that ApiVersions lists.
    pub const fn advertised(self, key: ApiKey) -> RangeInclusive<i16> {
        match self {
            Self::Current => key.advertised_versions(),
            Self::WithLegacy => key.stable_and_legacy_versions(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_versions_are_served_and_advertised_on_demand_only() {
        let (current, legacy) = (ServedVersions::Current, ServedVersions::WithLegacy);
        for key in [ApiKey::Produce, ApiKey::Fetch] {
            assert!(*current.of(key).start() > 0, "{key:?}");
            assert_eq!(*legacy.of(key).start(), 0, "{key:?}");
            assert_eq!(legacy.advertised(key), legacy.of(key), "{key:?}");
        }
        assert_eq!(current.advertised(ApiKey::Fetch), current.of(ApiKey::Fetch));
        // librdkafka compresses only for brokers that advertise the oldest Produce.
        assert_eq!(*current.advertised(ApiKey::Produce).start(), 0);
        assert_eq!(current.of(ApiKey::Metadata), legacy.of(ApiKey::Metadata));
    }
}
