//! Matches names of topics against a regular expression, with a bound on the work.
//!
//! This runs in the task of the coordinator, and all its groups wait. So the matcher is a lazy DFA,
//! which pays for a state once and not for each name, and it gives up when its states fill their
//! memory. Departs from Kafka, which takes as long as it takes, on a thread of its own.

use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::syntax;
use regex_automata::{Anchored, Input};

/// Room for a list of names as long as a record can hold, 32 KB, also if their case is ignored.
const PROGRAM_BYTES_MAX: usize = 4 << 20;
/// Room for a state for each character of such a list.
const STATES_BYTES_MAX: usize = 20 << 20;

pub(super) struct PatternMatcher {
    automaton: DFA,
    states: Cache,
}

impl PatternMatcher {
    /// The matcher for an expression in the syntax of the crate `regex`.
    pub(super) fn new(expression: &str) -> Result<Self, &'static str> {
        let program = thompson::Config::new()
            .utf8(false)
            .which_captures(WhichCaptures::None)
            .nfa_size_limit(Some(PROGRAM_BYTES_MAX));
        let states =
            DFA::config().cache_capacity(STATES_BYTES_MAX).minimum_cache_clear_count(Some(0));
        let automaton = DFA::builder()
            .syntax(syntax::Config::new().unicode(false).utf8(false))
            .thompson(program)
            .configure(states)
            .build(expression)
            .map_err(|_| "expression is too large")?;
        Ok(Self { states: automaton.create_cache(), automaton })
    }

    /// Whether the expression matches from the beginning of the name.
    ///
    /// # Errors
    /// This name and those before have taken too much work.
    pub(super) fn is_match(&mut self, name: &str) -> Result<bool, &'static str> {
        let input = Input::new(name).anchored(Anchored::Yes);
        let found = self.automaton.try_search_fwd(&mut self.states, &input);
        found.map(|found| found.is_some()).map_err(|_| "expression is too complex")
    }
}
