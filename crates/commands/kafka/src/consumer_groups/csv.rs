//! Writes the CSV format of `--export`, and reads it for `--from-file`. A line has a topic, a
//! partition and an offset. The line starts with the group unless exactly one group is selected.

use anyhow::{Result, anyhow, bail};
use client::TopicPartition;

use super::plan::Plan;

pub(super) fn write(plan: &Plan, with_groups: bool) -> String {
    let mut text = String::new();
    for (group, offsets) in plan {
        for (TopicPartition { topic, partition: id }, offset) in offsets {
            if with_groups {
                text.push_str(&format!("{},", quote(group)));
            }
            text.push_str(&format!("{},{id},{offset}\n", quote(topic)));
        }
    }
    text
}

/// A line of a file of offsets. Its `number` counts from 1.
pub struct OffsetLine {
    pub number: usize,
    pub group: String,
    pub partition: TopicPartition,
    pub offset: i64,
}

/// Parses a plan. Of several lines for one partition, the last counts.
pub(crate) fn read(text: &str, only_group: Option<&str>) -> Result<Plan> {
    let mut plan = Plan::new();
    for OffsetLine { group, partition, offset, .. } in lines(text, only_group)? {
        plan.entry(group).or_default().insert(partition, offset);
    }
    Ok(plan)
}

/// Parses a file. Lines without a group belong to `only_group`. Spreadsheets may export semicolons
/// or tabs as separators, trailing empty values and empty lines, so all of these are accepted.
///
/// # Errors
/// Fails if a line is malformed, or if the file has no offsets.
pub fn lines(text: &str, only_group: Option<&str>) -> Result<Vec<OffsetLine>> {
    let first = text.lines().find(|line| !line.trim().is_empty());
    let first = first.unwrap_or_default();
    let has_values = |separator: &char| matches!(values(first, *separator).len(), 3 | 4);
    let separator = [',', ';', '\t'].into_iter().find(has_values);
    let separator = separator.unwrap_or(',');
    let only_group = only_group.filter(|_| values(first, separator).len() != 4);
    let mut plan = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let values = values(line, separator);
        let mut values = values.iter().map(|value| value.trim());
        if values.len() == 0 {
            continue;
        }
        let what = || format!("read plan: line {}", index + 1);
        let group = only_group.or_else(|| values.next()).unwrap_or_default();
        let (Some(topic), Some(id), Some(offset), None) =
            (values.next(), values.next(), values.next(), values.next())
        else {
            let group = if only_group.is_some() { "" } else { "GROUP," };
            bail!("{}: expected {group}TOPIC,PARTITION,OFFSET, found `{line}`", what());
        };
        let number = |name, text: &str| format!("{}: {name} `{text}` is not a number", what());
        let id = id.parse().map_err(|_| anyhow!(number("partition", id)))?;
        let offset = offset.parse().map_err(|_| anyhow!(number("offset", offset)))?;
        let (group, partition) = (group.to_owned(), TopicPartition::new(topic, id));
        plan.push(OffsetLine { number: index + 1, group, partition, offset });
    }
    if plan.is_empty() {
        bail!("read plan: the file is empty");
    }
    Ok(plan)
}

/// Returns the number of the first line that names `partition` for `group`.
pub(super) fn line_of(text: &str, group: &str, partition: &TopicPartition) -> Option<usize> {
    let mut lines = lines(text, Some(group)).ok()?.into_iter();
    lines.find(|line| line.group == group && line.partition == *partition).map(|line| line.number)
}

/// Quotes a value if it is long or may contain special characters, as Kafka's tool does.
fn quote(value: &str) -> String {
    const LENGTH_MAX: usize = 24;
    if value.len() <= LENGTH_MAX && value.chars().all(|character| character >= '-') {
        return value.to_owned();
    }
    format!("\"{}\"", value.replace('"', "\"\""))
}

/// Splits a line into its values, and drops trailing empty values.
fn values(line: &str, separator: char) -> Vec<String> {
    let mut values = vec![String::new()];
    let mut is_quoted = false;
    let mut characters = line.chars().peekable();
    while let Some(character) = characters.next() {
        let length = values.last().map_or(0, String::len);
        match character {
            '"' if is_quoted && characters.peek() == Some(&'"') => {
                characters.next();
                push(&mut values, '"');
            }
            '"' if is_quoted || length == 0 => is_quoted = !is_quoted,
            _ if character == separator && !is_quoted => values.push(String::new()),
            _ => push(&mut values, character),
        }
    }
    while values.last().is_some_and(|value| value.trim().is_empty()) {
        values.pop();
    }
    values
}

fn push(values: &mut [String], character: char) {
    if let Some(value) = values.last_mut() {
        value.push(character);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn plan(group: &str) -> Plan {
        let topics = ["t1", "a-topic-with-quite-a-long-name"];
        let offsets = topics.map(|topic| (TopicPartition::new(topic, 2), 61));
        BTreeMap::from([(group.to_owned(), BTreeMap::from(offsets))])
    }

    #[test]
    fn what_is_written_is_read_again() {
        for group in ["g", "a, \"strange\" group"] {
            for with_groups in [true, false] {
                let text = write(&plan(group), with_groups);
                assert_eq!(read(&text, Some(group)).unwrap(), plan(group), "{text}");
            }
        }
        let text = write(&plan("g"), false);
        assert_eq!(text, "\"a-topic-with-quite-a-long-name\",2,61\nt1,2,61\n");
        let text = write(&plan("a, \"b\""), true);
        assert!(text.ends_with("\"a, \"\"b\"\"\",t1,2,61\n"), "{text}");
    }

    #[test]
    fn files_of_spreadsheets_are_read() {
        let expected = read("orders,0,7\norders,1,8\n", Some("g")).unwrap();
        for text in [
            "orders,0,7,\norders,1,8,,\n",
            "orders;0;7\r\norders;1;8\r\n",
            "orders\t0\t7\norders\t1\t8",
            "orders,0,7\n\norders,1,8\n,,\n\n",
            "\"orders\", 0, 7\norders,1,8",
        ] {
            assert_eq!(read(text, Some("g")).unwrap(), expected, "{text}");
        }
    }

    #[test]
    fn a_refusal_names_the_line_and_what_is_wrong() {
        let refusal = |text| read(text, Some("g")).unwrap_err().to_string();
        let expected = "read plan: line 1: partition `partition` is not a number";
        assert_eq!(refusal("topic,partition,offset\nt,0,5"), expected);
        let expected = "read plan: line 2: expected TOPIC,PARTITION,OFFSET, found `t,1`";
        assert_eq!(refusal("t,0,5\nt,1"), expected);
        let expected = "read plan: line 1: expected TOPIC,PARTITION,OFFSET, found `t,0`";
        assert_eq!(refusal("t,0"), expected);
        assert_eq!(refusal(""), "read plan: the file is empty");
    }

    #[test]
    fn lines_that_are_none_are_refused() {
        for bad in ["", "t1,0", "t1,x,5", "t1,0,y", "g,t1,0,1,2", "t1,0,5\nt1,1"] {
            assert!(read(bad, Some("g")).is_err(), "{bad}");
        }
        assert!(read("t1,0,5", None).is_err());
        assert!(read("g,t1,0,5\r\n", None).is_ok());
    }
}
