//! Operations on the values of configuration keys (KIP-339), and the lists that result from them.

use std::collections::BTreeSet;

use protocol::Collect;

use super::counts;

/// The change of one key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConfigOperation {
    Set,
    Delete,
    /// See [`append_to_list`].
    Append,
    /// See [`subtract_from_list`].
    Subtract,
}

impl ConfigOperation {
    /// The operation with this number in requests.
    pub fn from_code(code: i8) -> Option<Self> {
        match code {
            0 => Some(Self::Set),
            1 => Some(Self::Delete),
            2 => Some(Self::Append),
            3 => Some(Self::Subtract),
            _ => None,
        }
    }

    /// The name as Kafka writes it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Set => "SET",
            Self::Delete => "DELETE",
            Self::Append => "APPEND",
            Self::Subtract => "SUBTRACT",
        }
    }
}

/// Adds those of `items` that the list does not have yet.
pub fn append_to_list(list: &str, items: &str) -> String {
    let mut parts = parts(list);
    let mut present: BTreeSet<&str> = parts.iter().copied().collect_set();
    parts.extend(items.split(',').filter(|item| present.insert(item)));
    parts.join(",")
}

/// Removes each of `items` once, as Kafka's controller does.
pub fn subtract_from_list(list: &str, items: &str) -> String {
    let mut parts = parts(list);
    let mut removals = counts(items.split(','));
    parts.retain(|part| {
        let Some(left) = removals.get_mut(part).filter(|left| **left > 0) else {
            return true;
        };
        *left -= 1;
        false
    });
    parts.join(",")
}

fn parts(list: &str) -> Vec<&str> {
    list.split(',').filter(|part| !part.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_have_the_numbers_of_the_protocol() {
        use ConfigOperation::{Append, Delete, Set, Subtract};
        for (number, operation) in (0..).zip([Set, Delete, Append, Subtract]) {
            assert_eq!(ConfigOperation::from_code(number), Some(operation));
        }
        for number in [i8::MIN, -1, 4, i8::MAX] {
            assert_eq!(ConfigOperation::from_code(number), None);
        }
    }

    #[test]
    fn items_are_appended_unless_the_list_has_them() {
        assert_eq!(append_to_list("", "a"), "a");
        assert_eq!(append_to_list("a,b", "c,a,c"), "a,b,c");
    }

    #[test]
    fn an_item_is_removed_once_for_each_mention() {
        assert_eq!(subtract_from_list("a,b,a", "a,x"), "b,a");
        assert_eq!(subtract_from_list("a,b,a", "a,a"), "b");
        assert_eq!(subtract_from_list("a", "a"), "");
    }
}
