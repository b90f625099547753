//! Warns of a visitor who buys far more than usual.
//!
//! At least once: the offset is committed after the warning, so a crash may repeat a warning, but
//! never skips the purchase that is one too many. The purchases before it are only in memory:
//! after a crash they are counted again.

use anyhow::Result;
use shop::{Event, Member};

const MINUTE_MS: i64 = 60_000;
const UNUSUAL: usize = 5;

#[tokio::main]
async fn main() -> Result<()> {
    let mut purchases: Vec<Event> = Vec::new();
    let mut member = Member::join("shop-monitor").await?;
    while let Some(event) = member.next().await? {
        if event.action == "purchase" {
            let (visitor, time) = (event.visitor.clone(), event.time);
            purchases.push(event);
            purchases.retain(|purchase| purchase.time >= time - MINUTE_MS);
            let count = purchases
                .iter()
                .filter(|purchase| purchase.visitor == visitor)
                .count();
            if count == UNUSUAL {
                println!("monitor: {visitor} has bought {count} times within a minute");
            }
        }
        member.commit().await;
    }
    member.leave().await
}
