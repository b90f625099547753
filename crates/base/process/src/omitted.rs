//! Builds the error for a product that this build omits. The program's manifest lists the features.

use anyhow::{Error, anyhow};

/// The error for `subject`, such as a command or an option, in a build without `feature`.
pub fn error(subject: &str, feature: &str) -> Error {
    anyhow!(
        "{subject} needs the feature `{feature}`, which this build omits; install Klamm with its \
         default features, or add `{feature}` to --features"
    )
}
