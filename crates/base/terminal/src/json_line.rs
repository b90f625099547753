//! JSON on one line, with the fields in the order in which they are added: programs and people read
//! the lines of Kafka's tools.

use protocol::json::Json;
use serde_json::Value;

/// An object being built.
#[derive(Debug)]
pub struct Object(String);

impl Default for Object {
    fn default() -> Self {
        Self::new()
    }
}

impl Object {
    pub fn new() -> Self {
        Self("{".to_owned())
    }

    /// Adds a text, a number, a bool or null.
    pub fn with(self, name: &str, value: impl Into<Value>) -> Self {
        let value = value.into().to_string();
        self.with_json(name, &value)
    }

    /// Adds bytes as text. Bytes that are not UTF-8 are added in base64, under the name with
    /// `Base64` appended.
    pub fn with_bytes(self, name: &str, bytes: Option<&[u8]>) -> Self {
        let Some(bytes) = bytes else {
            return self.with(name, Value::Null);
        };
        match std::str::from_utf8(bytes) {
            Ok(text) => self.with(name, text),
            Err(_) => {
                let encoded = Json::Bytes(bytes.to_vec()).to_string();
                self.with_json(&format!("{name}Base64"), &encoded)
            }
        }
    }

    /// Adds a value that is JSON already.
    pub fn with_json(mut self, name: &str, json: &str) -> Self {
        if self.0.len() > 1 {
            self.0.push(',');
        }
        self.0.push_str(&format!("{}:{json}", Value::from(name)));
        self
    }

    pub fn finish(mut self) -> String {
        self.0.push('}');
        self.0
    }
}

/// An array of elements that are JSON already.
pub fn array(elements: impl Iterator<Item = String>) -> String {
    format!("[{}]", elements.collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_keep_their_order() {
        let inner = Object::new().with("b", 1).with("a", "x\"y").finish();
        let outer = Object::new().with_json("z", &array([inner].into_iter()));
        let text = outer.with("n", Value::Null).finish();
        assert_eq!(text, r#"{"z":[{"b":1,"a":"x\"y"}],"n":null}"#);
        assert_eq!(Object::new().finish(), "{}");
    }

    #[test]
    fn bytes_that_are_no_text_have_another_name() {
        let object = Object::new().with_bytes("a", Some("ä".as_bytes()));
        let object = object.with_bytes("b", Some(b"\xff\0")).with_bytes("c", None);
        assert_eq!(object.finish(), r#"{"a":"ä","bBase64":"/wA=","c":null}"#);
    }
}
