//! The regular expression by which ListTransactions filters transactional ids (KIP-1152).
//!
//! The matcher is a lazy DFA, so the work for each id is linear in its length once the states
//! exist, and it gives up when the states fill their memory. Departs from Kafka, which has no
//! bound. The matcher of consumer groups does not fit: unlike topic names, ids are not ASCII.

use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::syntax;
use regex_automata::{Anchored, Input};
use thiserror::Error;

use super::views::ListedTransaction;

/// Room for `\w{36}`, whose class has all the letters of Unicode.
const PROGRAM_BYTES_MAX: usize = 1 << 20;
const STATES_BYTES_MAX: usize = 2 << 20;
/// The parser expands each `\w` to kilobytes before the size of the program is known.
const WORD_CLASSES_MAX: usize = 100;

/// A pattern for whole transactional ids.
#[derive(Debug)]
pub struct TransactionalIdPattern {
    automaton: DFA,
    states: Cache,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("match transactional ids: the pattern is malformed or too complex")]
pub struct InvalidPattern;

impl TransactionalIdPattern {
    /// # Errors
    /// When the pattern is malformed or too large.
    pub fn new(pattern: &str) -> Result<Self, InvalidPattern> {
        let classes = pattern.split('\\').skip(1).filter(|rest| rest.starts_with(['w', 'W']));
        if classes.count() > WORD_CLASSES_MAX {
            return Err(InvalidPattern);
        }
        // Parsed alone first: `a)|(b` would escape from the anchors.
        syntax::parse(pattern).map_err(|_| InvalidPattern)?;
        let program = thompson::Config::new().nfa_size_limit(Some(PROGRAM_BYTES_MAX));
        let states = DFA::config().cache_capacity(STATES_BYTES_MAX).unicode_word_boundary(true);
        let automaton = DFA::builder()
            .thompson(program.which_captures(WhichCaptures::None))
            .configure(states.minimum_cache_clear_count(Some(0)))
            .build(&format!(r"(?:{pattern})\z"))
            .map_err(|_| InvalidPattern)?;
        Ok(Self { states: automaton.create_cache(), automaton })
    }

    /// Keeps the transactions whose ids match.
    ///
    /// # Errors
    /// When matching takes too much work, or `\b` meets an id that is not ASCII.
    pub fn retain_matches(
        &mut self,
        transactions: &mut Vec<ListedTransaction>,
    ) -> Result<(), InvalidPattern> {
        for transaction in std::mem::take(transactions) {
            let id = Input::new(transaction.transactional_id.as_str()).anchored(Anchored::Yes);
            let found = self.automaton.try_search_fwd(&mut self.states, &id);
            if found.map_err(|_| InvalidPattern)?.is_some() {
                transactions.push(transaction);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::transactions::TransactionState;
    use protocol::ids::ProducerId;

    fn matches<T: AsRef<str>>(pattern: &str, ids: &[T]) -> Result<Vec<String>, InvalidPattern> {
        let listed = ids.iter().map(|id| ListedTransaction {
            transactional_id: id.as_ref().into(),
            producer_id: ProducerId(1),
            state: TransactionState::Empty,
        });
        let mut listed = listed.collect();
        TransactionalIdPattern::new(pattern)?.retain_matches(&mut listed)?;
        Ok(listed.iter().map(|it| it.transactional_id.to_string()).collect())
    }

    #[test]
    fn a_pattern_matches_whole_ids() {
        let ids = ["shop", "shop-1", "my-shop", "käse"];
        assert_eq!(matches("shop|shop-.", &ids).unwrap(), ["shop", "shop-1"]);
        assert_eq!(matches(r"\w{4}", &ids).unwrap(), ["shop", "käse"]);
        assert_eq!(matches(r"\w{36}", &["a".repeat(36)]).unwrap().len(), 1);
        assert_eq!(matches("my)|(x", &ids), Err(InvalidPattern));
    }

    #[test]
    fn a_pattern_that_takes_too_much_work_is_rejected() {
        let ids: Vec<String> = (0..3_000_u64).map(|n| format!("{:b}", n * 0x9E37_79B9)).collect();
        assert_eq!(matches(".*", &ids).unwrap().len(), ids.len());
        let large = "(?-u:(?:(?:[0-9a-z-]?){1000}){20}[0-4][0-9]{12}x)";
        assert_eq!(matches(large, &ids), Err(InvalidPattern));
        assert_eq!(matches(&format!("[{}]", r"\w".repeat(16_000)), &ids), Err(InvalidPattern));
        assert_eq!(matches("[01]*1[01]{24}", &ids), Err(InvalidPattern));
    }
}
