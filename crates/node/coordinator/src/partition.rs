//! The partition of `__consumer_offsets` that has a group.

pub use java::hash::partition_for;

#[cfg(test)]
mod tests {
    use super::*;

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
            assert_eq!(java::hash::string(group_id), hash, "{group_id}");
            assert_eq!(partition_for(group_id, 50), partition, "{group_id}");
        }
    }
}
