//! `--describe --offsets`: the committed offsets of a group, their lag, and the members that read
//! the partitions.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::TopicPartition;
use client::admin::{ConsumerGroupDescription, OffsetSpec};
use inspection::failure::execution_failure;
use inspection::groups::ClusterGroups;
use protocol::Collect;
use terminal::Style;
use terminal::output::{Cell, Column, Layout, Table, Width};

/// The offsets and the consumer of one partition in a group.
#[derive(Debug)]
pub struct Row {
    partition: TopicPartition,
    leader_epoch: Option<i32>,
    offset: Option<i64>,
    end_offset: Option<i64>,
    /// The member id, host and client id of the consumer, or `None` if the partition is unassigned.
    reader: Option<[String; 3]>,
}

/// Returns a row for each partition of a group. The rows are grouped by member, starting with the
/// member that has the most partitions. Unassigned partitions come last.
pub async fn rows(groups: &ClusterGroups, group: &ConsumerGroupDescription) -> Result<Vec<Row>> {
    let committed = groups.committed_offsets(&group.group_id).await?;
    let mut members: Vec<_> =
        group.members.iter().map(|it| (it, it.assignment.clone().unwrap_or_default())).collect();
    members.retain(|(_, assigned)| !assigned.is_empty());
    members.sort_by_key(|(_, assigned)| std::cmp::Reverse(assigned.len()));
    let read: BTreeSet<TopicPartition> =
        members.iter().flat_map(|(_, it)| it.clone()).collect_set();
    let all: BTreeSet<TopicPartition> = committed.keys().chain(&read).cloned().collect_set();
    let ends = end_offsets(groups, &all).await?;
    let row = |partition: TopicPartition, reader: Option<[String; 3]>| {
        let offset = committed.get(&partition);
        Row {
            leader_epoch: offset.and_then(|offset| offset.leader_epoch),
            offset: offset.map(|offset| offset.offset),
            end_offset: ends.get(&partition).copied().flatten(),
            partition,
            reader,
        }
    };
    let mut rows = Vec::new();
    for (member, assigned) in members {
        let reader = [&member.member_id, &member.client_host, &member.client_id].map(String::clone);
        rows.extend(assigned.into_iter().map(|it| row(it, Some(reader.clone()))));
    }
    let unread = committed.keys().filter(|partition| !read.contains(partition));
    rows.extend(unread.map(|partition| row(partition.clone(), None)));
    Ok(rows)
}

/// The table of `--offsets`, for one group.
pub fn table(group: &str, rows: &[Row], is_verbose: bool) -> Table {
    const FITTED: Width = Width::AtLeast(15);
    const FIXED: Width = Width::Fixed(15);
    Table {
        layout: Layout::HEADED,
        columns: vec![
            Column::new("group", "GROUP", FITTED),
            Column::new("topic", "TOPIC", FITTED),
            Column::new("partition", "PARTITION", Width::Fixed(10)).essential(),
            Column::new("leaderEpoch", "LEADER-EPOCH", FIXED).in_text_if(is_verbose),
            Column::new("offset", "CURRENT-OFFSET", FIXED),
            Column::new("logEndOffset", "LOG-END-OFFSET", FIXED),
            Column::new("lag", "LAG", FIXED).essential(),
            Column::of_ids("memberId", "CONSUMER-ID", FITTED),
            Column::new("host", "HOST", FITTED),
            Column::of_ids("clientId", "CLIENT-ID", Width::Fixed(0)),
        ],
        rows: rows.iter().map(|row| row.cells(group)).collect(),
    }
}

impl Row {
    fn cells(&self, group: &str) -> Vec<Cell> {
        let TopicPartition { topic, partition: id } = &self.partition;
        let reader = |field: usize| self.reader.as_ref().map(|reader| &*reader[field]);
        let offsets = self.offset.zip(self.end_offset);
        let lag = offsets.map(|(offset, end)| end - offset);
        vec![
            Cell::of(group),
            Cell::of(topic.as_str()),
            Cell::of(*id),
            Cell::of(self.leader_epoch),
            Cell::of(self.offset),
            Cell::of(self.end_offset),
            Cell::of(lag).mark(Style::Warning, lag.is_some_and(|lag| lag > 0)),
            Cell::of(reader(0)),
            Cell::of(reader(1)),
            Cell::of(reader(2)),
        ]
    }
}

/// The end offsets of the partitions that have a leader.
async fn end_offsets(
    groups: &ClusterGroups,
    partitions: &BTreeSet<TopicPartition>,
) -> Result<BTreeMap<TopicPartition, Option<i64>>> {
    let names = partitions.iter().map(|it| it.topic.clone()).collect_set();
    let topics = groups.topics(&names).await.map_err(execution_failure)?;
    let without_leader: BTreeSet<TopicPartition> = topics
        .iter()
        .flat_map(|(name, topic)| topic.partitions.iter().map(move |partition| (name, partition)))
        .filter(|(_, partition)| partition.leader.is_none())
        .map(|(name, partition)| TopicPartition::new(name, partition.index))
        .collect_set();
    let with_leader = partitions.difference(&without_leader);
    groups.offsets(with_leader, OffsetSpec::Latest).await
}

#[cfg(test)]
mod tests {
    use terminal::json_line::Object;

    use super::*;

    fn row(id: i32, offset: Option<i64>, end_offset: i64, reader: Option<&str>) -> Row {
        Row {
            partition: TopicPartition::new("t1", id),
            leader_epoch: reader.map(|_| 0),
            offset,
            end_offset: Some(end_offset),
            reader: reader.map(|id| [id, "/127.0.0.1", "cc2"].map(str::to_owned)),
        }
    }

    #[test]
    fn columns_are_as_wide_as_what_they_hold() {
        let rows = [row(0, Some(60), 62, Some("Xbve2-ofRqSX_m7Wi_ufXg")), row(1, None, 86, None)];
        let expected = "
GROUP           TOPIC           PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG             \
            CONSUMER-ID            HOST            CLIENT-ID
g-consumer      t1              0          60              62              2               \
            Xbve2-ofRqSX_m7Wi_ufXg /127.0.0.1      cc2
g-consumer      t1              1          -               86              -               \
            -                      -               -
";
        let table = |is_verbose| table("g-consumer", &rows, is_verbose);
        assert_eq!(table(false).text(), expected);
        let unread = r#"{"group":"g-consumer","topic":"t1","partition":1,"leaderEpoch":null,"#
            .to_owned()
            + r#""offset":null,"logEndOffset":86,"lag":null,"memberId":null,"host":null,"#
            + r#""clientId":null}"#;
        let objects: Vec<_> = table(false).objects().map(Object::finish).collect();
        assert_eq!(objects[1], unread);
        let lag = r#""offset":60,"logEndOffset":62,"lag":2,"memberId":"Xbve2-ofRqSX_m7Wi_ufXg","#;
        assert!(objects[0].contains(lag), "{objects:?}");
        let verbose = table(true).text();
        let line = "g-consumer      t1              0          0               60      ";
        assert!(verbose.lines().nth(2).unwrap().starts_with(line), "{verbose}");
    }
}
