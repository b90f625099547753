//! The rule `merge.repartition.topics`.
//!
//! If repartition topics follow a key change with no value change in between, they are replaced by
//! one topic, which takes the name of the first. The new topic is placed directly after the
//! *anchor*, which is the key change, or a merge through which all the replaced topics are reached.
//!
//! Difference from Kafka: Java also moves a topic across processors, joins and other merges, which
//! can put records in the wrong partition or give them the wrong serde. Such a topology is refused.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::step::{Role, Step};

/// Rewrites the steps. Returns the new name of each replaced source, or the reason for a refusal.
pub(super) fn merge_repartitions(
    steps: &mut Vec<Step>,
) -> Result<BTreeMap<String, String>, String> {
    let mut sources = BTreeMap::new();
    for (anchor, repartitions) in by_anchor(steps) {
        let heads = repartitions.iter().map(|repartition| head(steps, anchor, *repartition));
        let heads: BTreeSet<usize> = heads.collect::<Result<_, _>>()?;
        let Role::Repartitions(replace) = &steps[repartitions[0]].role else { continue };
        let ((name, write), merged) = (replace(&steps[anchor].name), steps.len());
        let keeps_null_keys = heads.iter().any(|head| steps[*head].keeps_null_keys);
        let step = Step::new(vec![anchor], steps[anchor].priority, write);
        steps.push(Step { name, keeps_null_keys, ..step });
        for head in heads {
            move_step(steps, head, anchor, merged);
        }
        for removed in repartitions {
            let parent = steps[removed].parents[0];
            for child in 0..merged {
                move_step(steps, child, removed, parent);
            }
            steps[removed].write = Arc::new(|_, _| {});
            sources.insert(steps[removed].name.clone(), steps[merged].name.clone());
        }
    }
    Ok(sources)
}

fn by_anchor(steps: &[Step]) -> BTreeMap<usize, Vec<usize>> {
    let mut by_key_change = BTreeMap::<usize, Vec<usize>>::new();
    let is_change = |it: usize| matches!(steps[it].role, Role::ChangesKey | Role::ChangesValue);
    for (index, step) in steps.iter().enumerate() {
        if matches!(step.role, Role::Repartitions(_))
            && let Some(change) = upstream(steps, index).find(|it| is_change(*it))
            && matches!(steps[change].role, Role::ChangesKey)
        {
            by_key_change.entry(change).or_default().push(index);
        }
    }
    let follows = |later: usize, earlier: usize| upstream(steps, later).any(|it| it == earlier);
    let mut anchored = BTreeMap::<usize, Vec<usize>>::new();
    for (change, repartitions) in by_key_change {
        let merge = (change..steps.len()).find(|merge| {
            matches!(steps[*merge].role, Role::Merges)
                && follows(*merge, change)
                && repartitions.iter().all(|it| follows(*it, *merge))
        });
        anchored.entry(merge.unwrap_or(change)).or_default().extend(repartitions);
    }
    anchored
}

/// A step and its ancestors, depth first.
fn upstream(steps: &[Step], start: usize) -> impl Iterator<Item = usize> {
    let (mut unvisited, mut visited) = (vec![start], BTreeSet::new());
    std::iter::from_fn(move || {
        loop {
            let index = unvisited.pop()?;
            if visited.insert(index) {
                unvisited.extend(steps[index].parents.iter().rev());
                return Some(index);
            }
        }
    })
}

/// The child of the anchor through which a repartition step is reached.
fn head(steps: &[Step], anchor: usize, repartition: usize) -> Result<usize, String> {
    let mut head = repartition;
    while steps[head].parents[0] != anchor {
        head = steps[head].parents[0];
        if !matches!(steps[head].role, Role::Passes) {
            return Err(format!(
                "merge.repartition.topics would move the topic of {} up to {}, across a \
                 processor, join or merge, which is not supported; call `repartition` explicitly",
                steps[repartition].name, steps[anchor].name
            ));
        }
    }
    Ok(head)
}

/// Replaces a parent of a step, if it has that parent.
fn move_step(steps: &mut [Step], index: usize, from: usize, to: usize) {
    if let Some(position) = steps[index].parents.iter().position(|parent| *parent == from) {
        let (old, new) = (steps[from].name.clone(), steps[to].name.clone());
        steps[index].parents[position] = to;
        steps[index].moved_parents.insert(old, new);
    }
}
