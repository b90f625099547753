//! Formats log directories for a terminal, with a row for each directory and a row for each replica
//! of the topics that the user named.

use std::collections::BTreeSet;

use terminal::Style;
use terminal::measures::bytes;
use terminal::output::{Cell, Column, Layout, Table};

use super::listing::{Brokers, replicas_of};

/// Builds the tables. If `topics` is empty, the sums cover all topics and no replica is listed.
pub(super) fn of(brokers: &Brokers, topics: &BTreeSet<String>) -> Vec<Table> {
    let (mut directories, mut replicas) = (Vec::new(), Vec::new());
    for (broker, by_path) in brokers {
        for (path, directory) in by_path {
            let is_offline = directory.is_err();
            let sizes = replicas_of(directory, topics).map(|(_, replica)| replica.size_bytes);
            directories.push(vec![
                Cell::of(*broker),
                Cell::of(path.as_str()),
                Cell::of(if is_offline { "offline" } else { "online" })
                    .mark(Style::Failure, is_offline),
                Cell::of(replicas_of(directory, topics).count()),
                size(Some(sizes.fold(0, i64::saturating_add)).filter(|_| !is_offline)),
                size(directory.as_ref().ok().and_then(|it| it.usable_bytes)),
                size(directory.as_ref().ok().and_then(|it| it.total_bytes)),
            ]);
            for (partition, replica) in
                replicas_of(directory, topics).filter(|_| !topics.is_empty())
            {
                let future = if replica.is_future { " (future)" } else { "" };
                replicas.push(vec![
                    Cell::of(partition.to_string() + future),
                    Cell::of(*broker),
                    Cell::of(path.as_str()),
                    size(Some(replica.size_bytes)),
                    Cell::of(replica.offset_lag),
                ]);
            }
        }
    }
    let headings = ["BROKER", "LOG-DIR", "STATE", "REPLICAS", "SIZE", "DISK-FREE", "DISK-TOTAL"];
    let mut tables = vec![table(Layout::HEADED_AT_ONCE, &headings, directories)];
    if !replicas.is_empty() {
        let headings = ["PARTITION", "BROKER", "LOG-DIR", "SIZE", "OFFSET-LAG"];
        tables.push(table(Layout::HEADED, &headings, replicas));
    }
    tables
}

fn size(byte_count: Option<i64>) -> Cell {
    Cell::of(byte_count.and_then(|count| count.try_into().ok()).map(bytes))
}

fn table(layout: Layout, headings: &[&'static str], rows: Vec<Vec<Cell>>) -> Table {
    let columns = headings.iter().map(|heading| Column::fitted("", heading));
    Table { layout, columns: columns.collect(), rows }
}

#[cfg(test)]
mod tests {
    use client::TopicPartition;
    use client::admin::{LogDirDescription, ReplicaInfo};
    use client::exception::Exception;

    use super::*;

    #[test]
    fn directories_have_sums_and_named_topics_have_replicas() {
        let replica = ReplicaInfo { size_bytes: 1024, offset_lag: 0, is_future: false };
        let replicas = ["a", "b"].map(|topic| (TopicPartition::new(topic, 0), replica)).into();
        let online =
            Ok(LogDirDescription { replicas, total_bytes: None, usable_bytes: Some(1 << 30) });
        let offline = Err(Exception::illegal_argument("lost"));
        let brokers = [(1, [("/a".to_owned(), online), ("/b".to_owned(), offline)].into())].into();
        let lines = |topics: &[&str]| {
            let topics = topics.iter().map(|&topic| topic.to_owned()).collect();
            let text: String = of(&brokers, &topics).iter().map(Table::text).collect();
            text.lines().map(|line| line.trim_end().to_owned()).collect::<Vec<_>>()
        };
        let all = [
            "BROKER LOG-DIR STATE   REPLICAS SIZE    DISK-FREE DISK-TOTAL",
            "1      /a      online  2        2.0 KiB 1.0 GiB   -",
            "1      /b      offline 0        -       -         -",
        ];
        assert_eq!(lines(&[]), all);
        assert_eq!(lines(&["b"])[5..], ["b-0       1      /a      1.0 KiB 0"]);
    }
}
