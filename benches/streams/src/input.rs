//! The topics and the input of the applications.
//!
//! Invariant: a record depends only on its number, so Java and Rust get the same input.

use std::ops::Range;
use std::sync::OnceLock;

use anyhow::{Result, bail};
use client::admin::NewTopic;
use client::{Admin, Cluster, Producer, Record};

use crate::{APPLICATION_ID, INPUT, OUTPUT, STORE};

const VOCABULARY: f64 = 50_000.0;
const WORDS_PER_LINE: u64 = 10;
const WINDOW_KEYS: u64 = 100_000;
const EVENT_BYTES: usize = 100;
const ENTRY_BYTES: usize = 1000;
const FIRST_TIMESTAMP: u64 = 1_767_225_600_000;
const RECORDS_PER_MS: u64 = 10;

static FAILURE: OnceLock<client::Error> = OnceLock::new();

pub(crate) async fn create(cluster: &Cluster, partitions: i32) -> Result<()> {
    let names = [INPUT, OUTPUT, &changelog()].map(str::to_owned);
    let topics = names.map(|name| NewTopic::new(name, partitions, 1));
    for (_, outcome) in Admin::new(cluster)?.create_topics(&topics).await {
        outcome?;
    }
    Ok(())
}

/// `state` fills the changelog of the store, and `updates` writes to random keys below the first
/// number. The other kinds are the input of the applications with these names.
pub(crate) async fn produce(cluster: &Cluster, kind: &str, numbers: Range<u64>) -> Result<()> {
    let properties = [("batch.size", "262144"), ("linger.ms", "100")];
    let producer = Producer::new(cluster, &properties.into_iter().collect())?;
    let changelog = changelog();
    for number in numbers.clone() {
        let keyed = |topic: &str, key: u64, len| {
            Record::new(topic, random_bytes(number, len)).with_key(format!("{:016x}", mix(key)))
        };
        let record = match kind {
            "words" => Record::new(INPUT, line(number)),
            "windows" => keyed(INPUT, mix(number) % WINDOW_KEYS, EVENT_BYTES),
            "state" => keyed(&changelog, number, ENTRY_BYTES),
            "updates" => keyed(INPUT, mix(number) % numbers.start.max(1), ENTRY_BYTES),
            _ => bail!("produce: `{kind}` is not a kind of input"),
        };
        let record = record.with_timestamp((FIRST_TIMESTAMP + number / RECORDS_PER_MS).try_into()?);
        let check = |result: client::Result<_>| drop(result.map_err(|error| FAILURE.set(error)));
        producer.send_with_callback(record, check).await?;
    }
    producer.close().await?;
    FAILURE.get().map_or(Ok(()), |error| Err(error.clone().into()))
}

fn changelog() -> String {
    format!("{APPLICATION_ID}-{STORE}-changelog")
}

/// The frequency of a word is inversely proportional to its rank, as in natural text.
fn line(number: u64) -> String {
    let words = (0..WORDS_PER_LINE).map(|index| {
        let uniform = mix(number * WORDS_PER_LINE + index) as f64 / u64::MAX as f64;
        format!("{:x}", mix(VOCABULARY.powf(uniform) as u64) >> 36)
    });
    words.collect::<Vec<_>>().join(" ")
}

fn random_bytes(seed: u64, len: usize) -> Vec<u8> {
    let (mut bytes, seed) = (vec![0; len], mix(seed));
    for (chunk, index) in bytes.as_chunks_mut().0.iter_mut().zip(0..) {
        *chunk = mix(seed ^ index).to_le_bytes();
    }
    bytes
}

/// A permutation of all numbers that looks random: the finalizer of SplitMix64.
fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}
