//! Hash codes, and the iteration order of `HashMap` and `HashSet`.
//!
//! Java iterates by bucket, and within a bucket by insertion. Not reproduced: Java reorders a
//! bucket of more than eight keys, which takes deliberately colliding keys.

/// The capacity of `new HashMap<>()`.
pub const DEFAULT_CAPACITY: usize = 16;

/// As `String.hashCode`.
pub fn string(text: &str) -> i32 {
    polynomial(0, text.encode_utf16().map(i32::from))
}

/// Returns the partition of a coordinator's topic that has a key, such as a group's id. Kafka takes
/// the absolute value of the hash code, and 0 for the one code that has no absolute value.
///
/// # Panics
/// When `partition_count` is not positive.
#[must_use]
pub fn partition_for(key: &str, partition_count: i32) -> i32 {
    assert!(partition_count > 0, "a topic has at least one partition, not {partition_count}");
    string(key).checked_abs().unwrap_or(0) % partition_count
}

/// As `Long.hashCode`.
pub const fn long(number: i64) -> i32 {
    (number ^ (number >> 32)) as i32
}

/// As `Boolean.hashCode`.
pub const fn boolean(value: bool) -> i32 {
    if value { 1231 } else { 1237 }
}

/// As `List.hashCode` and `Objects.hash`, from the hash codes of the elements.
pub fn list(hashes: impl IntoIterator<Item = i32>) -> i32 {
    polynomial(1, hashes)
}

/// As `Set.hashCode` and `Map.hashCode`, from the hash codes of the elements or entries.
pub fn set(hashes: impl IntoIterator<Item = i32>) -> i32 {
    hashes.into_iter().fold(0, i32::wrapping_add)
}

/// Multiplies by 31 and adds, for each term.
pub fn polynomial(start: i32, terms: impl IntoIterator<Item = i32>) -> i32 {
    terms.into_iter().fold(start, |hash, term| hash.wrapping_mul(31).wrapping_add(term))
}

/// Sorts distinct items from insertion order into the iteration order of `new HashMap<>()`.
pub fn sort<T>(items: &mut [T], hash: impl Fn(&T) -> i32) {
    sort_with_capacity(items, DEFAULT_CAPACITY, hash);
}

/// As [`sort`], for `new HashMap<>(capacity)`. The capacity 0 gives the order of a copied map.
pub fn sort_with_capacity<T>(items: &mut [T], capacity: usize, hash: impl Fn(&T) -> i32) {
    let bucket_count = (items.len() * 4).div_ceil(3).max(capacity).next_power_of_two();
    items.sort_by_cached_key(|item| {
        let hash = hash(item).cast_unsigned();
        (hash ^ (hash >> 16)) as usize & (bucket_count - 1)
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_are_hashed_by_utf16_units() {
        assert_eq!(string("hello"), 99_162_322);
        assert_eq!(string("😀"), 0xd83d * 31 + 0xde00);
    }

    #[test]
    fn groups_go_where_java_puts_them() {
        // Group, Java's `hashCode()`, and the partition of fifty.
        let known = [
            ("", 0, 0),
            ("a", 97, 47),
            ("abc", 96_354, 4),
            ("hello", 99_162_322, 22),
            ("test-group", 627_841_412, 12),
            ("console-consumer-34488", 160_363_218, 18),
            ("gr\u{fc}n", 3_185_949, 49),
            ("\u{1f600}", 1_772_899, 49),
            ("my-group", -1906497762, 12),
            // The one hash that has no absolute value.
            ("polygenelubricants", i32::MIN, 0),
        ];
        for (group_id, hash, partition) in known {
            assert_eq!(string(group_id), hash, "{group_id}");
            assert_eq!(partition_for(group_id, 50), partition, "{group_id}");
        }
    }

    #[test]
    fn keys_are_ordered_by_bucket_and_then_by_insertion() {
        let mut keys = [17, 4, 1];
        sort(&mut keys, |key| *key);
        assert_eq!(keys, [17, 1, 4]);
        sort_with_capacity(&mut keys, 0, |key| *key);
        assert_eq!(keys, [4, 17, 1]);
    }
}
