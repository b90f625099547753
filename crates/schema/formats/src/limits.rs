//! Stack and time limits per schema and per comparison.

use crate::{Incompatibility, SchemaError};

/// The levels of JSON in a schema's text, and of types that a walk is inside of.
pub(crate) const DEPTH_MAX: usize = 256;
const STEP_COUNT_MAX: usize = 5_000_000;

/// The depth and the steps of a recursive walk.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    depth: usize,
    step_count: usize,
}

#[derive(Debug, Clone, Copy, thiserror::Error)]
pub(crate) enum LimitExceeded {
    #[error("types are nested more than {DEPTH_MAX} levels deep")]
    Depth,
    #[error("the check takes more than {STEP_COUNT_MAX} steps")]
    Steps,
}

impl Budget {
    pub(crate) const fn spend(&mut self, step_count: usize) -> Result<(), LimitExceeded> {
        self.step_count = self.step_count.saturating_add(step_count);
        if self.step_count > STEP_COUNT_MAX { Err(LimitExceeded::Steps) } else { Ok(()) }
    }

    /// Takes a step down. A walk that continues must [`Self::leave`] again.
    pub(crate) const fn enter(&mut self) -> Result<(), LimitExceeded> {
        self.depth += 1;
        if self.depth > DEPTH_MAX { Err(LimitExceeded::Depth) } else { self.spend(1) }
    }

    pub(crate) const fn leave(&mut self) {
        self.depth -= 1;
    }
}

impl From<LimitExceeded> for SchemaError {
    fn from(limit: LimitExceeded) -> Self {
        Self::new(limit)
    }
}

impl From<LimitExceeded> for Incompatibility {
    fn from(limit: LimitExceeded) -> Self {
        let remedy = "simplify the schema, or register it with the compatibility level NONE";
        Self::new("TOO_COMPLEX", "/", format!("the schemas cannot be compared: {limit}"), remedy)
    }
}
