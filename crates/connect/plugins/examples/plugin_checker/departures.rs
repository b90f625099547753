//! The results in which Klamm departs from Kafka on purpose, because Kafka changes a value.
//!
//! These rules only recognize the cases. The library's tests check Klamm's results for them.

use serde_json::Value as Json;

use crate::notation::{items, read_bytes, text};

/// The setting that gives a plugin Kafka's default treatment of null.
pub(crate) const KAFKAS_NULLS: (&str, &str) = ("replace.null.with.default", "true");

/// Whether a known departure explains that the results of one input differ.
pub(crate) fn explains(case: &Json, input: &Json, java: &Json, rust: &Json) -> bool {
    let has = |json: &Json, part: &str| json.to_string().contains(part);
    let has_default = has(input, "default");
    items(&case["plugins"]).any(|plugin| {
        let class = text(&plugin[0]).split(['.', '$']).nth(1).unwrap_or_default();
        match (class, input.as_str()) {
            ("SimpleHeaderConverter", Some(header)) => {
                rust[1].as_str() == Some(&String::from_utf8_lossy(&read_bytes(header)))
            }
            ("SimpleHeaderConverter", None) => has_default,
            ("StringConverter", Some(_)) => rust.is_object() && has(java, "\u{fffd}"),
            // A value or a default does not fit its schema, or a number needs a decimal.
            ("JsonConverter", Some(json)) => {
                let is_invalid =
                    rust["error"].as_str().is_some_and(|it| it.ends_with("DataException"));
                let had_default =
                    json.replace('\0', "").contains("\"default\"") || has(plugin, "\\\"default");
                let lacks_default =
                    java.is_object() || count(rust, "default") < count(java, "default");
                is_invalid
                    || json.replace('\0', "").contains("-0.0")
                    || count(rust, "BigDecimal") > count(java, "BigDecimal")
                    || had_default && lacks_default
            }
            ("JsonConverter" | "Cast", None) => java.is_object() && has(input, "BigDecimal"),
            ("Flatten", _) => has_default || java.is_object() && has(input, "BigDecimal"),
            ("MaskField", _) => java.is_object() && has(input, "Struct"),
            ("TimestampConverter", _) => {
                let (format, unit) = (&plugin[1]["format"], &plugin[1]["unix.precision"]);
                let can_carry_over = ["M", "L", "H", "k", "m"].iter().any(|it| has(format, it));
                let is_rejected = rust.is_object() && !java.is_object();
                can_carry_over && is_rejected
                    || [".S", ",S", ":S", "SSSS"].iter().any(|it| has(format, it))
                    || has(unit, "micro")
                    || has(unit, "nano")
            }
            _ => false,
        }
    })
}

fn count(json: &Json, part: &str) -> usize {
    json.to_string().matches(part).count()
}
