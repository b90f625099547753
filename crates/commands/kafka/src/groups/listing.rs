//! Filters a list of groups, and formats the list as a table.

use client::admin::{GroupListing, GroupType};
use terminal::output::{Cell, Column, Layout, Table, Width};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Filter {
    /// Selects groups by type and by protocol. `None` matches any value.
    Of(Option<GroupType>, Option<String>),
    /// Selects groups of any type that have consumers or that only store offsets.
    Consumers,
}

impl Filter {
    pub(super) fn allows(&self, group: &GroupListing) -> bool {
        match self {
            Self::Consumers => {
                matches!(&*group.protocol_type, "" | "consumer")
                    || group.group_type == Some(GroupType::Consumer)
            }
            Self::Of(group_type, protocol) => {
                group_type.is_none_or(|wanted| group.group_type == Some(wanted))
                    && protocol.as_ref().is_none_or(|wanted| group.protocol_type == *wanted)
            }
        }
    }
}

/// A row for each group. All columns are as wide as the longest value.
pub(super) fn table(groups: &[GroupListing]) -> Table {
    let rows = groups.iter().map(|group| {
        let group_type = group.group_type.map(GroupType::name);
        vec![
            Cell::of(&*group.group_id),
            Cell::with_text(group_type, group_type.unwrap_or_default()),
            Cell::of(&*group.protocol_type),
        ]
    });
    let rows: Vec<_> = rows.collect();
    let lengths = rows.iter().flatten().map(|cell| cell.text().chars().count());
    let width = Width::Fixed(lengths.max().unwrap_or(0).max(20));
    Table {
        layout: Layout::Headed { before: "", separator: " ", behind_headings: "", behind_row: " " },
        columns: vec![
            Column::new("group", "GROUP", width),
            Column::new("type", "TYPE", width),
            Column::new("protocol", "PROTOCOL", width),
        ],
        rows,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(id: &str, group_type: GroupType, protocol: &str) -> GroupListing {
        let (group_id, protocol_type) = (id.to_owned(), protocol.to_owned());
        GroupListing { group_id, group_type: Some(group_type), protocol_type, state: None }
    }

    #[test]
    fn columns_are_as_wide_as_the_longest_id() {
        let expected = "\
GROUP                  TYPE                   PROTOCOL              
console-consumer-40888 Classic                consumer               
";
        let groups = vec![group("console-consumer-40888", GroupType::Classic, "consumer")];
        assert_eq!(table(&groups).text(), expected);
        let header = "GROUP                TYPE                 PROTOCOL            \n";
        assert_eq!(table(&[]).text(), header);
    }

    #[test]
    fn groups_of_consumers_are_of_several_types() {
        let check = |filter: &Filter, allowed: [bool; 4]| {
            let groups = [
                group("offsets", GroupType::Classic, ""),
                group("connect", GroupType::Classic, "connect"),
                group("new", GroupType::Consumer, "consumer"),
                group("share", GroupType::Share, "share"),
            ];
            assert_eq!(groups.map(|group| filter.allows(&group)), allowed);
        };
        check(&Filter::Consumers, [true, false, true, false]);
        check(&Filter::Of(None, None), [true; 4]);
        let classic = Some(GroupType::Classic);
        check(&Filter::Of(classic, None), [true, true, false, false]);
        let protocol = Some("connect".to_owned());
        check(&Filter::Of(None, protocol), [false, true, false, false]);
    }
}
