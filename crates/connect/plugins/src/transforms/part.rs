//! The `$Key` and `$Value` classes of a transform.

use connect_api::config::{ConfigDef, ParsedConfig};
use connect_api::data::SchemaAndValue;
use connect_api::{Origin, Parts, Record, Result, Transformation};

use super::keys::Configurable;

/// A transform of either the key or the value.
pub(super) trait PartTransform: Send {
    /// The further parts that the transform inspects.
    const OTHER_PARTS: Parts = Parts::NONE;

    fn apply(&mut self, data: SchemaAndValue, rest: Rest<'_>) -> Result<SchemaAndValue>;
}

/// The record from which the part was taken.
pub(super) struct Rest<'a> {
    pub(super) record: &'a mut Record,
    pub(super) origin: Option<&'a Origin>,
}

pub(super) type OnKey<T> = OnPart<T, true>;
pub(super) type OnValue<T> = OnPart<T, false>;

pub(super) struct OnPart<T, const IS_KEY: bool>(T);

impl<T, const IS_KEY: bool> OnPart<T, IS_KEY> {
    const fn part(record: &mut Record) -> &mut SchemaAndValue {
        if IS_KEY { &mut record.key } else { &mut record.value }
    }
}

impl<T: Configurable, const IS_KEY: bool> Configurable for OnPart<T, IS_KEY> {
    fn config_def() -> ConfigDef {
        T::config_def()
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        T::new(config).map(Self)
    }
}

impl<T: PartTransform, const IS_KEY: bool> Transformation for OnPart<T, IS_KEY> {
    fn apply(&mut self, mut record: Record, origin: Option<&Origin>) -> Result<Option<Record>> {
        let data = std::mem::take(Self::part(&mut record));
        *Self::part(&mut record) = self.0.apply(data, Rest { record: &mut record, origin })?;
        Ok(Some(record))
    }

    fn inspects(&self) -> Parts {
        T::OTHER_PARTS | if IS_KEY { Parts::KEY } else { Parts::VALUE }
    }

    fn routes(&self) -> bool {
        false
    }
}
