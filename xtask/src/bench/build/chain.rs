//! The longest chain of crates in a build, which is its duration with an unlimited number of cores.
//!
//! The report of `cargo build --timings` has the duration of each unit, but only the one dependency
//! that happened to finish last. The dependencies therefore come from `cargo metadata`, and the
//! build is replayed with Cargo's rules:
//! - A library starts when the metadata of the libraries that it uses exists (pipelining).
//! - A program, build script or procedural macro is linked, so it waits for the code of all direct
//!   and indirect dependencies.
//!
//! Each unit keeps its measured duration. A crate with several codegen units is faster on more
//! cores, so the result is an upper bound.

use std::collections::BTreeSet;
use std::fmt;

use anyhow::{Context, Result};
use serde_json::Value;

/// Cargo rounds each time in its report to a hundredth of a second.
const ROUNDING_SECONDS: f64 = 0.02;
const SHOWN_SECONDS_MIN: f64 = 1.0;

/// Package names in the order of the build, each with the seconds that it adds to the chain.
pub(super) struct Chain(Vec<(String, f64)>);

/// One run of the compiler or of a build script.
struct Unit {
    package: Package,
    kind: Kind,
    /// The start in the measured build.
    start: f64,
    seconds: f64,
    /// The seconds until a library's metadata exists. A unit that is linked has no value.
    metadata_seconds: Option<f64>,
}

/// The units of a package, in the order in which they run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    BuildScript,
    BuildScriptRun,
    Library,
    Program,
}

/// A name and a version.
type Package = (String, String);
/// A package, one of its dependencies, and whether only its build script has that dependency.
type Edges = BTreeSet<(Package, Package, bool)>;

/// A time in the replayed build, with the index of the unit whose progress it marks.
#[derive(Clone, Copy, Default)]
struct Moment {
    seconds: f64,
    unit: Option<usize>,
}

/// The place of a unit in the replayed build.
struct Slot {
    start: Moment,
    /// The time from which a library can use the unit.
    usable: Moment,
    /// The time at which the unit and all its dependencies have ended.
    complete: Moment,
}

/// Computes the chain from Cargo's HTML report and the output of `cargo metadata`.
pub(super) fn longest(report: &str, metadata: &Value) -> Result<Chain> {
    let units = units(report).context("parse Cargo's timings: the format is unknown")?;
    let edges = edges(metadata).context("parse cargo metadata: the format is unknown")?;
    let slots = replay(&units, &edges);
    let mut end = latest(slots.iter().map(|slot| slot.complete));
    let mut links: Vec<(String, f64)> = Vec::new();
    while let Some(index) = end.unit {
        let (name, start) = (&units[index].package.0, slots[index].start);
        match links.last_mut() {
            Some(link) if link.0 == *name => link.1 += end.seconds - start.seconds,
            _ => links.push((name.clone(), end.seconds - start.seconds)),
        }
        end = start;
    }
    links.reverse();
    Ok(Chain(links))
}

impl Chain {
    pub(super) fn seconds(&self) -> f64 {
        self.0.iter().map(|link| link.1).sum()
    }
}

impl fmt::Display for Chain {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = self.0.iter().filter(|link| link.1 >= SHOWN_SECONDS_MIN);
        let links: Vec<_> = shown.map(|(name, seconds)| format!("{name} {seconds:.0} s")).collect();
        formatter.write_str(&links.join(", "))
    }
}

/// Starts each unit as early as its dependencies allow. `units` is sorted by the measured start,
/// so each unit follows its dependencies.
fn replay(units: &[Unit], edges: &Edges) -> Vec<Slot> {
    let mut slots: Vec<Slot> = Vec::new();
    for (index, unit) in units.iter().enumerate() {
        let earlier = slots.iter().zip(units).filter(|(_, other)| unit.needs(other, edges));
        let needed: Vec<&Slot> = earlier.map(|(slot, _)| slot).collect();
        let all_complete = latest(needed.iter().map(|slot| slot.complete));
        let start = match unit.metadata_seconds {
            Some(_) => latest(needed.iter().map(|slot| slot.usable)),
            None => all_complete,
        };
        let after = |seconds| Moment { seconds: start.seconds + seconds, unit: Some(index) };
        let complete = latest([all_complete, after(unit.seconds)].into_iter());
        slots.push(Slot { start, usable: after(unit.seconds_until_usable()), complete });
    }
    slots
}

fn latest(moments: impl Iterator<Item = Moment>) -> Moment {
    moments.max_by(|left, right| left.seconds.total_cmp(&right.seconds)).unwrap_or_default()
}

impl Unit {
    fn needs(&self, other: &Self, edges: &Edges) -> bool {
        // `cargo metadata` also lists dependencies of features that this build does not enable. A
        // unit that started before `other` was usable cannot depend on it.
        if other.start + other.seconds_until_usable() > self.start + ROUNDING_SECONDS {
            return false;
        }
        if self.package == other.package {
            return other.kind < self.kind;
        }
        let is_for_script = self.kind <= Kind::BuildScriptRun;
        other.kind == Kind::Library
            && edges.contains(&(self.package.clone(), other.package.clone(), is_for_script))
    }

    fn seconds_until_usable(&self) -> f64 {
        self.metadata_seconds.unwrap_or(self.seconds)
    }
}

/// Reads the JSON array that the report's script assigns to `UNIT_DATA`.
fn units(report: &str) -> Option<Vec<Unit>> {
    let (_, rest) = report.split_once("const UNIT_DATA =")?;
    let data = serde_json::Deserializer::from_str(rest).into_iter::<Value>().next()?.ok()?;
    let mut units = data.as_array()?.iter().map(unit).collect::<Option<Vec<Unit>>>()?;
    units
        .sort_by(|left, right| left.start.total_cmp(&right.start).then(left.kind.cmp(&right.kind)));
    (!units.is_empty()).then_some(units)
}

fn unit(data: &Value) -> Option<Unit> {
    let kind = match data["target"].as_str()?.trim() {
        _ if data["mode"] == "run-custom-build" => Kind::BuildScriptRun,
        "build-script" => Kind::BuildScript,
        "" => Kind::Library,
        _ => Kind::Program,
    };
    let mut sections = data["sections"].as_array().into_iter().flatten();
    let frontend = sections.find(|section| kind == Kind::Library && section[0] == "frontend");
    Some(Unit {
        package: package(data)?,
        kind,
        start: data["start"].as_f64()?,
        seconds: data["duration"].as_f64()?,
        metadata_seconds: frontend.and_then(|section| section[1]["end"].as_f64()),
    })
}

fn edges(metadata: &Value) -> Option<Edges> {
    let packages = metadata["packages"].as_array()?;
    let with_id = |id: &Value| package(packages.iter().find(|package| package["id"] == *id)?);
    let mut edges = Edges::new();
    for node in metadata["resolve"]["nodes"].as_array()? {
        for dependency in node["deps"].as_array()? {
            let (from, to) = (with_id(&node["id"])?, with_id(&dependency["pkg"])?);
            let kinds = dependency["dep_kinds"].as_array()?.iter().map(|kind| &kind["kind"]);
            for kind in kinds.filter(|kind| *kind != "dev") {
                edges.insert((from.clone(), to.clone(), kind == "build"));
            }
        }
    }
    Some(edges)
}

fn package(data: &Value) -> Option<Package> {
    Some((data["name"].as_str()?.to_owned(), data["version"].as_str()?.to_owned()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A package, Cargo's description of the target, its seconds, and those until its metadata.
    type Step = (&'static str, &'static str, f64, Option<f64>);
    const RUN: &str = " build-script (run)";

    /// The chain of a build that ran `steps` one after the other. Each dependency is a package,
    /// the package that it uses, and Cargo's kind of dependency.
    fn chain(steps: &[Step], dependencies: &[(&str, &str, Option<&str>)]) -> String {
        let (mut units, mut packages, mut start) = (Vec::new(), Vec::new(), 0.0);
        for &(name, target, duration, metadata) in steps {
            units.push(json!({
                "name": name, "version": "1", "target": target, "start": start,
                "mode": if target == RUN { "run-custom-build" } else { "build" },
                "duration": duration,
                "sections": metadata.map(|end| json!([["frontend", {"start": 0.0, "end": end}]])),
            }));
            packages.push(json!({"id": name, "name": name, "version": "1"}));
            start += duration;
        }
        let nodes = dependencies.iter().map(|(from, to, kind)| {
            json!({"id": from, "deps": [{"pkg": to, "dep_kinds": [{"kind": kind}]}]})
        });
        let metadata = json!({"packages": packages, "resolve": {"nodes": Vec::from_iter(nodes)}});
        let report = format!("<script>const UNIT_DATA = {};\nconst OTHER = 1;", json!(units));
        let chain = longest(&report, &metadata).unwrap();
        format!("{}: {chain}", chain.seconds())
    }

    #[test]
    fn a_library_waits_only_for_metadata_and_independent_crates_overlap() {
        let steps = [
            ("a", "", 10.0, Some(2.0)),
            ("side", "", 20.0, Some(1.0)),
            ("b", "", 30.0, Some(3.0)),
            ("main", " main \"bin\"", 5.0, None),
        ];
        let dependencies = [("b", "a", None), ("main", "b", None), ("main", "side", None)];
        assert_eq!(chain(&steps, &dependencies), "37: a 2 s, b 30 s, main 5 s");
    }

    #[test]
    fn a_program_waits_for_the_code_of_indirect_dependencies() {
        let steps =
            [("a", "", 50.0, Some(2.0)), ("b", "", 3.0, Some(1.0)), ("main", " bin", 5.0, None)];
        assert_eq!(chain(&steps, &[("b", "a", None), ("main", "b", None)]), "55: a 50 s, main 5 s");
    }

    #[test]
    fn a_library_waits_for_its_build_script_and_for_whole_macros() {
        let steps = [
            ("cc", "", 4.0, Some(1.0)),
            ("sys", " build-script", 1.0, None),
            ("sys", RUN, 60.0, None),
            ("sys", "", 2.0, Some(1.0)),
            ("derive", "", 7.0, None),
            ("a", "", 3.0, Some(1.0)),
        ];
        let dependencies =
            [("sys", "cc", Some("build")), ("derive", "sys", None), ("a", "derive", None)];
        assert_eq!(chain(&steps, &dependencies), "77: cc 4 s, sys 63 s, derive 7 s, a 3 s");
    }

    #[test]
    fn dependencies_of_tests_and_of_unused_features_do_not_count() {
        let steps = [("a", "", 10.0, Some(9.0)), ("b", "", 20.0, Some(9.0))];
        assert_eq!(chain(&steps, &[("b", "a", Some("dev")), ("a", "b", None)]), "20: b 20 s");
    }

    #[test]
    fn a_report_without_units_is_an_error() {
        assert!(units("<html>").is_none() && units("const UNIT_DATA = [];").is_none());
    }
}
