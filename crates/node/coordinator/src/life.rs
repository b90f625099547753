//! The life cycle of a coordinator.

use protocol::ErrorCode;
use protocol::ids::LeaderEpoch;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Life {
    Loading,
    Active(LeaderEpoch),
    Unloaded,
}

impl Life {
    pub(crate) const fn check_active(self) -> Result<(), ErrorCode> {
        match self {
            Self::Active(_) => Ok(()),
            Self::Loading => Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
            Self::Unloaded => Err(ErrorCode::NOT_COORDINATOR),
        }
    }
}
