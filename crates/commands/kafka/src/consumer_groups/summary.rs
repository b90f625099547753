//! Implements `--describe --state`, which summarizes a group in one row.

use client::admin::ConsumerGroupDescription;
use client::{Address, Node};
use terminal::json_line::Object;
use terminal::output::{Cell, Column, Layout, Table, Width};

use super::states::state_cell;

#[derive(Debug)]
pub(super) struct Summary {
    group: String,
    coordinator: Node,
    strategy: Option<String>,
    state: String,
    /// The epochs of the group and of its target assignment.
    epochs: [Option<i32>; 2],
    member_count: usize,
}

impl Summary {
    pub(super) fn of(group: &ConsumerGroupDescription) -> Self {
        Self {
            group: group.group_id.clone(),
            coordinator: group.coordinator.clone(),
            strategy: Some(group.assignor.clone()).filter(|name| !name.is_empty()),
            state: group.state.clone(),
            epochs: [group.group_epoch, group.assignment_epoch],
            member_count: group.members.len(),
        }
    }

    pub(super) fn table(&self, is_verbose: bool) -> Table {
        let [epoch, target_epoch] = self.epochs;
        Table {
            layout: Layout::HEADED,
            columns: vec![
                Column::new("group", "GROUP", Width::AtLeast(15)),
                Column::new("coordinator", "COORDINATOR (ID)", Width::AtLeast(25)),
                Column::new("assignmentStrategy", "ASSIGNMENT-STRATEGY", Width::Fixed(20)),
                Column::new("state", "STATE", Width::Fixed(20)).essential(),
                Column::new("epoch", "GROUP-EPOCH", Width::Fixed(15)).in_text_if(is_verbose),
                Column::new("targetEpoch", "TARGET-ASSIGNMENT-EPOCH", Width::Fixed(25))
                    .in_text_if(is_verbose),
                Column::new("memberCount", "#MEMBERS", Width::Fixed(0)).essential(),
            ],
            rows: vec![vec![
                Cell::of(self.group.as_str()),
                coordinator_cell(&self.coordinator),
                Cell::of(self.strategy.as_deref()),
                state_cell(Some(&self.state)),
                Cell::of(epoch),
                Cell::of(target_epoch),
                Cell::of(self.member_count),
            ]],
        }
    }
}

pub(crate) fn coordinator_cell(coordinator: &Node) -> Cell {
    let Node { id, address: Address { host, port }, .. } = coordinator;
    let json = Object::new().with("id", *id).with("host", host.as_str()).with("port", *port);
    Cell::of_json(json.finish(), format!("{host}:{port}  ({id})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary() -> Summary {
        Summary {
            group: "g-consumer".to_owned(),
            coordinator: Node { id: 1, address: Address::new("127.0.0.1", 29092), rack: None },
            strategy: Some("uniform".to_owned()),
            state: "Stable".to_owned(),
            epochs: [Some(2); 2],
            member_count: 1,
        }
    }

    #[test]
    fn the_row_stands_under_its_header() {
        let expected = "
GROUP           COORDINATOR (ID)          ASSIGNMENT-STRATEGY  STATE                #MEMBERS
g-consumer      127.0.0.1:29092  (1)      uniform              Stable               1
";
        assert_eq!(summary().table(false).text(), expected);
        let verbose = summary().table(true).text();
        let header = verbose.lines().nth(1).unwrap();
        let end = "STATE                GROUP-EPOCH     TARGET-ASSIGNMENT-EPOCH   #MEMBERS";
        assert!(header.ends_with(end), "{verbose}");
        let end = "Stable               2               2                         1\n";
        assert!(verbose.ends_with(end), "{verbose}");
    }

    #[test]
    fn what_is_missing_is_null_in_json() {
        let object = |summary: Summary| {
            let table = summary.table(false);
            table.objects().next().unwrap().finish()
        };
        let expected = r#"{"group":"g-consumer","coordinator":{"id":1,"host":"127.0.0.1","#
            .to_owned()
            + r#""port":29092},"assignmentStrategy":"uniform","state":"Stable","epoch":2,"#
            + r#""targetEpoch":2,"memberCount":1}"#;
        assert_eq!(object(summary()), expected);
        let unknown = Summary { strategy: None, epochs: [None; 2], ..summary() };
        let end = r#""assignmentStrategy":null,"state":"Stable","epoch":null,"targetEpoch":null,"#;
        let unknown = object(unknown);
        assert!(unknown.contains(end), "{unknown}");
    }
}
