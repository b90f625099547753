//! Counts the actions for each product and minute.
//!
//! At most once: the offset is committed before the event is counted. A crash may lose an event,
//! which no statistics will notice, but never counts one twice.

use std::collections::{BTreeMap, HashMap};

use anyhow::Result;
use jiff::Timestamp;
use shop::Member;

const MINUTES_MAX: usize = 60;

#[tokio::main]
async fn main() -> Result<()> {
    let mut minutes: BTreeMap<String, HashMap<String, u64>> = BTreeMap::new();
    let mut member = Member::join("shop-analytics").await?;
    while let Some(event) = member.next().await? {
        if !member.commit().await {
            continue;
        }
        let minute = Timestamp::from_millisecond(event.time)?.strftime("%Y-%m-%dT%H:%M");
        let minute = minute.to_string();
        let what = format!("{} {}", event.product, event.action);
        let counts = minutes.entry(minute.clone()).or_default();
        let count = counts.entry(what.clone()).or_default();
        *count += 1;
        println!("analytics: {minute} {what} {count}");
        if minutes.len() > MINUTES_MAX {
            minutes.pop_first();
        }
    }
    member.leave().await
}
