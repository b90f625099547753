//! The requests to send for one API: each array is made large in turn, beside each long string.
//!
//! Everything else in a request is valid, so that it gets as far into its handler as possible.

use crate::definitions::Definition;
use crate::values;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The path that stands for the client id in the request header.
pub(crate) const CLIENT_ID: &str = "ClientId";
/// Enough entries for a copy of a long string in each to exceed the limits.
const COUNT: usize = 500;
/// Enough entries for a quadratic loop to exceed the limit on processor time.
const QUADRATIC_COUNT: usize = 20_000;

#[derive(Debug, Clone, Default)]
pub(crate) struct Case {
    pub(crate) version: i16,
    /// Selects among the values of fields that have several valid ones.
    pub(crate) variant: usize,
    /// The path of the large array; all others have one entry.
    pub(crate) array: Option<String>,
    pub(crate) count: usize,
    /// Whether the entries differ in their key, or repeat one valid entry.
    pub(crate) is_distinct: bool,
    /// The path of the string or bytes of maximum length.
    pub(crate) long: Option<String>,
}

impl Case {
    pub(crate) fn repeating(version: i16, array: &str, count: usize) -> Self {
        Self { version, array: Some(array.to_owned()), count, ..Self::default() }
    }
}

pub(crate) fn all(definition: &Definition, versions: RangeInclusive<i16>) -> Vec<Case> {
    let mut cases = Vec::new();
    let mut seen_arrays = BTreeSet::new();
    for version in versions_with_own_shape(definition, versions) {
        let paths = definition.paths(version);
        let texts = paths.iter().filter(|(_, field)| field.is_text()).map(|(path, _)| &**path);
        let texts: Vec<&str> = texts.chain([CLIENT_ID]).collect();
        let counts = paths.iter().map(|(path, _)| values::variant_count(definition.key, path));
        for variant in 0..counts.max().unwrap_or(1) {
            for (array, _) in paths.iter().filter(|(_, field)| field.is_array) {
                let base = Case { variant, ..Case::repeating(version, array, COUNT) };
                cases.extend(of_array(&base, array, &texts));
                // These take longest, so each array has only one.
                if seen_arrays.insert(array.clone()) {
                    cases.push(Case { is_distinct: true, count: QUADRATIC_COUNT, ..base });
                }
            }
            // Last, because these are valid enough to delete what the others refer to.
            let small = Case { version, variant, ..Case::default() };
            let long = texts.iter().map(|path| Some((*path).to_owned())).chain([None]);
            cases.extend(long.map(|long| Case { long, ..small.clone() }));
        }
    }
    cases
}

fn of_array(base: &Case, array: &str, texts: &[&str]) -> Vec<Case> {
    // A long string in each entry makes the request itself as large as its copies.
    let is_outside = |path: &&&str| !format!("{path}.").starts_with(&format!("{array}."));
    let mut cases = vec![base.clone()];
    for long in texts.iter().filter(is_outside) {
        let long = Some((*long).to_owned());
        let fill = |is_distinct| Case { is_distinct, long: long.clone(), ..base.clone() };
        cases.extend([false, true].map(fill));
    }
    cases
}

/// The latest version for each set of strings, arrays and ids.
fn versions_with_own_shape(definition: &Definition, versions: RangeInclusive<i16>) -> Vec<i16> {
    let shape = |version| -> Vec<String> {
        let paths = definition.paths(version).into_iter();
        let kept = paths.filter(|(_, it)| it.is_array || it.is_text() || it.kind == "uuid");
        kept.map(|(path, _)| path).collect()
    };
    let latest: BTreeMap<_, _> = versions.map(|version| (shape(version), version)).collect();
    latest.into_values().collect()
}
