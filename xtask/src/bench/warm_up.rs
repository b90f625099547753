//! Repeats a workload until its figures are steady, so that a JVM is measured with compiled code.

use anyhow::Result;

use super::process::Used;

/// Successive runs count as steady when the later one needs at least this part of the CPU time.
const STEADY_RATIO: f64 = 0.9;
const RUN_COUNT_MAX: usize = 5;

/// Runs `work` at least twice, until the server's CPU time stops falling, and returns the last run.
///
/// # Errors
/// When a run fails.
pub(super) fn steady<T>(mut work: impl FnMut() -> Result<(T, Used)>) -> Result<(T, Used)> {
    let mut last = work()?;
    for _ in 1..RUN_COUNT_MAX {
        let before = std::mem::replace(&mut last, work()?);
        if last.1.cpu_seconds >= before.1.cpu_seconds * STEADY_RATIO {
            break;
        }
    }
    Ok(last)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of the run that counts.
    fn counted(cpu_seconds: &[f64]) -> usize {
        let mut runs = cpu_seconds.iter().zip(1..);
        let run = || {
            let (cpu_seconds, number) = runs.next().unwrap();
            Ok((number, Used { cpu_seconds: *cpu_seconds, ..Used::default() }))
        };
        steady(run).unwrap().0
    }

    #[test]
    fn the_first_run_that_is_no_longer_cheaper_counts() {
        assert_eq!(counted(&[1.0, 1.0, 1.0]), 2);
        assert_eq!(counted(&[3.5, 2.2, 1.9, 1.85, 1.0]), 4);
        assert_eq!(counted(&[32.0, 16.0, 8.0, 4.0, 2.0, 1.0]), RUN_COUNT_MAX);
    }
}
