//! The first addresses of an admin tool: those of brokers, or those of controllers.

use terminal::arguments::Values;

/// A comma-separated list of addresses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bootstrap<'a> {
    Brokers(&'a str),
    Controllers(&'a str),
}

impl<'a> Bootstrap<'a> {
    /// The value of `--bootstrap-server` or `--bootstrap-controller`.
    pub fn of(values: &'a Values) -> Option<Self> {
        let controllers = values.last("bootstrap-controller").map(Self::Controllers);
        controllers.or_else(|| values.last("bootstrap-server").map(Self::Brokers))
    }
}
