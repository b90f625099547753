//! Opens a log from its directory, and recovers it after a crash. Start with [`open`].

pub(super) mod cut_off;
pub(super) mod decay;
pub(super) mod epochs;
pub(super) mod leftovers;
pub(super) mod load;
pub(super) mod open;
pub(super) mod recovery;
