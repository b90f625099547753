//! Definitions of configuration keys, and configurations that were checked against them.

mod key;
mod parsed;
mod time_zone;

pub use key::{ConfigKey, ConfigType, ConfigValue, Importance, KeyError};
pub use parsed::{ConfigDef, ParsedConfig};
pub use time_zone::parse_time_zone;
