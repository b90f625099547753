//! The common parts of `share-groups` and `streams-groups`: the connection, and the selection,
//! listing and deletion of the groups of one type.

use std::io::{self, Write};

use anyhow::Result;
use client::admin::{GroupListing, GroupType, Outcomes};
use client::exception::Exception;
use client::{Admin, Error, ErrorCode};
use inspection::failure::execution_failure;
use target::Target;
use target::cluster::{self, ADMIN_CLIENT_ID, FirstCall};
use terminal::arguments::Values;
use terminal::arguments::jopt::Parsed;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use crate::consumer_groups::{self, state_cell};
use crate::support::single_value::SingleValue;

pub(super) const FITTED: Width = Width::AtLeast(15);
pub(super) const GROUP: Column = Column::new("group", "GROUP", FITTED);

pub(super) const SHARE_GROUPS: TypedGroups =
    TypedGroups { group_type: GroupType::Share, states: &["Stable", "Empty", "Dead"] };
pub(super) const STREAMS_GROUPS: TypedGroups = TypedGroups {
    group_type: GroupType::Streams,
    states: &["Stable", "Empty", "Dead", "Assigning", "Reconciling", "NotReady"],
};

#[derive(Clone, Copy)]
pub(super) struct TypedGroups {
    group_type: GroupType,
    states: &'static [&'static str],
}

/// The bootstrap servers and the client's properties.
pub(super) fn connection(parsed: &Parsed) -> Result<Target> {
    let mut target = parsed.target()?;
    target.properties.set_default("client.id", ADMIN_CLIENT_ID);
    Ok(target)
}

pub(super) async fn admin(parsed: &Parsed) -> Result<Admin> {
    let (target, timeout) = (connection(parsed)?, consumer_groups::timeout(parsed)?);
    let first = FirstCall { name: "listGroups", timeout: Some(timeout) };
    Ok(cluster::admin(&target, first).await?.with_timeout(timeout))
}

impl TypedGroups {
    /// The groups that `--group` or `--all-groups` selects.
    pub(super) async fn selected(self, admin: &Admin, values: &Values) -> Result<Vec<String>> {
        if !values.has("all-groups") {
            return Ok(values.all("group").map(str::to_owned).collect());
        }
        Ok(self.list(admin, &[]).await?.into_iter().map(|group| group.group_id).collect())
    }

    pub(super) async fn print_list(
        self,
        admin: &Admin,
        values: &Values,
        out: &mut dyn Output,
    ) -> Result<()> {
        let states = self.wanted_states(values.last("state").unwrap_or_default())?;
        let groups = self.list(admin, &states).await?;
        let rows = groups.iter().map(|group| {
            vec![Cell::of(group.group_id.as_str()), state_cell(group.state.as_deref())]
        });
        let table = Table {
            layout: Layout::HEADED_AT_ONCE,
            columns: vec![GROUP, Column::new("state", "STATE", Width::Fixed(0))],
            rows: rows.collect(),
        };
        if values.has("state") {
            return Ok(out.table(&table)?);
        }
        let ids = groups.iter().map(|group| format!("{}\n", group.group_id));
        Ok(out.rows(table.objects(), || ids.collect())?)
    }

    /// Deletes groups. The type is checked first, because DeleteGroups deletes a group of any type.
    pub(super) async fn delete(self, admin: &Admin, ids: Vec<String>) -> Result<Outcomes<String>> {
        let (listed, name) = (self.list(admin, &[]).await?, self.group_type.name());
        let (mut empty, mut results) = (Vec::new(), Outcomes::new());
        for id in ids {
            let found = listed.binary_search_by(|group| group.group_id.cmp(&id));
            let (code, message) = match found.map(|index| listed[index].state.as_deref()) {
                Ok(Some("Empty")) => {
                    empty.push(id);
                    continue;
                }
                Ok(_) => (ErrorCode::NON_EMPTY_GROUP, format!("{name} group '{id}' is not EMPTY.")),
                Err(_) => {
                    let message = format!("Group '{id}' is not a {} group.", name.to_lowercase());
                    (ErrorCode::GROUP_ID_NOT_FOUND, message)
                }
            };
            results.insert(id, Err(Error::broker(code, Some(&message))));
        }
        results.extend(admin.delete_consumer_groups(&empty).await);
        Ok(results)
    }

    pub(super) fn warn_of_no_members(self, id: &str, out: &mut dyn Output) -> io::Result<()> {
        // Flush first, so that standard output and standard error appear in order.
        out.flush()?;
        let name = self.group_type.name();
        let _ = writeln!(io::stderr(), "\n{name} group '{id}' has no active members.");
        Ok(())
    }

    /// Lists the groups of this type that are in `states`. An empty `states` selects all states.
    async fn list(self, admin: &Admin, states: &[&str]) -> Result<Vec<GroupListing>> {
        Ok(admin.list_groups(&[self.group_type], states).await.map_err(execution_failure)?)
    }

    fn wanted_states(self, text: &str) -> Result<Vec<&'static str>, Exception> {
        let find = |name: &str| {
            self.states.iter().copied().find(|it| it.eq_ignore_ascii_case(name.trim()))
        };
        let states = text.split(',').filter(|_| !text.is_empty()).map(find);
        states.collect::<Option<_>>().ok_or_else(|| {
            let valid = self.states.join(", ");
            Exception::illegal_argument(format!(
                "Invalid state list '{text}'. Valid states are: {valid}"
            ))
        })
    }
}
