//! Warnings before a risky action, and the question whether to continue.
//!
//! Invariant: only a person is asked. A script gets the warnings and continues, so its exit code
//! does not depend on them.

use std::io::{self, IsTerminal, Write};

use anyhow::{Context, Result, ensure};

use super::{Style, complain};
use crate::arguments::{OptionSpec, Values};

/// The option that skips the question.
pub const YES: OptionSpec =
    OptionSpec::flag("yes", "Continue after a warning without asking. Scripts are never asked.");

/// Prints the risks of an action. If there are any, asks at a terminal whether to continue.
///
/// # Errors
/// When the answer is not yes.
pub fn confirm(risks: &[String], values: &Values) -> Result<()> {
    for risk in risks {
        complain(&format!("WARN {risk}"), "WARN", Style::Warning);
    }
    if risks.is_empty() || values.has(YES.long) || !is_interactive() {
        return Ok(());
    }
    ask_to_continue()
}

/// Whether a person can see a question and answer it.
pub fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal() && io::stderr().is_terminal()
}

/// Asks the person at the terminal whether to continue.
///
/// # Errors
/// When the answer is not yes.
pub fn ask_to_continue() -> Result<()> {
    ensure!(ask("Continue?")?, "cancelled");
    Ok(())
}

/// Asks the person at the terminal a question, and returns whether the answer is yes.
///
/// # Errors
/// When the terminal cannot be read or written.
pub fn ask(question: &str) -> Result<bool> {
    write!(io::stderr(), "{question} [y/N] ")?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).context("read the answer")?;
    Ok(matches!(&*answer.trim().to_lowercase(), "y" | "yes"))
}
