//! Decides which records a search, an export or a live view shows.

use record_text::RegistryError;
use record_text::decoder::Decoders;
use record_text::search::Conditions;

use super::chunk::Entry;

#[derive(Debug, Default)]
pub(crate) struct Filter {
    pub(super) conditions: Conditions,
    /// Excludes markers, and the records of aborted and open transactions.
    pub(super) is_committed_only: bool,
    pub(super) since_ms: Option<i64>,
    pub(super) until_ms: Option<i64>,
}

impl Filter {
    #[cfg(test)]
    pub(super) fn of_conditions(json: &str) -> Self {
        Self {
            conditions: Conditions::parse(json, Decoders::default()).unwrap(),
            ..Self::default()
        }
    }

    pub(super) const fn decoders(&self) -> &Decoders {
        &self.conditions.decoders
    }

    pub(super) const fn has_conditions(&self) -> bool {
        !self.conditions.is_empty()
    }

    /// Fails if a condition was tested without the schema of a record.
    pub(super) fn check_schemas(&self) -> Result<(), RegistryError> {
        self.conditions.check_schemas()
    }

    /// The key and value of a marker are not user data, so a marker fails every condition.
    pub(super) fn matches(&self, Entry { record, state, .. }: &Entry<'_>) -> bool {
        (!self.is_committed_only || state.is_committed())
            && self.since_ms.is_none_or(|since_ms| record.timestamp_ms >= since_ms)
            && self.until_ms.is_none_or(|until_ms| record.timestamp_ms < until_ms)
            && (!self.has_conditions() || !state.is_control() && self.conditions.hold_for(record))
    }
}
