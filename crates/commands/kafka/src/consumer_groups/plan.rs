//! Defines the plan of an offset reset, and formats the plan as a table.

use std::collections::BTreeMap;

use client::TopicPartition;
use terminal::output::{Cell, Column, Layout, Table, Width};

/// The new offset of each partition, by group.
pub(super) type Plan = BTreeMap<String, BTreeMap<TopicPartition, i64>>;

/// Returns a table with a row for each partition of each group.
pub fn table(plan: &Plan) -> Table {
    let rows = plan.iter().flat_map(|(group, offsets)| {
        offsets.iter().map(move |(TopicPartition { topic, partition: id }, offset)| {
            let names = [group, topic].map(|name| Cell::of(name.as_str()));
            names.into_iter().chain([Cell::of(*id), Cell::of(*offset)]).collect()
        })
    });
    Table {
        layout: Layout::HEADED,
        columns: vec![
            Column::new("group", "GROUP", Width::AtLeast(15)),
            Column::new("topic", "TOPIC", Width::AtLeast(15)),
            Column::new("partition", "PARTITION", Width::Fixed(10)),
            Column::new("offset", "NEW-OFFSET", Width::Fixed(0)).essential(),
        ],
        rows: rows.collect(),
    }
}

#[cfg(test)]
mod tests {
    use terminal::json_line::Object;

    use super::*;

    #[test]
    fn the_new_offsets_are_a_table() {
        let offsets = [0, 1].map(|id| (TopicPartition::new("t1", id), 3));
        let plan = BTreeMap::from([("g-inc".to_owned(), BTreeMap::from(offsets))]);
        let expected = "
GROUP           TOPIC           PARTITION  NEW-OFFSET
g-inc           t1              0          3
g-inc           t1              1          3
";
        assert_eq!(table(&plan).text(), expected);
        let objects: Vec<_> = table(&plan).objects().map(Object::finish).collect();
        let expected = [0, 1]
            .map(|id| format!(r#"{{"group":"g-inc","topic":"t1","partition":{id},"offset":3}}"#));
        assert_eq!(objects, expected);
    }
}
