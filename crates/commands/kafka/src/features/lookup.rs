//! `feature-dependencies`: prints the dependencies of feature levels without contacting a cluster.

use anyhow::{Context, Result};
use terminal::output::Output;

use super::update::name_and_level;
use crate::support::feature_levels::Dependencies;

/// Prints the dependencies of levels, given as `feature=level`.
pub(super) fn print_dependencies<'a>(
    given: impl Iterator<Item = &'a str>,
    out: &mut dyn Output,
) -> Result<()> {
    for given in given {
        let (name, level) = name_and_level(given)?;
        let unknown = || format!("No feature:{name} with feature level {level}");
        Dependencies::of(name, level)?.with_context(unknown)?.print(out)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::printed;

    #[test]
    fn a_level_needs_a_metadata_version_or_nothing_or_is_not_known() {
        let check = |given: &str, expected: &str| {
            assert_eq!(printed(|out| print_dependencies(given.split(' '), out)), expected);
        };
        check(
            "eligible.leader.replicas.version=1 transaction.version=2",
            "eligible.leader.replicas.version=1 requires:\n    metadata.version=23 (4.0-IV1)\n\
             transaction.version=2 has no dependencies.\n",
        );
        check("metadata.version=99", "Unknown metadata.version 99");
        check("x=1", "Unknown feature: x");
        check("group.version=7", "No feature:group.version with feature level 7");
        check("x", "Can't parse feature=level string x: equals sign not found.");
    }
}
