//! The build times that `cargo xtask bench build --page` has stored, for the README and the table
//! of budgets.

use std::fmt::Write as _;

use anyhow::{Context, Result};

use crate::bench::results::Results;
use crate::bench::servers::Server;

/// The title, the scenario, the measure, the unit and the budget of each step.
const STEPS: &[[&str; 5]] = &[
    ["CPU time of `cargo build` and then `cargo test`", "build-test", "cpu_s", "min", "55 %"],
    ["unit tests of `broker` after editing one handler", "build-edit", "wall_s", "s", "20 s"],
    ["CPU time of `cargo install`", "build-install", "cpu_s", "min", "70 %"],
    ["wall time of `cargo install`", "build-install", "wall_s", "min", "6 min"],
    ["longest chain of crates in `cargo install`", "build-install", "chain_s", "s", "50 %"],
    ["size of the installed binary", "build-install", "binary_mb", "MB", "48 MB"],
    ["CPU time of `cargo install --no-default-features`", "build-minimal", "cpu_s", "min", "45 %"],
    ["wall time of the same command", "build-minimal", "wall_s", "min", "none"],
];

/// Returns the table of budgets. A step with a relative budget also shows its own percentage.
pub(super) fn table(results: &Results) -> Result<String> {
    let mut text = String::from("| step | measured | budget | commit |\n|---|---|---|---|\n");
    for &[title, scenario, measure, unit, budget] in STEPS {
        let divisor = if unit == "min" { 60.0 } else { 1.0 };
        let measured = value(results, scenario, measure)? / divisor;
        write!(text, "| {title} | {measured:.1} {unit}")?;
        if budget.ends_with('%')
            && let Ok(percent) = value(results, scenario, &format!("{measure}_percent"))
        {
            write!(text, ", {percent:.0} %")?;
        }
        writeln!(text, " | {budget} | {} |", results.commit(scenario).unwrap_or_default())?;
    }
    Ok(text)
}

/// Returns the README's sentence.
pub(super) fn sentence(results: &Results) -> Result<String> {
    let minutes = |scenario: &str| value(results, scenario, "wall_s").map(|it| it / 60.0);
    Ok(format!(
        "On two cores, the first `cargo run` builds for {:.0} minutes. `cargo install` takes {:.0} \
         minutes, or {:.0} minutes for only a node and its tools.\n",
        minutes("build-debug")?,
        minutes("build-install")?,
        minutes("build-minimal")?
    ))
}

fn value(results: &Results, scenario: &str, measure: &str) -> Result<f64> {
    let summary = results.summary(scenario, Server::Klamm.name(), measure);
    Ok(summary.with_context(|| format!("find {measure} of {scenario}"))?.median)
}
