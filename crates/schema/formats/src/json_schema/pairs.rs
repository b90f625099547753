//! Pairs off the branches that a reader's and a writer's `oneOf` or `anyOf` have in common.
//!
//! A search through all cases of the writer and all branches of the reader takes cubic time, which
//! exceeds the limit for a list of a hundred constants. With the pairs known, only the branches
//! that were added, removed or changed need a proof.

use std::collections::{BTreeMap, HashSet};

use serde_json::Value;

use super::inclusion::Prover;
use super::index::key;
use super::writer::{Choice, Writer};
use crate::limits::LimitExceeded;

/// The reader's branches that have no pair yet, by their fingerprints.
type Candidates<'a> = BTreeMap<u64, Vec<&'a Value>>;

/// The branches that remain when at least one pair is found.
pub(super) struct Unpaired<'a> {
    pub(super) of_reader: Vec<&'a Value>,
    /// The position of the writer's choice.
    choice: usize,
    /// Each with its position in that choice.
    of_writer: Vec<(usize, &'a Value)>,
}

impl Unpaired<'_> {
    /// Whether each value of the writer matches a paired branch of the reader. For `oneOf`, the
    /// value then matches no other paired branch.
    pub(super) fn covers_writer(&self) -> bool {
        self.of_writer.is_empty()
    }
}

impl<'a> Prover<'a, '_> {
    /// Divides a writer that has both paired and unpaired branches into a case for each unpaired
    /// branch, and one part with all other values.
    pub(super) fn split_by_pairs(
        &mut self,
        reader: &'a Value,
        writer: &Writer<'a>,
    ) -> Result<Option<Vec<Writer<'a>>>, LimitExceeded> {
        for keyword in ["anyOf", "oneOf"] {
            let unpaired = self.pair_off(reader, writer, keyword)?;
            let Some(Unpaired { choice, of_writer, .. }) =
                unpaired.filter(|it| !it.covers_writer())
            else {
                continue;
            };
            let mut parts = Vec::new();
            for (position, _) in &of_writer {
                let case = writer.case(self.index, choice, *position);
                self.budget.spend(case.excluded.len())?;
                parts.push(case);
            }
            parts.push(writer.clone().but_not(of_writer.into_iter().map(|(_, branch)| branch)));
            return Ok(Some(parts));
        }
        Ok(None)
    }

    /// Pairs the reader's branches with those of the writer's first choice that shares any.
    pub(super) fn pair_off(
        &mut self,
        reader: &'a Value,
        writer: &Writer<'a>,
        keyword: &str,
    ) -> Result<Option<Unpaired<'a>>, LimitExceeded> {
        let of_reader = self.index.list(reader, keyword);
        for (choice, kind) in writer.choices.iter().enumerate().filter(|_| !of_reader.is_empty()) {
            let branches = match kind {
                Choice::OneOf(branches) => Vec::from_iter(*branches),
                // A value of the writer's `anyOf` may match two branches, which `oneOf` refuses.
                Choice::AnyOf(branches) if keyword == "anyOf" => branches.to_vec(),
                Choice::AnyOf(_) | Choice::If(_) => continue,
            };
            let excluded: HashSet<_> = writer.excluded.iter().map(|it| key(it)).collect();
            let (mut rest, mut of_writer) = (Candidates::new(), Vec::new());
            for branch in of_reader {
                let fingerprint = self.index.fingerprint(branch, &mut self.budget)?;
                rest.entry(fingerprint).or_default().push(branch);
            }
            for (position, branch) in branches.into_iter().enumerate() {
                if !excluded.contains(&key(branch)) && !self.take_alike(&mut rest, branch)? {
                    of_writer.push((position, branch));
                }
            }
            let rest = Vec::from_iter(rest.into_values().flatten());
            if rest.len() < of_reader.len() {
                return Ok(Some(Unpaired { of_reader: rest, choice, of_writer }));
            }
        }
        Ok(None)
    }

    /// Removes a candidate that is like `branch`, and returns whether there was one.
    fn take_alike(
        &mut self,
        candidates: &mut Candidates<'a>,
        branch: &'a Value,
    ) -> Result<bool, LimitExceeded> {
        let fingerprint = self.index.fingerprint(branch, &mut self.budget)?;
        let Some(similar) = candidates.get_mut(&fingerprint) else { return Ok(false) };
        for position in 0..similar.len() {
            if self.index.are_alike(similar[position], branch, &mut self.budget)? {
                similar.swap_remove(position);
                return Ok(true);
            }
        }
        Ok(false)
    }
}
