//! `numeric` and `money` under each `decimal.handling.mode`.

use connect_api::data::bigdecimal::RoundingMode;
use connect_api::data::{BigDecimal, Schema, SchemaBuilder, Type, Value, logical};

use super::source_type::SourceType;
use crate::schemas::{fields, semantic, structure};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DecimalMode {
    Precise,
    Double,
    String,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Decimal {
    mode: DecimalMode,
    /// `None` if each value has its own scale.
    pub(super) scale: Option<i32>,
    /// For `money`, the number of fraction digits in the text. Its separators vary by locale.
    currency_digits: Option<i32>,
}

impl DecimalMode {
    pub(super) fn numeric(self, source: &SourceType) -> (Decimal, SchemaBuilder) {
        let (precision, scale) = source.length_and_scale();
        let scale = (source.modifier >= 0).then_some(scale);
        let precise = if let Some(scale) = scale {
            Schema::decimal(scale).parameter("connect.decimal.precision", precision.to_string())
        } else {
            let (scale, value) = (Schema::required(Type::Int32), Schema::required(Type::Bytes));
            semantic("data.VariableScaleDecimal", fields([("scale", scale), ("value", value)]))
                .doc("Variable scaled decimal")
        };
        (Decimal { mode: self, scale, currency_digits: None }, self.schema(precise))
    }

    pub(super) fn money(self, currency_digits: i32, scale: i32) -> (Decimal, SchemaBuilder) {
        let schema = self.schema(Schema::decimal(scale));
        (Decimal { mode: self, scale: Some(scale), currency_digits: Some(currency_digits) }, schema)
    }

    fn schema(self, precise: SchemaBuilder) -> SchemaBuilder {
        match self {
            Self::Precise => precise,
            Self::Double => Schema::builder(Type::Float64),
            Self::String => Schema::builder(Type::String),
        }
    }
}

impl Decimal {
    pub(super) fn parse(&self, text: &str, schema: &Schema) -> Option<Value> {
        Some(match (self.mode, text) {
            (DecimalMode::Double, _) if self.currency_digits.is_none() => {
                Value::Float64(text.parse().ok()?)
            }
            (DecimalMode::Double, _) => {
                Value::Float64(self.number(text)?.to_plain_string().parse().ok()?)
            }
            (DecimalMode::String, "NaN") => "NAN".into(),
            (DecimalMode::String, "Infinity") => "POSITIVE_INFINITY".into(),
            (DecimalMode::String, "-Infinity") => "NEGATIVE_INFINITY".into(),
            (DecimalMode::String, _) => self.number(text)?.to_plain_string().into(),
            (DecimalMode::Precise, _) if self.scale.is_some() => self.number(text)?.into(),
            (DecimalMode::Precise, _) => {
                let has_fraction = text.contains('.');
                let number =
                    self.number(if has_fraction { text.trim_end_matches('0') } else { text })?;
                let scale = i32::try_from(number.fractional_digit_count()).ok()?;
                let unscaled = Value::Bytes(logical::decimal_to_bytes(&number).into());
                structure(schema, vec![scale.into(), unscaled])
            }
        })
    }

    fn number(&self, text: &str) -> Option<BigDecimal> {
        let number = match self.currency_digits {
            Some(scale) => BigDecimal::new(unscaled(text)?.into(), scale.into()),
            None if !text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b'-')) => {
                return None;
            }
            None => match unscaled(text) {
                Some(digits) => {
                    let scale = text.split_once('.').map_or(0, |(_, fraction)| fraction.len());
                    BigDecimal::new(digits.into(), scale as i64)
                }
                None => text.parse().ok()?,
            },
        };
        Some(match self.scale.map(i64::from) {
            Some(scale) if scale != number.fractional_digit_count() => {
                number.with_scale_round(scale, RoundingMode::HalfUp)
            }
            _ => number,
        })
    }
}

/// All digits as one number, unless it overflows. Some locales put negative amounts in parentheses.
fn unscaled(text: &str) -> Option<i64> {
    let sign = if text.contains(['-', '(']) { -1 } else { 1 };
    text.bytes().filter(u8::is_ascii_digit).try_fold(0_i64, |number, digit| {
        number.checked_mul(10)?.checked_add(sign * i64::from(digit - b'0'))
    })
}
