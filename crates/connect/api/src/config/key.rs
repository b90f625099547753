//! One configuration key, parsed and validated as by Kafka's `ConfigDef`.

use std::borrow::Cow;
use std::sync::Arc;

use java::trim;

use crate::{Error, Secret};

type Validator = Arc<dyn Fn(&ConfigValue) -> Result<(), String> + Send + Sync>;

/// The definition of a key.
#[derive(Clone)]
pub struct ConfigKey {
    /// The name.
    pub name: Cow<'static, str>,
    /// The type of its values.
    pub kind: ConfigType,
    /// Whether a configuration must set it.
    pub is_required: bool,
    /// The default as a user would write it.
    pub default: Option<Cow<'static, str>>,
    /// Its prominence in a user interface.
    pub importance: Importance,
    /// Its meaning.
    pub documentation: &'static str,
    /// The heading under which a user interface shows it.
    pub group: Option<Cow<'static, str>>,
    /// The values that a user interface offers.
    pub recommended_values: &'static [&'static str],
    validator: Option<Validator>,
}

/// The type of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are the types")]
pub enum ConfigType {
    Boolean,
    String,
    Short,
    Int,
    Long,
    Double,
    List,
    Class,
    Password,
}

/// The prominence of a key in a user interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are the levels")]
pub enum Importance {
    High,
    Medium,
    Low,
}

/// A parsed value.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "the names are the types")]
pub enum ConfigValue {
    Null,
    Boolean(bool),
    Integer(i64),
    Double(f64),
    String(String),
    List(Vec<String>),
    Password(Secret),
}

/// An error in one key of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyError {
    /// The key.
    pub key: String,
    /// A sentence that names the key.
    pub message: String,
}

impl ConfigKey {
    /// An optional key of medium importance, which is null by default.
    pub fn new(
        name: impl Into<Cow<'static, str>>,
        kind: ConfigType,
        documentation: &'static str,
    ) -> Self {
        Self {
            name: name.into(),
            kind,
            is_required: false,
            default: None,
            importance: Importance::Medium,
            documentation,
            group: None,
            recommended_values: &[],
            validator: None,
        }
    }

    /// Makes the key required, and of high importance.
    #[must_use]
    pub fn required(self) -> Self {
        Self { is_required: true, importance: Importance::High, ..self }
    }

    /// Sets the default.
    #[must_use]
    pub fn default(self, text: impl Into<Cow<'static, str>>) -> Self {
        Self { default: Some(text.into()), ..self }
    }

    /// Sets the importance.
    #[must_use]
    pub fn importance(self, importance: Importance) -> Self {
        Self { importance, ..self }
    }

    /// Sets the group.
    #[must_use]
    pub fn group(self, group: impl Into<Cow<'static, str>>) -> Self {
        Self { group: Some(group.into()), ..self }
    }

    /// Sets a check of values other than null, which returns the reason for a rejection.
    #[must_use]
    pub fn validator(
        self,
        check: impl Fn(&ConfigValue) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        Self { validator: Some(Arc::new(check)), ..self }
    }

    /// Rejects integers below `minimum`.
    #[must_use]
    pub fn at_least(self, minimum: i64) -> Self {
        self.validator(move |value| match value {
            ConfigValue::Integer(number) if *number < minimum => {
                Err(format!("Value must be at least {minimum}"))
            }
            _ => Ok(()),
        })
    }

    /// Accepts only these strings, in any case, and parses them to the spelling given here.
    #[must_use]
    pub fn one_of(self, choices: &'static [&'static str]) -> Self {
        Self { recommended_values: choices, ..self }.validator(move |value| match value {
            ConfigValue::String(text) if choices.contains(&text.as_str()) => Ok(()),
            _ => Err(format!("String must be one of: {}", choices.join(", "))),
        })
    }

    /// Parses and validates the configured text, or the default in its absence.
    pub fn parse(&self, text: Option<&str>) -> Result<ConfigValue, KeyError> {
        let name = &self.name;
        let Some(text) = text.or(self.default.as_deref()) else {
            if !self.is_required {
                return Ok(ConfigValue::Null);
            }
            let message =
                format!("Missing required configuration \"{name}\" which has no default value.");
            return Err(KeyError::new(name, message));
        };
        let shown = if self.kind == ConfigType::Password { "[hidden]" } else { text };
        let invalid = |reason: &str| KeyError::invalid(name, shown, reason);
        let value = self.parse_type(trim(text)).map_err(invalid)?;
        if let Some(validator) = &self.validator {
            validator(&value).map_err(|reason| invalid(&reason))?;
        }
        Ok(value)
    }

    /// The configured text or the default as the key's type, even if the validator rejects it.
    pub fn parse_unvalidated(&self, text: Option<&str>) -> Option<ConfigValue> {
        self.parse_type(trim(text.or(self.default.as_deref())?)).ok()
    }

    fn parse_type(&self, text: &str) -> Result<ConfigValue, &'static str> {
        Ok(match self.kind {
            ConfigType::Boolean => {
                let value = text.to_ascii_lowercase().parse();
                ConfigValue::Boolean(value.or(Err("Expected value to be either true or false"))?)
            }
            ConfigType::String | ConfigType::Class => {
                let mut choices = self.recommended_values.iter().copied();
                let choice = choices.find(|choice| choice.eq_ignore_ascii_case(text));
                ConfigValue::String(choice.unwrap_or(text).to_owned())
            }
            ConfigType::Short => integer::<i16>(text).ok_or("Not a number of type SHORT")?,
            ConfigType::Int => integer::<i32>(text).ok_or("Not a number of type INT")?,
            ConfigType::Long => integer::<i64>(text).ok_or("Not a number of type LONG")?,
            ConfigType::Double => {
                ConfigValue::Double(text.parse().or(Err("Not a number of type DOUBLE"))?)
            }
            ConfigType::List if text.is_empty() => ConfigValue::List(Vec::new()),
            ConfigType::List => {
                ConfigValue::List(text.split(',').map(|item| trim(item).to_owned()).collect())
            }
            ConfigType::Password => ConfigValue::Password(Secret::new(text)),
        })
    }
}

impl KeyError {
    /// An error with a complete message.
    pub fn new(key: &str, message: impl Into<String>) -> Self {
        Self { key: key.to_owned(), message: message.into() }
    }

    /// Kafka's message for an invalid value.
    pub fn invalid(key: &str, value: &str, reason: &str) -> Self {
        Self::new(key, format!("Invalid value {value} for configuration {key}: {reason}"))
    }
}

impl From<KeyError> for Error {
    fn from(error: KeyError) -> Self {
        Self::config(error.message)
    }
}

fn integer<T: std::str::FromStr + Into<i64>>(text: &str) -> Option<ConfigValue> {
    Some(ConfigValue::Integer(text.parse::<T>().ok()?.into()))
}
