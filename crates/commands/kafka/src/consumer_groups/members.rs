//! `--describe --members`: the members of a group and their assignments.

use std::collections::{BTreeMap, BTreeSet};

use client::TopicPartition;
use client::admin::{ConsumerGroupDescription, MemberDescription};
use serde_json::Value;
use terminal::json_line::{Object, array};
use terminal::output::{Cell, Column, Layout, MISSING, Table, Width};

use crate::support::json_fields::JsonFields;

#[derive(Debug)]
pub(super) struct Member {
    group: String,
    id: String,
    /// Empty for dynamic members.
    instance_id: String,
    host: String,
    client_id: String,
    /// The epochs of the member and of the group's target assignment.
    epochs: [Option<i32>; 2],
    /// The current and the target assignment. Each is `None` if the broker does not send it.
    assignments: [Option<BTreeSet<TopicPartition>>; 2],
    /// Whether the member uses the consumer protocol (KIP-848), if the broker reports that.
    is_upgraded: Option<bool>,
}

impl Member {
    pub(super) fn of(group: &ConsumerGroupDescription, member: &MemberDescription) -> Self {
        Self {
            group: group.group_id.clone(),
            id: member.member_id.clone(),
            instance_id: member.instance_id.clone().unwrap_or_default(),
            host: member.client_host.clone(),
            client_id: member.client_id.clone(),
            epochs: [member.member_epoch, group.assignment_epoch],
            assignments: [member.assignment.clone(), member.target_assignment.clone()],
            is_upgraded: member.is_upgraded,
        }
    }
}

/// The table of `--members`, for one group.
pub(super) fn table(members: &[Member], is_verbose: bool) -> Table {
    const FITTED: Width = Width::AtLeast(15);
    const FIXED: Width = Width::Fixed(15);
    let with_instances = members.iter().any(|member| !member.instance_id.is_empty());
    let mut types = members.iter().filter_map(|member| member.is_upgraded);
    let first_type = types.next();
    let is_migrating = types.any(|is_upgraded| Some(is_upgraded) != first_type);
    Table {
        layout: Layout::Headed {
            before: "\n",
            separator: " ",
            behind_headings: if is_verbose { "" } else { " " },
            behind_row: if is_verbose { "" } else { " " },
        },
        columns: vec![
            Column::new("group", "GROUP", FITTED),
            Column::of_ids("memberId", "CONSUMER-ID", FITTED),
            Column::new("groupInstanceId", "GROUP-INSTANCE-ID", Width::AtLeast(17))
                .in_text_if(with_instances),
            Column::new("host", "HOST", FITTED),
            Column::of_ids("clientId", "CLIENT-ID", FITTED),
            Column::text_only("#PARTITIONS", FIXED).essential(),
            Column::new("epoch", "CURRENT-EPOCH", FIXED).in_text_if(is_verbose),
            Column::new("assignment", "CURRENT-ASSIGNMENT", Width::AtLeast(20))
                .essential()
                .in_text_if(is_verbose),
            Column::new("targetEpoch", "TARGET-EPOCH", FIXED).in_text_if(is_verbose),
            Column::new("targetAssignment", "TARGET-ASSIGNMENT", Width::AtLeast(20))
                .in_text_if(is_verbose),
            Column::new("isUpgraded", "UPGRADED", Width::Fixed(0))
                .essential()
                .in_text_if(is_verbose && is_migrating),
        ],
        rows: members.iter().map(Member::cells).collect(),
    }
}

impl Member {
    fn cells(&self) -> Vec<Cell> {
        let instance_id = Some(&*self.instance_id).filter(|id| !id.is_empty());
        let [epoch, target_epoch] = self.epochs;
        let [assignment, target] = self.assignments.each_ref().map(assignment_cell);
        let partition_count = self.assignments[0].as_ref().map_or(0, BTreeSet::len);
        vec![
            Cell::of(self.group.as_str()),
            Cell::of(self.id.as_str()),
            Cell::with_text(instance_id, self.instance_id.as_str()),
            Cell::of(self.host.as_str()),
            Cell::of(self.client_id.as_str()),
            Cell::of(partition_count),
            Cell::of(epoch),
            assignment,
            Cell::of(target_epoch),
            target,
            Cell::of(self.is_upgraded),
        ]
    }
}

/// Returns a cell that shows the partitions as JSON objects, or as text such as `t:0,1;other:3`.
pub(crate) fn assignment_cell(partitions: &Option<BTreeSet<TopicPartition>>) -> Cell {
    let objects = partitions.iter().flatten().map(|it| Object::of_partition(it).finish());
    let json = match partitions {
        Some(_) => array(objects),
        None => Value::Null.to_string(),
    };
    Cell::of_json(json, assignment(partitions))
}

/// Formats partitions as `topic:0,1;other:3`.
fn assignment(partitions: &Option<BTreeSet<TopicPartition>>) -> String {
    let mut by_topic: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for TopicPartition { topic, partition: id } in partitions.iter().flatten() {
        by_topic.entry(topic).or_default().push(id.to_string());
    }
    if by_topic.is_empty() {
        return MISSING.to_owned();
    }
    let topics = by_topic.into_iter();
    let topics = topics.map(|(topic, ids)| format!("{topic}:{}", ids.join(",")));
    topics.collect::<Vec<_>>().join(";")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: &str, instance_id: &str, is_upgraded: Option<bool>) -> Member {
        Member {
            group: "g-consumer".to_owned(),
            id: id.to_owned(),
            instance_id: instance_id.to_owned(),
            host: "/127.0.0.1".to_owned(),
            client_id: "cc2".to_owned(),
            epochs: is_upgraded.map_or([None; 2], |_| [Some(2); 2]),
            assignments: [Some([0, 1, 2].map(|id| TopicPartition::new("t1", id)).into()), None],
            is_upgraded,
        }
    }

    #[test]
    fn the_table_has_the_columns_that_there_is_something_to_say_in() {
        let text = |members: &[Member], is_verbose| table(members, is_verbose).text();
        let plain = text(&[member("Xbve2-ofRqSX_m7Wi_ufXg", "", Some(true))], false);
        let expected = "
GROUP           CONSUMER-ID            HOST            CLIENT-ID       #PARTITIONS     \n\
g-consumer      Xbve2-ofRqSX_m7Wi_ufXg /127.0.0.1      cc2             3               \n";
        assert_eq!(plain, expected);
        let verbose = text(&[member("m", "", None)], true);
        let row = "g-consumer      m               /127.0.0.1      cc2             3               \
                   -               t1:0,1,2             -               -                   ";
        assert_eq!(verbose.lines().nth(2), Some(row));
        let both = [member("m", "i", Some(true)), member("n", "", Some(false))];
        let migrating = text(&both, true);
        let header = migrating.lines().nth(1).unwrap();
        assert!(header.contains(" GROUP-INSTANCE-ID HOST "), "{migrating}");
        assert!(header.ends_with("TARGET-ASSIGNMENT    UPGRADED"), "{migrating}");
        assert!(migrating.ends_with(" false\n"), "{migrating}");
    }

    #[test]
    fn what_nobody_says_of_a_member_is_null_in_json() {
        let mut member = member("m", "", None);
        member.assignments[0] = Some([TopicPartition::new("t1", 2)].into());
        let expected = r#"{"group":"g-consumer","memberId":"m","groupInstanceId":null,"#.to_owned()
            + r#""host":"/127.0.0.1","clientId":"cc2","epoch":null,"#
            + r#""assignment":[{"topic":"t1","partition":2}],"targetEpoch":null,"#
            + r#""targetAssignment":null,"isUpgraded":null}"#;
        let object = table(&[member], false).objects().next().unwrap();
        assert_eq!(object.finish(), expected);
    }
}
