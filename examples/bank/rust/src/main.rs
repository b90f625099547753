//! A teller: books each transfer twice, as a debit and as a credit.
//!
//! The bookings and the offsets of their transfers are one transaction: all of them are committed,
//! or none. A teller that fails simply exits, and the next one resumes at the committed offsets.

use std::env;
use std::error::Error;
use std::time::Duration;

use klamm_client::consumer::OffsetReset;
use klamm_client::{Cluster, Consumer, Producer, Record};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let servers = env::var("BOOTSTRAP_SERVERS").unwrap_or_else(|_| "127.0.0.1:9092".to_owned());
    let cluster = Cluster::builder(&servers).connect().await?;
    // The next teller with this id ends the transaction that this teller leaves open.
    let producer = Producer::builder(&cluster).transactional_id("bank-rust").build()?;
    producer.init_transactions().await?;
    let mut consumer = Consumer::builder(&cluster)
        .group_id("bank-tellers")
        // The next teller with this name gets the same partitions at once.
        .group_instance_id("rust")
        // If none starts within six seconds, the other tellers take over.
        .session_timeout(Duration::from_secs(6))
        .auto_offset_reset(OffsetReset::Earliest)
        // The transaction commits the offsets.
        .enable_auto_commit(false)
        .build()?;
    consumer.subscribe(["bank-transfers"])?;
    loop {
        let transfers = consumer.poll(Duration::from_millis(100)).await?;
        if transfers.is_empty() {
            continue;
        }
        producer.begin_transaction()?;
        for transfer in &transfers {
            let text = str::from_utf8(transfer.value.as_deref().unwrap_or_default())?;
            let [giver, taker, amount] = text.split(' ').collect::<Vec<_>>()[..] else {
                return Err(format!("not a transfer: {text}").into());
            };
            let number = format!("{}-{}", transfer.partition, transfer.offset);
            for booking in [format!("{giver} -{amount}"), format!("{taker} {amount}")] {
                producer.send(Record::new("bank-bookings", format!("{number} {booking}"))).await?;
            }
        }
        producer.send_positions_to_transaction(&consumer).await?;
        producer.commit_transaction().await?;
        println!("rust: booked {}", transfers.len());
    }
}
