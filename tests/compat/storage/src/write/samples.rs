//! Records of every shape that `kafka-dump-log` can print in one line.

/// A record to be written.
#[derive(Debug)]
pub(super) struct Sample {
    pub(super) timestamp_ms: i64,
    pub(super) key: Option<String>,
    pub(super) value: Option<String>,
    pub(super) headers: Vec<(&'static str, Option<String>)>,
}

/// An endless source of records, the same ones in every run but for their timestamps.
#[derive(Debug)]
pub(super) struct Samples {
    start_ms: i64,
    random: fastrand::Rng,
}

impl Samples {
    /// Records with timestamps from `start_ms` on, in no order.
    pub(super) const fn new(start_ms: i64) -> Self {
        Self { start_ms, random: fastrand::Rng::with_seed(7) }
    }

    /// The next record: its key and value are absent, empty, short or of some KiB.
    pub(super) fn next(&mut self) -> Sample {
        let shape = self.random.u8(..16);
        let number = self.random.usize(..1000);
        let key = match shape {
            0 => None,
            1 => Some(String::new()),
            _ => Some(format!("key-{number}")),
        };
        let value = match shape {
            2 => None,
            3 => Some(String::new()),
            4 => Some(self.noise(3000)),
            _ => Some(format!("value {number}{}", " again".repeat(number % 20))),
        };
        let headers = match shape {
            13.. => {
                vec![("trace", Some(self.noise(8))), ("", Some(String::new())), ("trace", None)]
            }
            _ => Vec::new(),
        };
        let timestamp_ms = self.start_ms + self.random.i64(0..3_600_000);
        Sample { timestamp_ms, key, value, headers }
    }

    /// Text that hardly compresses.
    fn noise(&mut self, size: usize) -> String {
        let letters = (0..size).map(|_| self.random.char('!'..='z'));
        letters.collect()
    }
}
