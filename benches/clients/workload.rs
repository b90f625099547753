//! The command line and the output of `benches/load`'s `produce` and `consume`, shared by the
//! programs that do the same with a Rust library.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

/// Producer properties that both libraries know, with franz-go's defaults.
pub(crate) const PRODUCER_PROPERTIES: [(&str, &str); 4] = [
    ("acks", "all"),
    ("enable.idempotence", "true"),
    ("linger.ms", "10"),
    ("batch.size", "1000000"),
];
/// Time limit for the next records, and for the last acknowledgements.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Workload {
    pub(crate) bootstrap: String,
    pub(crate) topic: String,
    pub(crate) records: u64,
    /// The value of all records to produce; none to consume.
    pub(crate) value: Option<Vec<u8>>,
    start: Instant,
}

/// Records that were acknowledged or consumed, and the size of their values.
#[derive(Default)]
pub(crate) struct Volume {
    pub(crate) records: u64,
    bytes: usize,
}

impl Workload {
    /// # Errors
    /// When the command is unknown, or an option is missing or invalid.
    pub(crate) fn from_arguments() -> Result<Self> {
        let words: Vec<String> = std::env::args().skip(1).collect();
        let (command, rest) = words.split_first().context("name a command")?;
        let options: BTreeMap<&str, &str> =
            rest.chunks_exact(2).map(|pair| (&*pair[0], &*pair[1])).collect();
        let option = |name| options.get(name).copied().with_context(|| format!("no {name}"));
        let value = match command.as_str() {
            "produce" if option("--acks")? == "all" => Some(random(option("--size")?.parse()?)?),
            "consume" => None,
            _ => bail!("the commands are `produce --acks all` and `consume`"),
        };
        Ok(Self {
            bootstrap: option("--bootstrap")?.to_owned(),
            topic: option("--topic")?.to_owned(),
            records: option("--records")?.parse()?,
            value,
            start: Instant::now(),
        })
    }

    /// Prints the result as a line of JSON.
    pub(crate) fn report(&self, volume: &Volume) -> Result<()> {
        let Volume { records, bytes } = volume;
        let seconds = self.start.elapsed().as_secs_f64();
        let line = format!(r#"{{"records":{records},"bytes":{bytes},"seconds":{seconds}}}"#);
        writeln!(std::io::stdout(), "{line}").context("print the result")
    }
}

impl Volume {
    /// Counts records with values of this size.
    pub(crate) fn add(&mut self, records: u64, value_size: usize) {
        self.records += records;
        self.bytes += records as usize * value_size;
    }
}

fn random(size: usize) -> Result<Vec<u8>> {
    let mut bytes = vec![0; size];
    std::fs::File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(bytes)
}
