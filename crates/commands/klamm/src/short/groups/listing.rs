//! `klamm groups list`: prints each group with its state and its total lag.

use std::collections::BTreeMap;
use std::process::ExitCode;

use anyhow::{Result, bail};
use client::admin::{GroupListing, GroupType, OffsetSpec};
use client::probe::join_all;
use client::{Admin, ErrorCode};
use commands_kafka::consumer_groups::state_cell;
use inspection::{SILENCE, listed_offsets};
use protocol::Collect;
use terminal::arguments::Control;
use terminal::call::Call;
use terminal::measures::count_of;
use terminal::output::{Cell, Column, Layout, Output, Table};
use terminal::words::printable;

use crate::short::run;
use crate::short_options;

pub const CONTROL: Control = Control {
    about: "Lists the consumer groups, share groups (queues) and streams groups, with the number \
            of records that each has not read.",
    options: short_options![],
    operand: "",
};

/// The number of share groups whose offsets are requested at the same time.
const CONCURRENT_REQUEST_COUNT: usize = 64;

/// The total lag of each group. It is `None` for a group without offsets.
type Lags = BTreeMap<String, client::Result<Option<i64>>>;

pub fn list(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&CONTROL, call, out, async |request, out| {
        let admin = request.target.admin().await?;
        let groups = admin.list_groups(&[], &[]).await?;
        let lags = lags(&admin, &groups).await;
        let rows = groups.iter().map(|group| {
            let lag = lags.get(&group.group_id).and_then(|lag| *lag.as_ref().ok()?);
            vec![
                Cell::with_text(&*group.group_id, printable(group.group_id.as_bytes())),
                Cell::of(group.group_type.map(GroupType::name)),
                Cell::with_text(&*group.protocol_type, printable(group.protocol_type.as_bytes())),
                state_cell(group.state.as_deref()),
                Cell::of(lag),
            ]
        });
        let columns = vec![
            Column::fitted("group", "GROUP").essential(),
            Column::fitted("type", "TYPE"),
            Column::fitted("protocol", "PROTOCOL"),
            Column::fitted("state", "STATE").essential(),
            Column::fitted("lag", "LAG").essential(),
        ];
        out.table(&Table { layout: Layout::HEADED_AT_ONCE, columns, rows: rows.collect() })?;
        // A user may list groups without the permission to read their offsets.
        let failures = lags.values().filter_map(|lag| lag.as_ref().err());
        let failures = Vec::from_iter(failures.filter(|error| !is_denial(error)));
        if let Some(first) = failures.first() {
            bail!("the lag of {} is unknown: {first}", count_of(failures.len(), "group"));
        }
        Ok(ExitCode::SUCCESS)
    })
}

async fn lags(admin: &Admin, groups: &[GroupListing]) -> Lags {
    let ids = |is_queue: bool| {
        let of_kind =
            groups.iter().filter(|it| (it.group_type == Some(GroupType::Share)) == is_queue);
        Vec::from_iter(of_kind.map(|group| group.group_id.clone()))
    };
    let committed = admin.list_offsets_of_groups(&ids(false)).await;
    let partitions = committed.values().flatten().flat_map(BTreeMap::keys).collect_set();
    // A partition without a leader must not delay the whole list for a minute.
    let impatient = admin.with_timeout(2 * SILENCE);
    let ends = listed_offsets::list(&impatient, partitions, OffsetSpec::Latest).await;
    let mut lags = Lags::new();
    for (id, offsets) in committed {
        let total = offsets.and_then(|offsets| {
            let mut total = None;
            for (partition, committed) in offsets {
                let end = match ends.get(&partition).cloned().transpose() {
                    Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                        None
                    }
                    end => end?.flatten(),
                };
                if let Some(end) = end {
                    *total.get_or_insert(0) += (end - committed.offset).max(0);
                }
            }
            Ok(total)
        });
        lags.insert(id, total);
    }
    for ids in ids(true).chunks(CONCURRENT_REQUEST_COUNT) {
        let listed = join_all(ids.iter().map(|id| admin.list_share_group_offsets(id))).await;
        lags.extend(ids.iter().cloned().zip(listed.into_iter().map(|offsets| {
            Ok(offsets?.values().filter_map(|offset| offset.lag).reduce(i64::saturating_add))
        })));
    }
    lags
}

fn is_denial(error: &client::Error) -> bool {
    let denials = [ErrorCode::GROUP_AUTHORIZATION_FAILED, ErrorCode::TOPIC_AUTHORIZATION_FAILED];
    error.code().is_some_and(|code| denials.contains(&code))
}
