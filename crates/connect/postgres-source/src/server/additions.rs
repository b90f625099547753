//! Decides which tables a task adds to its publication while `publication.autocreate.mode` is
//! unset. Pure.
//!
//! Invariant: no addition makes a statement of the application fail. PostgreSQL rejects the updates
//! and deletes of a published table that has no usable replica identity. Publishing a partitioned
//! table also publishes its future partitions, which inherit a primary key but no other identity.
//! A partitioned table without a primary key is therefore published by its partitions.

use std::collections::{HashMap, HashSet};
use std::iter;

use connect_postgres::quote_identifier;

use super::catalog::ListedTable;
use super::publication::Publication;
use crate::config::{MatchResult, Settings};

#[derive(Default)]
pub(super) struct Additions<'a> {
    pub(super) tables: Vec<&'a ListedTable>,
    /// The warnings about the other missing tables, by table id.
    pub(super) obstacles: Vec<(u32, String)>,
    /// The obstacles that fail the task, because the user has asked for their tables.
    pub(super) refusals: Vec<String>,
}

pub(super) fn plan<'a>(
    publication: &Publication,
    tables: &'a [ListedTable],
    settings: &Settings,
) -> MatchResult<Additions<'a>> {
    let name = quote_identifier(&settings.replication.publication);
    let by_id: HashMap<_, _> = tables.iter().map(|it| (it.id, it)).collect();
    let included = &settings.captured.tables.included;
    let (mut additions, mut foreign, mut keyless) = (Additions::default(), Vec::new(), Vec::new());
    // Without an include list, an administrator's publication is the only selection of tables.
    let is_selected = publication.is_curated && !settings.captured.has_include_list();
    for table in missing(publication, tables, settings) {
        let mut is_listed = settings.is_signal_table(&table.name);
        for it in iter::once(&table.id).chain(&table.ancestors).filter_map(|id| by_id.get(id)) {
            is_listed |= included.lists(&it.name.to_string())?;
        }
        // A published partition shows that its table is meant.
        let is_sibling = |it: &ListedTable| {
            it.ancestors.last() == table.ancestors.last() && publication.includes(it)
        };
        if is_selected && !is_listed && !(table.is_partition && tables.iter().any(is_sibling)) {
            let advice = "add it there, or to table.include.list, to send its changes";
            let message = format!("table {} is not in publication {name}; {advice}", table.name);
            additions.obstacles.push((table.id, message));
        } else if let Some(remedy) = blockage(table, publication, settings) {
            let message = format!(
                "table {} is not published, because PostgreSQL would then reject its updates and \
                deletes: {remedy}",
                table.name
            );
            if is_listed && !table.has_primary_key && table.generated.is_empty() {
                keyless.push(format!("ALTER TABLE {} REPLICA IDENTITY FULL", table.name.quoted()));
            } else if is_listed {
                additions.refusals.push(message);
            } else {
                additions.obstacles.push((table.id, message));
            }
        } else if table.is_owned && publication.is_owned {
            additions.tables.push(table);
        } else if table.is_partitioned && !tables.iter().any(|it| it.ancestors.contains(&table.id))
        {
            // It has no rows, and a published schema may already cover its future partitions.
        } else if is_listed || table.is_readable {
            // A `CREATE PUBLICATION` that fails shows the administrator the whole statement.
            if publication.exists { foreign.push(table) } else { additions.tables.push(table) }
        } else {
            // The administrator has granted nothing for this table, so nobody expects its rows.
            additions.obstacles.push((table.id, unpermitted(&name, &[table])));
        }
    }
    if !keyless.is_empty() {
        additions.refusals.push(format!(
            "listed tables are not published, because PostgreSQL would then reject their updates \
            and deletes: add a primary key to each, or run `{}`",
            keyless.join("; ")
        ));
    }
    if let Some(operation) = publication.omitted_operation(settings)
        && !additions.tables.is_empty()
    {
        additions.refusals.push(format!(
            "publication {name} does not publish {operation}, so a copy of table {} would be \
            wrong: set another publication.name, or list that operation in skipped.operations",
            additions.tables[0].name
        ));
        additions.tables.clear();
    }
    if !foreign.is_empty() {
        additions.refusals.push(unpermitted(&name, &foreign));
    }
    Ok(additions)
}

/// The remedy, if PostgreSQL rejects the updates and deletes of a table while it is published.
pub(super) fn blockage(
    table: &ListedTable,
    publication: &Publication,
    settings: &Settings,
) -> Option<String> {
    if !publication.has_updates || table.is_partitioned {
        return None;
    }
    let (quoted, is_full) = (table.name.quoted(), table.identity == "FULL");
    let name = quote_identifier(&settings.replication.publication);
    let publish = format!("ALTER PUBLICATION {name} SET (publish_generated_columns = stored)");
    let generated = table.generated.iter();
    let mut unsent = generated.filter(|it| it.is_virtual || !publication.has_generated_columns);
    if table.has_identity && !is_full {
        return unsent.any(|it| it.is_in_identity_index).then(|| format!("run `{publish}`"));
    }
    let by_key = format!("ALTER TABLE {quoted} REPLICA IDENTITY DEFAULT");
    let full = format!("ALTER TABLE {quoted} REPLICA IDENTITY FULL");
    Some(match (unsent.max_by_key(|it| it.is_virtual), is_full) {
        (None, true) => return None,
        _ if table.has_primary_key => format!("run `{by_key}`"),
        (None, false) => format!("add a primary key, or run `{full}`"),
        (Some(column), _) if column.is_virtual => format!(
            "add a primary key and run `{by_key}`; the virtual column {} allows no other identity",
            column.name
        ),
        (Some(_), true) => format!("run `{publish}`"),
        (Some(_), false) => format!("add a primary key, or run `{publish}; {full}`"),
    })
}

/// The list of a statement that publishes these tables without their children.
pub(super) fn table_list(tables: &[&ListedTable]) -> String {
    Vec::from_iter(tables.iter().map(|it| format!("ONLY {}", it.name.quoted()))).join(", ")
}

/// The tables to add, so that the publication has each streamed row.
fn missing<'a>(
    publication: &Publication,
    tables: &'a [ListedTable],
    settings: &Settings,
) -> Vec<&'a ListedTable> {
    let is_missing = |table: &ListedTable| {
        (table.is_streamed || settings.is_signal_table(&table.name))
            && table.is_logged
            && !publication.includes(table)
    };
    // A parent would publish a blocked partition, or override the row filter of a published one.
    let mut divided: HashSet<u32> = HashSet::new();
    for table in tables.iter().filter(|it| it.is_partition) {
        if publication.includes(table) || blockage(table, publication, settings).is_some() {
            divided.extend(&table.ancestors);
        }
    }
    let is_whole = |it: &&ListedTable| {
        it.is_partitioned && it.has_primary_key && is_missing(it) && !divided.contains(&it.id)
    };
    let whole: HashSet<_> = tables.iter().filter(is_whole).map(|it| it.id).collect();
    let is_added = |table: &&ListedTable| {
        is_missing(table)
            && (!table.is_partitioned || whole.contains(&table.id))
            && !table.ancestors.iter().any(|id| whole.contains(id))
    };
    tables.iter().filter(is_added).collect()
}

fn unpermitted(publication: &str, tables: &[&ListedTable]) -> String {
    format!(
        "captured tables are not published, and the connector may not publish them: run `ALTER \
        PUBLICATION {publication} ADD TABLE {}` on the primary as their owner, or omit them from \
        table.include.list",
        table_list(tables)
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::tests::{settings, table};
    use crate::server::catalog::GeneratedColumn;

    fn keyed(id: u32, name: &str) -> ListedTable {
        ListedTable { has_identity: true, has_primary_key: true, ..keyless(id, name) }
    }

    fn keyless(id: u32, name: &str) -> ListedTable {
        ListedTable {
            id,
            name: table(name),
            is_streamed: true,
            is_logged: true,
            is_owned: true,
            is_readable: true,
            ..ListedTable::default()
        }
    }

    fn full(id: u32, name: &str) -> ListedTable {
        ListedTable { has_identity: true, identity: "FULL".to_owned(), ..keyless(id, name) }
    }

    fn family(root: ListedTable, partitions: [ListedTable; 2]) -> Vec<ListedTable> {
        let ancestors = vec![root.id];
        let adopt = |it| ListedTable { is_partition: true, ancestors: ancestors.clone(), ..it };
        let root = ListedTable { is_partitioned: true, ..root };
        iter::once(root).chain(partitions.map(adopt)).collect()
    }

    fn publication() -> Publication {
        Publication {
            exists: true,
            has_updates: true,
            operations: [true; 4],
            is_owned: true,
            ..Publication::default()
        }
    }

    /// The ids of the added tables and of those with a warning, and the refusals.
    fn check(it: &Publication, tables: &[ListedTable], list: &str) -> (Vec<u32>, Vec<u32>, String) {
        let found = plan(it, tables, &settings(&format!("table.include.list={list}"))).unwrap();
        let added = found.tables.iter().map(|it| it.id).collect();
        (added, found.obstacles.iter().map(|it| it.0).collect(), found.refusals.concat())
    }

    #[test]
    fn a_table_without_an_identity_fails_the_task_only_if_it_is_listed() {
        let other = ListedTable { is_streamed: false, ..keyed(3, "c") };
        let tables = [keyed(1, "a"), keyless(2, "b"), other];
        assert_eq!(check(&publication(), &tables, "public.*"), (vec![1], vec![2], String::new()));
        let (_, _, refusal) = check(&publication(), &tables, "public.(a|b)");
        assert!(refusal.contains(r#"ALTER TABLE "public"."b" REPLICA IDENTITY FULL"#));
        let inserts = Publication { has_updates: false, ..publication() };
        assert_eq!(check(&inserts, &tables, "public.(a|b)").0, [1, 2]);
    }

    #[test]
    fn only_a_primary_key_lets_a_partitioned_table_be_published_as_a_whole() {
        let added = |it: &Publication, tables: &[ListedTable]| check(it, tables, "").0;
        let with_key = family(keyed(1, "r"), [keyed(2, "a"), keyed(3, "b")]);
        assert_eq!(added(&publication(), &with_key), [1]);
        assert_eq!(added(&Publication { members: [2].into(), ..publication() }, &with_key), [3]);
        assert!(added(&Publication { members: [1].into(), ..publication() }, &with_key).is_empty());
        let without_key = family(full(1, "r"), [full(2, "a"), full(3, "b")]);
        assert_eq!(added(&publication(), &without_key), [2, 3]);
        let blocked = ListedTable { has_identity: false, ..keyed(3, "b") };
        assert_eq!(added(&publication(), &family(keyed(1, "r"), [keyed(2, "a"), blocked])), [2]);
    }

    #[test]
    fn a_table_that_the_user_can_neither_publish_nor_read_fails_the_task_only_if_it_is_listed() {
        let foreign = Publication { is_owned: false, ..publication() };
        let hidden = [ListedTable { is_readable: false, ..keyed(1, "a") }];
        assert_eq!(check(&foreign, &hidden, ""), (vec![], vec![1], String::new()));
        for (tables, list) in [(&hidden, "public.a"), (&[keyed(1, "a")], "")] {
            assert!(check(&foreign, tables, list).2.contains(r#"ADD TABLE ONLY "public"."a"`"#));
        }
    }

    #[test]
    fn a_full_identity_is_advised_only_if_its_generated_columns_are_published() {
        let remedy = |table, is_virtual, has_generated_columns| {
            let name = "g".to_owned();
            let generated = vec![GeneratedColumn { name, is_virtual, is_in_identity_index: false }];
            let publication = Publication { has_generated_columns, ..publication() };
            blockage(&ListedTable { generated, ..table }, &publication, &settings(""))
        };
        assert_eq!(remedy(full(1, "a"), false, true), None);
        assert_eq!(remedy(keyed(1, "a"), true, false), None);
        assert!(remedy(full(1, "a"), true, true).is_some());
        assert!(remedy(keyless(1, "a"), false, false).unwrap().contains("= stored); ALTER TABLE"));
        assert!(!remedy(keyless(1, "a"), true, true).unwrap().contains("FULL"));
    }
}
