//! Facts about each API besides its messages: versions, headers, and the listeners that serve it.
//!
//! The facts are generated from `messages/`; this file interprets them. The set that a node offers
//! is its own decision (unstable versions, features, telemetry).

use crate::wire::Message;
use std::ops::RangeInclusive;

pub use crate::generated::api_key::ApiKey;

/// A request, with its key and the type of its response.
pub trait Request<'a>: Message<'a> {
    /// The key of its API.
    const KEY: ApiKey;
    /// The response, in the same version.
    type Response<'r>: Message<'r>;
}

/// One row of the generated table.
pub(crate) struct Facts {
    pub(crate) name: &'static str,
    /// First and last.
    pub(crate) versions: (i16, i16),
    /// First and last.
    pub(crate) stable: (i16, i16),
    /// First and last.
    pub(crate) advertised: (i16, i16),
    pub(crate) first_flexible: Option<i16>,
    pub(crate) broker: bool,
    pub(crate) controller: bool,
    pub(crate) forwardable: bool,
}

impl ApiKey {
    /// The API with this number, if there is one.
    pub fn from_id(id: i16) -> Option<Self> {
        let position = Self::ALL.binary_search_by_key(&id, |key| key.id());
        position.ok().map(|position| Self::ALL[position])
    }

    /// The number in request headers.
    pub const fn id(self) -> i16 {
        self as i16
    }

    /// Kafka's name.
    pub const fn name(self) -> &'static str {
        self.facts().name
    }

    /// All versions in which its messages can be read and written.
    pub const fn versions(self) -> RangeInclusive<i16> {
        let (first, last) = self.facts().versions;
        first..=last
    }

    /// The versions that a node serves by default.
    pub const fn stable_versions(self) -> RangeInclusive<i16> {
        let (first, last) = self.facts().stable;
        first..=last
    }

    /// The stable versions, and before them those that Kafka 3.9 served and 4.0 does not (KIP-896).
    pub const fn stable_and_legacy_versions(self) -> RangeInclusive<i16> {
        let facts = self.facts();
        facts.versions.0..=facts.stable.1
    }

    /// The versions in ApiVersions responses. Produce claims versions 0 to 2 without serving them,
    /// because older librdkafka takes their absence for a broker without compression (KIP-896).
    pub const fn advertised_versions(self) -> RangeInclusive<i16> {
        let (first, last) = self.facts().advertised;
        first..=last
    }

    /// The first version with tagged fields and compact lengths, if any has them.
    pub const fn first_flexible(self) -> Option<i16> {
        self.facts().first_flexible
    }

    /// The version of the header in front of a request of `version`.
    pub fn request_header_version(self, version: i16) -> i16 {
        if self.is_flexible(version) { 2 } else { 1 }
    }

    /// The version of the header in front of a response of `version`.
    pub fn response_header_version(self, version: i16) -> i16 {
        // A client that sends a version the node does not know must still be able to read the
        // answer, which is in version 0 then (KIP-511).
        if self == Self::ApiVersions {
            return 0;
        }
        i16::from(self.is_flexible(version))
    }

    fn is_flexible(self, version: i16) -> bool {
        self.first_flexible().is_some_and(|first| version >= first)
    }

    /// Whether brokers serve it.
    pub const fn is_served_by_broker(self) -> bool {
        self.facts().broker
    }

    /// Whether controllers serve it.
    pub const fn is_served_by_controller(self) -> bool {
        self.facts().controller
    }

    /// Whether brokers forward it to the active controller, inside an Envelope (KIP-590).
    pub const fn is_forwardable(self) -> bool {
        self.facts().forwardable
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_found_by_their_numbers() {
        for key in ApiKey::ALL {
            assert_eq!(ApiKey::from_id(key.id()), Some(key));
        }
        // LeaderAndIsr and others were removed with ZooKeeper.
        for id in [-1, 4, 5, 6, 7, 1000] {
            assert_eq!(ApiKey::from_id(id), None);
        }
    }

    #[test]
    fn produce_advertises_more_than_it_serves_and_unstable_versions_are_held_back() {
        assert_eq!(ApiKey::Produce.advertised_versions(), 0..=13);
        assert_eq!(ApiKey::Produce.stable_versions(), 3..=13);
        assert_eq!(ApiKey::Produce.stable_and_legacy_versions(), 0..=13);
        assert_eq!(ApiKey::InitProducerId.versions(), 0..=6);
        assert_eq!(ApiKey::InitProducerId.advertised_versions(), 0..=5);
        assert_eq!(ApiKey::InitProducerId.stable_and_legacy_versions(), 0..=5);
    }

    #[test]
    fn headers_become_flexible_with_their_message_except_of_api_versions_responses() {
        assert_eq!(ApiKey::Fetch.request_header_version(11), 1);
        assert_eq!(ApiKey::Fetch.request_header_version(12), 2);
        assert_eq!(ApiKey::Fetch.response_header_version(12), 1);
        assert_eq!(ApiKey::SaslHandshake.response_header_version(1), 0);
        assert_eq!(ApiKey::ApiVersions.request_header_version(3), 2);
        assert_eq!(ApiKey::ApiVersions.response_header_version(3), 0);
    }
}
