//! Definitions of configuration keys, and configurations that were checked against them.

mod key;
mod parsed;

pub use key::{ConfigKey, ConfigType, ConfigValue, Importance, KeyError};
pub use parsed::{ConfigDef, ParsedConfig};
