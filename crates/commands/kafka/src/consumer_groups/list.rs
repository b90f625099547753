//! Implements `--list`, which prints the groups and optionally their types and states.

use anyhow::Result;
use client::admin::{GroupListing, GroupType};
use client::exception::Exception;
use inspection::groups::ClusterGroups;
use terminal::arguments::Values;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use super::states::{State, state_cell};

pub(super) async fn run(
    groups: &ClusterGroups,
    values: &Values,
    out: &mut dyn Output,
) -> Result<()> {
    let (types, states) = (values.last("type"), values.last("state"));
    if types.is_none() && states.is_none() {
        let groups = groups.all().await?;
        let ids = groups.iter().map(|group| format!("{}\n", group.group_id));
        return Ok(out.rows(table(&groups, true, true).objects(), || ids.collect())?);
    }
    let wanted_types = wanted_types(types.unwrap_or_default())?;
    let wanted_states = wanted_states(states.unwrap_or_default())?;
    let wanted_states: Vec<&str> = wanted_states.iter().map(String::as_str).collect();
    let listed = groups.list(&wanted_types, &wanted_states).await?;
    Ok(out.table(&table(&listed, types.is_some(), states.is_some()))?)
}

fn wanted_types(text: &str) -> Result<Vec<GroupType>, Exception> {
    let is_valid = |it: &GroupType| matches!(it, GroupType::Classic | GroupType::Consumer);
    let names = text.split(',').filter(|_| !text.is_empty());
    if let Some(types) = names.map(|name| GroupType::parse(name.trim()).filter(is_valid)).collect()
    {
        return Ok(types);
    }
    let valid = "Valid types are: Classic, Consumer";
    Err(Exception::illegal_argument(format!("Invalid types list '{text}'. {valid}")))
}

fn wanted_states(text: &str) -> Result<Vec<String>, Exception> {
    if text.is_empty() {
        return Ok(Vec::new());
    }
    let states = text.split(',').map(|name| State::parse(name.trim()));
    let states: Option<Vec<State>> = states.collect();
    match states {
        Some(states) => Ok(states.iter().map(ToString::to_string).collect()),
        None => {
            let valid = State::ALL.map(|state| state.to_string()).join(", ");
            let message = format!("Invalid state list '{text}'. Valid states are: {valid}");
            Err(Exception::illegal_argument(message))
        }
    }
}

/// Returns `None` if the broker sends no state, or a state that this tool does not know.
fn state(group: &GroupListing) -> Option<State> {
    group.state.as_deref().and_then(State::parse)
}

fn table(groups: &[GroupListing], with_types: bool, with_states: bool) -> Table {
    let lengths = groups.iter().map(|group| group.group_id.chars().count());
    let width = lengths.max().unwrap_or(0).max(15) + 10;
    let rows = groups.iter().map(|group| {
        let group_type = group.group_type.map(GroupType::name);
        let state = state(group).map(|state| state.to_string());
        vec![
            Cell::of(group.group_id.as_str()),
            Cell::with_text(group_type, group_type.unwrap_or("Unknown")),
            Cell::of(group.protocol_type.as_str()),
            state_cell(state.as_deref()),
        ]
    });
    Table {
        layout: Layout::HEADED_AT_ONCE,
        columns: vec![
            Column::new("group", "GROUP", Width::Fixed(width)),
            Column::new("type", "TYPE", Width::Fixed(20)).in_text_if(with_types),
            Column::json_only("protocol"),
            Column::new("state", "STATE", Width::Fixed(20)).in_text_if(with_states),
        ],
        rows: rows.collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_and_states_are_lists_of_names_in_any_case() {
        assert_eq!(
            wanted_types("Classic, CONSUMER").unwrap(),
            [GroupType::Classic, GroupType::Consumer]
        );
        assert_eq!(wanted_types("").unwrap(), []);
        let refusal = wanted_types("share").unwrap_err().message;
        let expected = "Invalid types list 'share'. Valid types are: Classic, Consumer";
        assert_eq!(refusal, expected);
        assert_eq!(wanted_states("stable,EMPTY").unwrap(), ["Stable", "Empty"]);
        let refusal = wanted_states("fine").unwrap_err().message;
        assert!(refusal.starts_with("Invalid state list 'fine'. Valid states are: "), "{refusal}");
    }

    #[test]
    fn without_groups_there_is_the_header() {
        let header = "GROUP                     TYPE                 STATE               \n";
        assert_eq!(table(&[], true, true).text(), header);
        assert_eq!(
            table(&[], false, true).text(),
            "GROUP                     STATE               \n"
        );
    }
}
