//! Values: read from text as Apache Kafka's ConfigDef does, checked, and written again.
//!
//! Not the job of this module: which keys have which types; what values mean together.

use std::fmt;

use java::number as java_number;
use security::{HIDDEN, Secret};

use crate::endpoint::HostPort;
use crate::error::ConfigError;
use crate::key::{ConfigKey, Kind, Valid};
use crate::offset_reset::OffsetReset;
use crate::voters::{parse_bootstrap_servers, parse_voters};

/// A value of a key's type.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// Of type boolean.
    Boolean(bool),
    /// Of type int, short or long, within its range.
    Integer(i64),
    /// Of type double.
    Double(f64),
    /// Of type string or class.
    Text(String),
    /// Of type list.
    List(Vec<String>),
    /// Of type password.
    Password(Secret),
}

impl Value {
    /// Reads and checks the text of a value.
    ///
    /// # Errors
    /// When the text is not of the key's type, or the key does not take the value.
    pub fn parse(key: &ConfigKey, text: &str) -> Result<Self, ConfigError> {
        let value = read(key, text)?;
        check(key, &value)?;
        Ok(value)
    }

    /// The value that was given, if its key takes it, or else the default.
    pub(super) fn of(key: &ConfigKey, given: Option<&str>) -> Option<Self> {
        given.map_or_else(|| Self::default_of(key), |text| Self::parse(key, text).ok())
    }

    /// The value of a key that is not set.
    pub fn default_of(key: &ConfigKey) -> Option<Self> {
        let text = key.default_text()?;
        Some(read(key, text).expect("the table's own tests read every default"))
    }
}

impl fmt::Display for Value {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Boolean(value) => value.fmt(formatter),
            Self::Integer(value) => value.fmt(formatter),
            Self::Double(value) => formatter.write_str(&java_number::double(*value)),
            Self::Text(value) => formatter.write_str(value),
            Self::List(parts) => formatter.write_str(&parts.join(",")),
            Self::Password(_) => formatter.write_str(HIDDEN),
        }
    }
}

fn read(key: &ConfigKey, text: &str) -> Result<Value, ConfigError> {
    let trimmed = text.trim();
    let not_a_number = || {
        let reason = format!("Not a number of type {}", key.kind.name());
        ConfigError::value(key.name, text, reason)
    };
    let integer = |min: i64, max: i64| {
        let parsed = trimmed.parse::<i64>().ok();
        let in_range = parsed.filter(|value| (min..=max).contains(value));
        in_range.map(Value::Integer).ok_or_else(not_a_number)
    };
    match key.kind {
        Kind::Boolean if trimmed.eq_ignore_ascii_case("true") => Ok(Value::Boolean(true)),
        Kind::Boolean if trimmed.eq_ignore_ascii_case("false") => Ok(Value::Boolean(false)),
        Kind::Boolean => {
            let reason = "Expected value to be either true or false";
            Err(ConfigError::value(key.name, text, reason))
        }
        Kind::Short => integer(i16::MIN.into(), i16::MAX.into()),
        Kind::Int => integer(i32::MIN.into(), i32::MAX.into()),
        Kind::Long => integer(i64::MIN, i64::MAX),
        Kind::Double => {
            let parsed = trimmed.parse::<f64>().ok();
            let number = parsed.filter(|value| value.is_finite());
            number.map(Value::Double).ok_or_else(not_a_number)
        }
        Kind::Text | Kind::Class => Ok(Value::Text(trimmed.to_owned())),
        Kind::Password => Ok(Value::Password(Secret::new(trimmed))),
        Kind::List => Ok(Value::List(parts(trimmed))),
    }
}

/// The parts between commas, each once, without the white space around them.
fn parts(text: &str) -> Vec<String> {
    let mut parts: Vec<String> = Vec::new();
    if text.is_empty() {
        return parts;
    }
    for part in text.split(',').map(str::trim) {
        if !parts.iter().any(|known| known == part) {
            parts.push(part.to_owned());
        }
    }
    parts
}

fn check(key: &ConfigKey, value: &Value) -> Result<(), ConfigError> {
    let refuse = |reason: String| Err(ConfigError::value(key.name, &value.to_string(), reason));
    match (value, key.valid) {
        (_, Valid::Any) => Ok(()),
        (Value::Integer(number), _) => match number_reason(*number, key.valid) {
            Some(reason) => refuse(reason),
            None => Ok(()),
        },
        (Value::Double(number), Valid::UpTo(max)) => {
            if *number < 0.0 {
                refuse("Value must be at least 0".to_owned())
            } else if *number > max {
                refuse(format!("Value must be no more than {max}"))
            } else {
                Ok(())
            }
        }
        (Value::Text(text), valid) => match text_reason(key.name, text, valid) {
            Some(reason) => refuse(reason),
            None => Ok(()),
        },
        (Value::List(parts), valid) => check_list(key.name, parts, valid),
        (Value::Boolean(_) | Value::Double(_) | Value::Password(_), _) => Ok(()),
    }
}

/// The reason for which a number is refused.
fn number_reason(number: i64, valid: Valid) -> Option<String> {
    let (min, max) = match valid {
        Valid::AtLeast(min) => (min, i64::MAX),
        Valid::Between(min, max) => (min, max),
        Valid::GzipLevel if number == -1 || (1..=9).contains(&number) => return None,
        Valid::GzipLevel => {
            return Some("Value must be between 1 and 9 or equal to -1".to_owned());
        }
        _ => return None,
    };
    if number < min {
        return Some(format!("Value must be at least {min}"));
    }
    (number > max).then(|| format!("Value must be no more than {max}"))
}

/// The reason for which a text is refused.
fn text_reason(key: &str, text: &str, valid: Valid) -> Option<String> {
    match valid {
        Valid::NotEmpty if text.is_empty() => Some("String must be non-empty".to_owned()),
        Valid::OneOf(all) if !all.contains(&text) => {
            Some(format!("String must be one of: {}", all.join(", ")))
        }
        Valid::OneOfIgnoringCase(all)
            if !all.iter().any(|each| each.eq_ignore_ascii_case(text)) =>
        {
            let all = all.join(", ");
            Some(format!("String must be one of (case insensitive): {all}"))
        }
        Valid::Endpoint if HostPort::parse(text).is_none() => {
            Some("String must be of the form host:port".to_owned())
        }
        Valid::OffsetReset if OffsetReset::parse(text).is_none() => Some(format!(
            "Invalid value `{text}` for configuration {key}. The value must be either \
             'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'."
        )),
        _ => None,
    }
}

fn check_list(key: &str, parts: &[String], valid: Valid) -> Result<(), ConfigError> {
    let allowed = match valid {
        Valid::ListOf(all) | Valid::SomeOf(all) => all,
        _ => &[],
    };
    if parts.is_empty() && matches!(valid, Valid::ListNotEmpty | Valid::SomeOf(_)) {
        let values = if allowed.is_empty() {
            "any non-empty value".to_owned()
        } else {
            format!("[{}]", allowed.join(", "))
        };
        let reason = format!("must not be empty. Valid values include: {values}");
        return Err(ConfigError::list(key, reason));
    }
    match valid {
        Valid::Voters => return parse_voters(parts).map(|_| ()),
        Valid::Endpoints => return parse_bootstrap_servers(parts).map(|_| ()),
        Valid::ThrottledReplicas => return check_throttled_replicas(key, parts),
        _ => {}
    }
    if parts.iter().any(String::is_empty) {
        return Err(ConfigError::list(key, "values must not be empty."));
    }
    let strange =
        parts.iter().find(|part| !allowed.is_empty() && !allowed.contains(&part.as_str()));
    match strange {
        Some(part) => {
            let reason = format!("String must be one of: {}", allowed.join(", "));
            Err(ConfigError::value(key, part, reason))
        }
        None => Ok(()),
    }
}

fn check_throttled_replicas(key: &str, parts: &[String]) -> Result<(), ConfigError> {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_replica = |part: &String| {
        let pair = part.split_once(':');
        part.is_empty() || pair.is_some_and(|(left, right)| is_number(left) && is_number(right))
    };
    if parts.concat() == "*" || parts.iter().all(is_replica) {
        return Ok(());
    }
    let reason = format!(
        "{key} must be the literal '*' or a list of replicas in the following format: \
         [partitionId]:[brokerId],[partitionId]:[brokerId],..."
    );
    let value = format!("[{}]", parts.join(", "));
    Err(ConfigError::value(key, &value, reason))
}

/// Whether the value of an unimplemented key is neither empty nor its default.
pub(super) fn asks_for_something(key: &ConfigKey, value: &Value) -> bool {
    let is_empty = match value {
        Value::Text(text) => text.is_empty(),
        Value::List(parts) => parts.is_empty(),
        Value::Password(password) => password.reveal().is_empty(),
        Value::Boolean(_) | Value::Integer(_) | Value::Double(_) => false,
    };
    !is_empty && Value::default_of(key).as_ref() != Some(value)
}

/// Reads the flag of a plugin as Kafka does: any text but `true` is false.
pub(super) fn is_true(text: &str) -> bool {
    text.trim().eq_ignore_ascii_case("true")
}
