//! A column's type in PostgreSQL, with the length and scale that JDBC reports for it.

/// The length header that the modifiers of strings and numerics include.
const MODIFIER_OFFSET: i32 = 4;
const NUMERIC_DIGITS_MAX: i32 = 131_089;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct SourceType {
    /// The declared name, such as `int4`, `_text` or the name of a domain.
    pub(crate) name: String,
    /// The name after domains are resolved. A type without a mapping may have its schema too.
    pub(crate) base_name: String,
    /// `atttypmod`, or -1. For `money`, the number of fraction digits of the server's currency.
    pub(crate) modifier: i32,
    /// The values of an enum.
    pub(crate) labels: Option<Vec<String>>,
    pub(crate) element: Option<Box<Self>>,
}

impl SourceType {
    pub(crate) fn new(name: &str, modifier: i32) -> Self {
        Self { name: name.to_owned(), base_name: name.to_owned(), modifier, ..Self::default() }
    }

    pub(crate) fn is_domain(&self) -> bool {
        self.name != self.base_name
    }

    pub(crate) fn length_and_scale(&self) -> (i32, i32) {
        if let Some(element) = &self.element {
            return element.length_and_scale();
        }
        let modifier = self.modifier;
        let digits = if modifier < 0 { 6 } else { modifier.min(6) };
        let temporal = |length| (length + if digits == 0 { 0 } else { digits.max(2) + 1 }, digits);
        match self.base_name.as_str() {
            "bool" | "char" => (1, 0),
            "int2" => (5, 0),
            "int4" | "oid" => (10, 0),
            "int8" => (19, 0),
            "float4" => (8, 8),
            "float8" => (17, 17),
            "numeric" if modifier < 0 => (NUMERIC_DIGITS_MAX, 0),
            "numeric" => {
                // The scale is a signed number of 11 bits.
                let packed = modifier - MODIFIER_OFFSET;
                (packed >> 16, ((packed & 0x7ff) ^ 0x400) - 0x400)
            }
            "bpchar" | "varchar" if modifier >= 0 => (modifier - MODIFIER_OFFSET, 0),
            "bit" | "varbit" if modifier >= 0 => (modifier, 0),
            "date" => (13, 0),
            "time" => temporal(8),
            "timetz" => temporal(14),
            "timestamp" => temporal(22),
            "timestamptz" => temporal(28),
            "interval" => (49, (modifier & 0xffff).min(6)),
            _ => (i32::MAX, 0),
        }
    }
}
