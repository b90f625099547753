//! The profile of `--profile`, for the commands that do not read that option themselves.

use std::sync::OnceLock;

use super::Profile;
use crate::cluster::stand_in::{self, StandIn};

static CHOSEN: OnceLock<Profile> = OnceLock::new();

/// Chooses the profile of this process. Only the first call has an effect.
pub fn set(profile: Profile) {
    stand_in::set(StandIn { profile: profile.name.clone(), settings: profile.client_settings() });
    CHOSEN.get_or_init(|| profile);
}

pub fn get() -> Option<&'static Profile> {
    CHOSEN.get()
}
