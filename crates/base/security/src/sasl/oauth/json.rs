//! Access to the JSON objects of tokens, key sets and the responses of token endpoints.

use serde_json::Value;

/// The members of an object. A member that is null counts as absent.
pub(super) trait Members {
    fn member(&self, name: &str) -> Option<&Value>;

    fn text(&self, name: &str) -> Option<&str> {
        self.member(name)?.as_str()
    }

    /// Drops the fraction, and saturates.
    fn integer(&self, name: &str) -> Option<i64> {
        Some(self.member(name)?.as_f64()? as i64)
    }
}

impl Members for Value {
    fn member(&self, name: &str) -> Option<&Value> {
        self.get(name).filter(|value| !value.is_null())
    }
}

/// As in Kafka, an object that repeats a name is malformed, so that no other reader sees other
/// claims in a token. `serde_json` keeps the last value, which leaves fewer members than the text.
pub(super) fn parse_object(bytes: &[u8]) -> Option<Value> {
    let value = serde_json::from_slice(bytes).ok().filter(Value::is_object)?;
    (member_count(value.to_string().as_bytes()) == member_count(bytes)).then_some(value)
}

/// The number of colons outside strings in valid JSON.
fn member_count(text: &[u8]) -> usize {
    let (mut bytes, mut is_in_string, mut count) = (text.iter(), false, 0);
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'"' => is_in_string = !is_in_string,
            b':' if !is_in_string => count += 1,
            _ => {}
        }
    }
    count
}

/// The elements of an array, or else the value itself.
pub(super) fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}
