//! JSON as the serde of any type that implements the traits of the `serde` crate.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Serde;
use super::finite::FiniteCheck;
use crate::error::BoxError;
use crate::record::Data;

/// Marks a type whose [`Serde`] is compact JSON, with the fields in the order of declaration.
///
/// Keys are compared by their bytes. A JSON key that Java serializes with another field order or
/// number format is a different key, so prefer a `String` or a number as the key.
///
/// JSON has no NaN or infinity: a value that contains one cannot be serialized.
///
/// ```
/// #[derive(Clone, serde::Serialize, serde::Deserialize)]
/// struct Order {
///     item: String,
///     cents: i64,
/// }
///
/// impl klamm_streams::Json for Order {}
/// ```
pub trait Json: Data + Serialize + DeserializeOwned {}

impl Json for serde_json::Value {}

#[diagnostic::do_not_recommend]
impl<T: Json> Serde for T {
    fn serialize(&self, out: &mut Vec<u8>) -> Result<(), BoxError> {
        Serialize::serialize(self, FiniteCheck)?;
        Ok(serde_json::to_writer(out, self)?)
    }

    fn deserialize(bytes: &[u8]) -> Result<Self, BoxError> {
        Ok(serde_json::from_slice(bytes)?)
    }
}
