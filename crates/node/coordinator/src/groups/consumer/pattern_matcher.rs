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
    /// The matcher for a pattern in the syntax of RE2J.
    pub(super) fn new(pattern: &str) -> Result<Self, &'static str> {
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
            .build(&java::re2j::translate(pattern)?)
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

#[cfg(test)]
mod tests {
    use super::*;

    const NAMES: [&str; 6] = ["orders", "Orders", "orders.eu-1", "a_b", "t1", "x"];

    /// Expressions with the names that RE2J 1.8 matches, or its error.
    const KNOWN: &[(&str, Result<&[&str], &str>)] = &[
        ("orders", Ok(&["orders"])),
        ("orders.*", Ok(&["orders", "orders.eu-1"])),
        ("ord", Ok(&[])),
        ("", Ok(&[])),
        (".*", Ok(&["orders", "Orders", "orders.eu-1", "a_b", "t1", "x"])),
        ("(?i)orders", Ok(&["orders", "Orders"])),
        ("[a-z]+", Ok(&["orders", "x"])),
        ("[[:alpha:]]+", Ok(&["orders", "Orders", "x"])),
        ("[[:^alpha:]]+", Ok(&[])),
        (r"\Qorders.eu\E.*", Ok(&["orders.eu-1"])),
        (r"\Qa_b", Ok(&["a_b"])),
        (r"\Qa\E", Ok(&[])),
        (r"a\_b", Ok(&["a_b"])),
        ("a{1}_b", Ok(&["a_b"])),
        ("x{", Ok(&[])),
        ("x{0,}", Ok(&["x"])),
        ("x{,2}", Ok(&[])),
        ("x{1001}", Err("invalid repeat count")),
        ("x**", Err("invalid nested repetition operator")),
        ("x*?", Ok(&["x"])),
        ("x*+", Err("invalid nested repetition operator")),
        ("x??", Ok(&["x"])),
        ("(?P<n>x)", Ok(&["x"])),
        ("(?<n>x)", Ok(&["x"])),
        ("(?=x)x", Err("invalid or unsupported Perl syntax")),
        (r"(x)\1", Err("invalid escape sequence")),
        (r"\x78", Ok(&["x"])),
        (r"\170", Ok(&["x"])),
        (r"\1", Err("invalid escape sequence")),
        (r"\pL+", Ok(&["orders", "Orders", "x"])),
        (r"\p{L}+", Ok(&["orders", "Orders", "x"])),
        (r"\p{Lu}.*", Ok(&["Orders"])),
        (r"\PL+", Ok(&[])),
        (r"\p{Latin}+", Ok(&["orders", "Orders", "x"])),
        (r"\p{Greek}+", Ok(&[])),
        (r"[\pL\d]+", Ok(&["orders", "Orders", "t1", "x"])),
        (r"[\PL]+", Ok(&[])),
        ("[^é]+", Ok(&["orders", "Orders", "orders.eu-1", "a_b", "t1", "x"])),
        ("é", Ok(&[])),
        ("[]x]", Ok(&["x"])),
        ("[x", Err("missing closing ]")),
        ("x]", Ok(&[])),
        ("(x", Err("missing closing )")),
        ("*x", Err("missing argument to repetition operator")),
        ("x|", Ok(&["x"])),
        ("|", Ok(&[])),
        ("[a-z&&[x]]", Ok(&[])),
        ("[x--y]", Err("invalid character class range")),
        (r"[a\-z]+", Ok(&[])),
        ("[z-a]", Err("invalid character class range")),
        (r"[\d-z]+", Ok(&[])),
        ("[a-]+", Ok(&[])),
        ("(?x)x", Err("invalid or unsupported Perl syntax")),
        ("(?U)x+", Ok(&["x"])),
        ("(?s-i:x)", Ok(&["x"])),
        ("(?i-s)X", Ok(&["x"])),
        (r"\bx\b", Ok(&["x"])),
        (r"\Ax\z", Ok(&["x"])),
        (r"\Z", Err("invalid escape sequence")),
        (r"\C", Err("invalid escape sequence")),
        ("^x$", Ok(&["x"])),
        ("(?m)^x$", Ok(&["x"])),
        (r"\w+", Ok(&["orders", "Orders", "a_b", "t1", "x"])),
        (r"\W", Ok(&[])),
        (r"\y", Err("invalid escape sequence")),
        ("x{2}{3}", Err("invalid nested repetition operator")),
        ("x{2}*", Err("invalid nested repetition operator")),
        ("(x*)*", Ok(&["x"])),
        ("(?:)*x", Ok(&["x"])),
        ("^*x", Ok(&["x"])),
        (r"\b+x", Ok(&["x"])),
        ("a.b", Ok(&["a_b"])),
        ("[[:foo:]]", Err("invalid character class range")),
        (r"\", Err("trailing backslash at end of expression")),
        (r"[\Qx\E]", Err("invalid escape sequence")),
        (r"\Q**\E|x", Ok(&["x"])),
        ("x(?i)", Ok(&["x"])),
        ("(?i", Err("invalid or unsupported Perl syntax")),
        ("(?P<n", Err("invalid named capture")),
        ("(?P=n)", Err("invalid or unsupported Perl syntax")),
        ("(?P<n>x)(?P<n>y)", Err("duplicate capture group name")),
        ("(?P<1>x)", Ok(&["x"])),
        (r"[a\]]", Ok(&[])),
        (r"\Q\E*x", Err("missing argument to repetition operator")),
        (r"[x-\d]", Err("invalid escape sequence")),
        (r"[\w-]+", Ok(&["orders", "Orders", "a_b", "t1", "x"])),
        (r"\p{^Lu}+", Ok(&["orders", "orders.eu-1", "a_b", "t1", "x"])),
        (r"\P{^Lu}+", Ok(&[])),
        (r"\p{^L}", Ok(&[])),
        (r"\pN", Ok(&[])),
        (r"t\p{Nd}", Ok(&["t1"])),
        (r"\p{Any}+", Ok(&["orders", "Orders", "orders.eu-1", "a_b", "t1", "x"])),
        ("[[:word:]]+", Ok(&["orders", "Orders", "a_b", "t1", "x"])),
        ("((((x))))", Ok(&["x"])),
        ("x{1,0}", Err("invalid repeat count")),
        ("x{1}?", Ok(&["x"])),
        (r"t\d", Ok(&["t1"])),
        (r"x\", Err("trailing backslash at end of expression")),
        ("(?i)[o-r]+DERS", Ok(&["orders", "Orders"])),
        (r"\_", Ok(&[])),
        ("#x", Ok(&[])),
        ("x y", Ok(&[])),
        (r"[\x{78}-\x{79}]", Ok(&["x"])),
        (r"\x{110000}", Err("invalid escape sequence")),
        (r"\x7", Err("invalid escape sequence")),
        (r"\07", Ok(&[])),
        (r"\a|x", Ok(&["x"])),
        (r"\e", Err("invalid escape sequence")),
    ];

    #[test]
    fn expressions_match_what_re2j_matches() {
        for (pattern, expected) in KNOWN {
            let matched = PatternMatcher::new(pattern).map(|mut matcher| {
                let names = NAMES.into_iter().filter(|name| matcher.is_match(name).unwrap());
                names.collect::<Vec<_>>()
            });
            assert_eq!(matched, expected.map(<[&str]>::to_vec), "{pattern}");
        }
    }
}
