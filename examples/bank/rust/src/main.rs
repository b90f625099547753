//! A teller: books each transfer twice, as money that goes and money that comes.
//!
//! Both bookings and the offset of the transfer are one transaction: all of them are there, or
//! none. A teller that is killed, or fails, has just ended; the next one goes on at the last
//! committed offset.

use std::env;
use std::time::Duration;

use anyhow::{Context, Result};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};
use rdkafka::{ClientConfig, Message};

const TIMEOUT: Duration = Duration::from_secs(30);

fn main() -> Result<()> {
    let broker = env::var("BOOTSTRAP_SERVERS").unwrap_or_else(|_| "127.0.0.1:9092".to_owned());
    let consumer: BaseConsumer = ClientConfig::new()
        .set("bootstrap.servers", &broker)
        .set("group.id", "bank-tellers")
        // The next one with this name has the same partitions at once.
        .set("group.instance.id", "rust")
        // If there is none in six seconds, the other tellers take over.
        .set("session.timeout.ms", "6000")
        .set("auto.offset.reset", "earliest")
        // The transaction commits them.
        .set("enable.auto.commit", "false")
        .create()?;
    let producer: BaseProducer = ClientConfig::new()
        .set("bootstrap.servers", &broker)
        // The next one with this id ends what this one leaves unfinished.
        .set("transactional.id", "bank-rust")
        .create()?;
    producer.init_transactions(TIMEOUT)?;
    consumer.subscribe(&["bank-transfers"])?;
    loop {
        let Some(transfer) = consumer.poll(Duration::from_millis(100)) else {
            continue;
        };
        let transfer = transfer?;
        let text = transfer.payload_view::<str>().context("a transfer without text")??;
        let words: Vec<_> = text.split(' ').collect();
        let [giver, taker, amount] = words[..] else {
            anyhow::bail!("no transfer: {text}");
        };
        let number = format!("{}-{}", transfer.partition(), transfer.offset());
        producer.begin_transaction()?;
        for booking in [format!("{number} {giver} -{amount}"), format!("{number} {taker} {amount}")]
        {
            let record = BaseRecord::<(), _>::to("bank-bookings").payload(&booking);
            producer.send(record).map_err(|(error, _)| error)?;
        }
        let group = consumer.group_metadata().context("no member of the group")?;
        producer.send_offsets_to_transaction(&consumer.position()?, &group, TIMEOUT)?;
        producer.commit_transaction(TIMEOUT)?;
        println!("rust: booked {text}");
    }
}
