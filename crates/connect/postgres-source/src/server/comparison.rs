//! Decides from two fingerprints which tables may hold other rows than their changes have shown.
//!
//! A `USING` clause can change the values and keep the type. It leaves new files and a new version
//! of the column, while `VACUUM FULL`, `CLUSTER` and `TRUNCATE` leave only new files.

use std::collections::{HashMap, HashSet};

use super::fingerprint::{Column, Fingerprint, Member, Table};
use crate::config::TableName;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// Dropped, or renamed to a name that is not captured.
    Gone,
    /// Another table had its name.
    Replaced,
    Renamed,
    /// It has its former name and owner, and one of them was different meanwhile.
    Restored,
    /// It is new, and these members, unless they are empty, have rows that were not streamed.
    Entered(Vec<u32>),
    /// These members have joined it, and may have rows.
    Attached(Vec<u32>),
    Detached,
    Unlogged,
    /// By `ALTER TABLE`, and no column explains it.
    Rewritten,
    Republished,
    Column(String, ColumnChange),
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum ColumnChange {
    Dropped,
    /// Has the former name.
    Renamed(String),
    Filled,
    NewType,
    /// An enum label or an attribute of its type has changed.
    NewParts,
    /// It has kept its type, which suggests a `USING` clause. The catalog does not record one.
    Rewritten,
    /// It was rewritten with a type that holds the same values.
    Widened,
}

pub(super) fn changes<'a>(
    former: &'a Fingerprint,
    current: &'a Fingerprint,
) -> Vec<(&'a TableName, Change)> {
    let by_id: HashMap<_, _> = former.tables.iter().map(|it| (it.id, it)).collect();
    let (former_names, current_names) = (names(former), names(current));
    let summarized = former.summarized_id();
    let mut found = Vec::new();
    for table in &current.tables {
        let changes = match by_id.get(&table.id) {
            Some(before) if before.name == table.name => table_changes(before, table),
            _ if former_names.contains(&table.name.quoted()) => vec![Change::Replaced],
            Some(_) => vec![Change::Renamed],
            None if table.id <= summarized => Vec::from_iter(members_if(
                table,
                |it| it.id > summarized && joined_with_rows(it),
                Change::Attached,
            )),
            None => Vec::from_iter(arrival(table, former.horizon)),
        };
        found.extend(changes.into_iter().map(|change| (&table.name, change)));
    }
    let ids: HashSet<_> = current.tables.iter().map(|it| it.id).collect();
    for table in &former.tables {
        if !ids.contains(&table.id) && !current_names.contains(&table.name.quoted()) {
            found.push((&table.name, Change::Gone));
        }
    }
    found
}

/// Whether a table that `former` has only a summary of may have changed.
pub(super) fn differs_from_summary(former: &Fingerprint, current: &Fingerprint) -> bool {
    former.summary.as_ref().is_some_and(|before| {
        let now = current.summarize(before.last_id);
        now.definitions != before.definitions
            || now.files != before.files && now.versions != before.versions
    })
}

/// The members with a new file and no TOAST table, of which only the rows show what replaced it.
pub(super) fn unexplained<'a>(
    former: &Fingerprint,
    current: &'a mut Fingerprint,
) -> Vec<&'a mut Member> {
    let files: HashSet<_> =
        former.tables.iter().flat_map(|it| &it.members).map(|it| it.file).collect();
    let summarized = former.summarized_id();
    let members = current.tables.iter_mut().flat_map(|it| &mut it.members);
    let members = members.filter(|it| it.toast == 0 && it.file != it.id && it.id > summarized);
    members.filter(|it| !files.contains(&it.file)).collect()
}

fn names(fingerprint: &Fingerprint) -> HashSet<String> {
    fingerprint.tables.iter().map(|it| it.name.quoted()).collect()
}

/// A table that has had its name and been published since its creation lacks no rows.
fn arrival(table: &Table, horizon: u32) -> Option<Change> {
    let is_old = horizon.wrapping_sub(table.created).cast_signed() > 0;
    let is_late = is_old || table.name_version != 0 || table.is_published_late;
    members_if(table, |it| is_late || joined_with_rows(it), Change::Entered)
}

/// For a new member. Its TOAST table is younger than its file if `ALTER TABLE` has rewritten it.
const fn joined_with_rows(member: &Member) -> bool {
    member.is_attached
        || member.has_rewritten_rows
        || member.file != member.id && member.toast > member.file
}

fn members_if(
    table: &Table,
    condition: impl Fn(&Member) -> bool,
    change: fn(Vec<u32>) -> Change,
) -> Option<Change> {
    let ids: Vec<_> = table.members.iter().filter(|it| condition(it)).map(|it| it.id).collect();
    (!ids.is_empty()).then(|| change(ids))
}

fn table_changes(former: &Table, table: &Table) -> Vec<Change> {
    let known: HashMap<_, _> = former.members.iter().map(|it| ((it.id, it.link), it)).collect();
    let before = |member: &Member| known.get(&(member.id, member.link)).copied();
    let kept: Vec<_> = table.members.iter().filter_map(|it| Some((before(it)?, it))).collect();
    let has_new_files = kept.iter().any(|(old, new)| old.file != new.file);
    let mut found = Vec::new();
    for (index, column) in table.columns.iter().enumerate() {
        found.extend(column_change(former.columns.get(index), column, has_new_files));
    }
    let explains_rewrite = |change: &Change| {
        use ColumnChange::{Filled, NewType, Rewritten, Widened};
        matches!(change, Change::Column(_, Filled | NewType | Rewritten | Widened))
    };
    let is_rewritten = kept.iter().any(|(old, new)| {
        new.has_rewritten_rows || old.toast != new.toast && old.toast.min(new.toast) != 0
    });
    if kept.iter().any(|(old, new)| old.is_logged != new.is_logged) {
        found.push(Change::Unlogged);
    } else if is_rewritten && !found.iter().any(explains_rewrite) {
        found.push(Change::Rewritten);
    }
    if kept.len() < former.members.len() {
        found.push(Change::Detached);
    }
    let is_attached = |it: &Member| before(it).is_none() && joined_with_rows(it);
    found.extend(members_if(table, is_attached, Change::Attached));
    if ![0, former.name_version].contains(&table.name_version) && table.owner == former.owner {
        found.push(Change::Restored);
    }
    if former.entries.iter().any(|it| !table.entries.contains(it)) {
        found.push(Change::Republished);
    }
    found
}

fn column_change(former: Option<&Column>, column: &Column, has_new_files: bool) -> Option<Change> {
    let Some(former) = former else {
        let is_filled = column.is_filled || column.has_default && has_new_files;
        return (is_filled && !column.name.is_empty())
            .then(|| Change::Column(column.name.clone(), ColumnChange::Filled));
    };
    if column.name.is_empty() {
        return (!former.name.is_empty())
            .then(|| Change::Column(former.name.clone(), ColumnChange::Dropped));
    }
    let change = if column.name != former.name {
        ColumnChange::Renamed(former.name.clone())
    } else if column.value_type() != former.value_type() {
        ColumnChange::NewType
    } else if former.parts.last().is_some_and(|it| !column.parts.contains(it)) {
        ColumnChange::NewParts
    } else if has_new_files
        && column.version != former.version
        && column.version_before_rewrite != Some(former.version)
    {
        match (column.type_id, column.modifier) == (former.type_id, former.modifier) {
            true => ColumnChange::Rewritten,
            false => ColumnChange::Widened,
        }
    } else {
        return None;
    };
    Some(Change::Column(column.name.clone(), change))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HORIZON: u32 = 100;

    fn member(id: u32) -> Member {
        Member { id, file: id, toast: id + 1, is_logged: true, ..Member::default() }
    }

    fn column(name: &str) -> Column {
        let name = name.to_owned();
        Column { name, type_id: 23, modifier: -1, parts: vec![1, 2], ..Column::default() }
    }

    fn table(name: &str, id: u32) -> Table {
        Table {
            name: TableName { schema: "public".to_owned(), table: name.to_owned() },
            id,
            owner: 10,
            name_version: 0,
            entries: vec![1],
            members: vec![member(id), member(id + 5)],
            columns: vec![column("a"), column("b")],
            created: HORIZON,
            is_published_late: false,
        }
    }

    fn fingerprint(tables: Vec<Table>) -> Fingerprint {
        Fingerprint { horizon: HORIZON, publication: Some(1), tables, summary: None }
    }

    /// Compares through an offset.
    fn compare(former: Vec<Table>, current: Vec<Table>) -> (Vec<Change>, bool) {
        let entry = fingerprint(former).entry();
        assert!(entry.len() < 1000);
        let (former, current) = (Fingerprint::parse(&entry).unwrap(), fingerprint(current));
        assert_eq!(former.entry(), entry, "a failed check stores the same entry");
        let changes = changes(&former, &current).into_iter().map(|(_, change)| change);
        (changes.collect(), differs_from_summary(&former, &current))
    }

    fn edited(mut table: Table, edit: impl FnOnce(&mut Table)) -> Vec<Table> {
        edit(&mut table);
        vec![table]
    }

    fn after(edit: impl FnOnce(&mut Table)) -> Vec<Change> {
        compare(vec![table("t", 10)], edited(table("t", 10), edit)).0
    }

    fn of_b(change: ColumnChange) -> [Change; 1] {
        [Change::Column("b".to_owned(), change)]
    }

    #[test]
    fn changes_that_keep_the_rows_are_not_reported() {
        assert_eq!(after(|_| ()), []);
        assert_eq!(after(|t| t.members[0].file = 99), []);
        assert_eq!(after(|t| t.members.push(member(20))), []);
        assert_eq!(after(|t| t.columns[1].version = 9), []);
        assert_eq!(after(|t| t.columns[1].type_id = 20), []);
        assert_eq!(after(|t| t.columns[1].parts.push(3)), []);
        assert_eq!(after(|t| t.columns.push(Column { has_default: true, ..column("c") })), []);
        assert_eq!(after(|t| t.entries.push(2)), []);
        assert_eq!(after(|t| (t.name_version, t.owner) = (9, 11)), []);
    }

    #[test]
    fn a_change_of_a_column_is_named() {
        assert_eq!(after(|t| t.columns[1].name.clear()), of_b(ColumnChange::Dropped));
        assert_eq!(after(|t| t.columns[1].type_id = 16), of_b(ColumnChange::NewType));
        assert_eq!(after(|t| t.columns[1].parts[1] = 3), of_b(ColumnChange::NewParts));
        let filled = Column { is_filled: true, ..column("b") };
        assert_eq!(after(|t| t.columns.push(filled)), of_b(ColumnChange::Filled));
        assert_eq!(after(|t| t.columns.reverse())[..1], of_b(ColumnChange::Renamed("a".into())));
        let rewrite = |t: &mut Table, before| {
            (t.members[0].file, t.columns[1].version) = (99, 9);
            t.columns[1].version_before_rewrite = before;
        };
        assert_eq!(after(|t| rewrite(t, None)), of_b(ColumnChange::Rewritten));
        assert_eq!(after(|t| rewrite(t, Some(0))), []);
    }

    #[test]
    fn a_change_of_a_table_is_named() {
        assert_eq!(after(|t| t.id = 20), [Change::Replaced]);
        assert_eq!(after(|t| t.name.table.push('2')), [Change::Renamed]);
        assert_eq!(after(|t| t.name_version = 9), [Change::Restored]);
        assert_eq!(after(|t| t.members.truncate(1)), [Change::Detached]);
        let attached = Member { is_attached: true, ..member(20) };
        assert_eq!(after(|t| t.members.push(attached)), [Change::Attached(vec![20])]);
        assert_eq!(after(|t| t.members[1].is_logged = false), [Change::Unlogged]);
        assert_eq!(after(|t| t.members[0].toast = 99), [Change::Rewritten]);
        assert_eq!(after(|t| t.members[0].has_rewritten_rows = true), [Change::Rewritten]);
        assert_eq!(after(|t| t.entries[0] = 2), [Change::Republished]);
        assert_eq!(compare(vec![table("t", 10)], Vec::new()).0, [Change::Gone]);
    }

    #[test]
    fn a_new_table_is_reported_unless_it_was_streamed_from_its_creation() {
        let new = |edit: fn(&mut Table)| compare(Vec::new(), edited(table("t", 10), edit)).0;
        assert_eq!(new(|_| ()), []);
        assert_eq!(new(|t| t.created = HORIZON - 1), [Change::Entered(vec![10, 15])]);
        assert_eq!(new(|t| t.name_version = 9), [Change::Entered(vec![10, 15])]);
        assert_eq!(new(|t| t.is_published_late = true), [Change::Entered(vec![10, 15])]);
        assert_eq!(new(|t| t.members[1].is_attached = true), [Change::Entered(vec![15])]);
    }

    #[test]
    fn an_offset_has_only_a_summary_of_many_tables() {
        let many = || Vec::from_iter((1..=5000).map(|id| table(&id.to_string(), id * 10)));
        let with = |edit: fn(&mut Vec<Table>)| {
            let mut current = many();
            edit(&mut current);
            compare(many(), current)
        };
        assert_eq!(with(|all| all.push(table("new", 60_000))), (vec![], false));
        assert_eq!(with(|all| all[0].members.push(member(60_000))), (vec![], false));
        assert_eq!(with(|all| all[0].members[0].file = 99), (vec![], false));
        assert_eq!(with(|all| all[0].columns[0].type_id = 16), (vec![], true));
        assert_eq!(with(|all| all[0].entries.push(60_000)), (vec![], false));
        assert_eq!(with(|all| all[0].entries[0] = 60_000), (vec![], true));
        assert_eq!(with(|all| all.truncate(4999)), (vec![], true));
    }
}
