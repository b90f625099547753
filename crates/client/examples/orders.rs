//! Writes a record, and then prints the topic's records as a member of a group.
//! `docs/applications.md` shows this program.

#![allow(clippy::print_stdout, reason = "the output is the example's result")]

use klamm_client::consumer::OffsetReset;
use klamm_client::{Cluster, Consumer, Producer, Record, Result};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let local = "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094";
    let servers = std::env::var("BOOTSTRAP_SERVERS").unwrap_or_else(|_| local.into());
    let cluster = Cluster::builder(&servers).connect().await?;

    let producer = Producer::builder(&cluster).build()?;
    producer.send_and_wait(Record::new("orders", "two apples").with_key("alice")).await?;
    producer.close().await?;

    let mut consumer = Consumer::builder(&cluster)
        .group_id("packers")
        .auto_offset_reset(OffsetReset::Earliest)
        .build()?;
    consumer.subscribe(["orders"])?;
    loop {
        let value = consumer.recv().await?.value.unwrap_or_default();
        println!("received: {}", String::from_utf8_lossy(&value));
    }
}
