//! Writes each event to a SQLite database, where it is exactly once.
//!
//! The offset is committed when the row is there, so a crash loses none, but the event comes again
//! if it was between the two. Then its id is there already, and nothing is written.

use anyhow::Result;
use rusqlite::{Connection, params};
use shop::{Member, setting};

#[tokio::main]
async fn main() -> Result<()> {
    let database = Connection::open(setting("DATABASE", "shop.db"))?;
    database.execute_batch(
        "create table if not exists events (
            id text primary key, visitor text, action text, product text, time integer
        )",
    )?;
    let mut member = Member::join("shop-database").await?;
    while let Some(event) = member.next().await? {
        let rows = database.execute(
            "insert or ignore into events values (?, ?, ?, ?, ?)",
            params![
                event.id.to_string(),
                event.visitor,
                event.action,
                event.product,
                event.time
            ],
        )?;
        member.commit().await;
        let what = if rows == 1 { "stored" } else { "has already" };
        println!(
            "database: {what} {} {} {}",
            event.visitor, event.action, event.product
        );
    }
    member.leave().await
}
