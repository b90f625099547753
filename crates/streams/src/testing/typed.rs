//! The typed ends of the topics of a test driver.

use std::cell::RefCell;
use std::marker::PhantomData;
use std::rc::Rc;

use bytes::Bytes;

use super::application::Application;
use crate::error::Result;
use crate::record::Record;
use crate::serdes::{Serde, decode_record, encode};

/// Writes to an input topic of a [`TestDriver`](super::TestDriver).
///
/// Each method returns once the record is processed. It fails if the topology does not read the
/// topic, or if the application fails.
pub struct TestInput<K, V> {
    application: Rc<RefCell<Application>>,
    topic: String,
    types: PhantomData<fn(K, V)>,
}

/// Reads what the topology of a [`TestDriver`](super::TestDriver) has committed to a topic.
///
/// All readers of a topic share one position. A read fails at a record that cannot be deserialized.
pub struct TestOutput<K, V> {
    application: Rc<RefCell<Application>>,
    topic: String,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Serde, V: Serde> TestInput<K, V> {
    pub(super) fn new(application: &Rc<RefCell<Application>>, topic: &str) -> Self {
        Self { application: Rc::clone(application), topic: topic.to_owned(), types: PhantomData }
    }

    /// Processes a record whose timestamp is the wall-clock time.
    pub fn pipe(&self, key: impl Into<K>, value: impl Into<V>) -> Result<()> {
        let now_ms = self.application.borrow().environment.now_ms;
        self.pipe_at(key, value, now_ms)
    }

    /// Processes a record with a timestamp.
    pub fn pipe_at(&self, key: impl Into<K>, value: impl Into<V>, timestamp_ms: i64) -> Result<()> {
        self.pipe_record(Record::new(key.into(), value.into(), timestamp_ms))
    }

    /// Processes a record with its timestamp and headers.
    pub fn pipe_record(&self, record: Record<K, V>) -> Result<()> {
        let serialized = client::Record {
            topic: self.topic.as_str().into(),
            partition: None,
            timestamp: Some(record.timestamp),
            key: encode(&record.key)?.map(Bytes::from),
            value: encode(&record.value)?.map(Bytes::from),
            headers: record.headers.to_vec(),
        };
        self.application.borrow_mut().pipe(serialized)
    }
}

impl<K: Serde, V: Serde> TestOutput<K, V> {
    pub(super) fn new(application: &Rc<RefCell<Application>>, topic: &str) -> Self {
        Self { application: Rc::clone(application), topic: topic.to_owned(), types: PhantomData }
    }

    /// The keys and values since the last read, in the order in which they were written.
    pub fn read(&self) -> Result<Vec<(K, V)>> {
        Ok(self.read_records()?.into_iter().map(|record| (record.key, record.value)).collect())
    }

    /// As [`Self::read`], with timestamps and headers.
    pub fn read_records(&self) -> Result<Vec<Record<K, V>>> {
        let mut application = self.application.borrow_mut();
        application.environment.log.read_output(&self.topic).iter().map(decode_record).collect()
    }
}
