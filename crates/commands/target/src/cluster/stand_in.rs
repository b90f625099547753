//! The settings that stand in for the file of `--command-config` when `--profile` is given.
//!
//! Kafka's tools do not know profiles. The program gives such a tool [`FILE`] as its client file,
//! so that no secret appears in an argument or in a temporary file.

use std::collections::BTreeMap;
use std::sync::OnceLock;

/// The file name that stands for the profile.
pub const FILE: &str = "(profile)";

static CHOSEN: OnceLock<StandIn> = OnceLock::new();

pub struct StandIn {
    pub profile: String,
    pub settings: BTreeMap<String, String>,
}

/// Only the first call has an effect.
pub fn set(stand_in: StandIn) {
    CHOSEN.get_or_init(|| stand_in);
}

/// The profile's settings, if `path` is [`FILE`].
pub fn of(path: &str) -> Option<&'static StandIn> {
    CHOSEN.get().filter(|_| path == FILE)
}
