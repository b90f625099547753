//! The serdes of `klamm-schema`, and the context that they need: the registry, and the topic or
//! store of the key or value. The context belongs to the thread, so it reaches a serde through any
//! wrapper, including those of the application.
//!
//! Invariants:
//! - A serde blocks its job until the schema is resolved, because a processor call cannot be
//!   retried.
//! - Once the registry has failed during a job, an error handler cannot skip a record in that job.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use client::Header;
use protocol::sync::lock;
use schema::{Avro, Decode, Dynamic, Encode, JsonSchema, Part, Protobuf, Registry};

use super::Serde;
use crate::error::{BoxError, Error, ErrorKind, Result};
use crate::record::Data;

const URL: &str = "schema.registry.url";
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// Spares applications without a registry the cost of the context.
static IS_USED: AtomicBool = AtomicBool::new(false);
/// For queries, which run on threads of the application.
static INSTANCES: Mutex<Vec<Weak<Shared>>> = Mutex::new(Vec::new());

thread_local! {
    static JOB: RefCell<Option<Arc<Shared>>> = const { RefCell::new(None) };
    static IS_IN_JOB: Cell<bool> = const { Cell::new(false) };
    static HAS_FAILED: Cell<bool> = const { Cell::new(false) };
    static PLACE: RefCell<Option<Place>> = const { RefCell::new(None) };
}

/// The registry of an instance, if it has one.
#[derive(Clone, Default)]
pub(crate) struct Schemas(Option<Arc<Shared>>);

struct Shared {
    registry: Registry,
    url: String,
    application_id: String,
    is_stopping: AtomicBool,
}

struct Place {
    /// The name of a topic or a store.
    name: Arc<str>,
    /// A store has no headers, and is named after its changelog.
    is_store: bool,
    part: Part,
    /// The value of the header with the id.
    id: Option<Vec<u8>>,
    /// Whether a serde has written a schema's id, in the header or before the payload.
    is_written: bool,
}

/// Calls its function when it is dropped, also in a panic.
struct Finally(fn());

impl Schemas {
    /// Removes the registry's keys from `unread`, if it has the URL.
    pub(crate) fn read(
        unread: &mut BTreeMap<String, String>,
        application_id: &str,
    ) -> Result<Self> {
        let Some(url) = unread.get(URL).cloned() else { return Ok(Self(None)) };
        let registry = Registry::new(unread.extract_if(.., |key, _| schema::is_setting(key)));
        let registry = registry.map_err(|error| Error::new(ErrorKind::Config, error))?;
        let shared = Shared::new(registry, url, application_id);
        let mut instances = lock(&INSTANCES);
        instances.retain(|it| it.strong_count() > 0);
        instances.push(Arc::downgrade(&shared));
        Ok(Self(Some(shared)))
    }

    /// Gives this thread a registry in memory, which all its test drivers share.
    pub(crate) fn use_mock(application_id: &str) {
        let new = || Registry::new([(URL, "mock://")]).expect("the settings are valid");
        let registry = JOB.take().map_or_else(new, |it| it.registry.clone());
        JOB.set(Some(Shared::new(registry, String::new(), application_id)));
        HAS_FAILED.set(false);
    }

    pub(crate) fn run_job<T>(&self, job: impl FnOnce() -> T) -> T {
        JOB.set(self.0.clone());
        IS_IN_JOB.set(true);
        HAS_FAILED.set(false);
        let _end = Finally(|| {
            JOB.set(None);
            IS_IN_JOB.set(false);
        });
        job()
    }

    /// Ends the wait of jobs for an unavailable registry.
    pub(crate) fn stop_retries(&self) {
        self.0.iter().for_each(|shared| shared.is_stopping.store(true, Ordering::Relaxed));
    }
}

impl Shared {
    fn new(registry: Registry, url: String, application_id: &str) -> Arc<Self> {
        IS_USED.store(true, Ordering::Relaxed);
        let (application_id, is_stopping) = (application_id.to_owned(), AtomicBool::new(false));
        Arc::new(Self { registry, url, application_id, is_stopping })
    }

    /// That of the job or, in a query, that of the instances of this process.
    fn current() -> Result<Arc<Self>, &'static str> {
        if let Some(shared) = JOB.with_borrow(Clone::clone) {
            return Ok(shared);
        }
        let is_query = !IS_IN_JOB.get();
        let all = Vec::from_iter(lock(&INSTANCES).iter().filter_map(Weak::upgrade));
        match all.first().filter(|_| is_query) {
            Some(first) if all.iter().all(|it| it.url == first.url) => Ok(Arc::clone(first)),
            Some(_) => Err("a query needs all instances of the process to have the same registry"),
            None => Err("set schema.registry.url in the configuration"),
        }
    }

    /// A job retries until its instance stops; a query does not.
    fn resolving<T>(&self, mut operation: impl FnMut() -> schema::Result<T>) -> schema::Result<T> {
        let mut has_warned = false;
        loop {
            match self.registry.blocking(&mut operation) {
                Err(error)
                    if error.kind() == schema::ErrorKind::Unavailable
                        && IS_IN_JOB.get()
                        && !self.is_stopping.load(Ordering::Relaxed) =>
                {
                    if !std::mem::replace(&mut has_warned, true) {
                        tracing::warn!("{error}; retrying");
                    }
                    std::thread::sleep(RETRY_BACKOFF);
                }
                outcome => return outcome,
            }
        }
    }
}

impl Drop for Finally {
    fn drop(&mut self) {
        self.0();
    }
}

/// Whether a serde of this job has failed for another reason than its record.
pub(crate) fn has_failed() -> bool {
    HAS_FAILED.get()
}

/// Encodes a key or value of a store.
#[inline]
pub(crate) fn in_store<T>(store: &Arc<str>, is_key: bool, call: impl FnOnce() -> T) -> T {
    if !IS_USED.load(Ordering::Relaxed) {
        return call();
    }
    at(Place { is_store: true, ..Place::new(store, is_key) }, call).0
}

/// Decodes a key or value of a record with these headers.
#[inline]
pub(crate) fn in_input<T>(
    topic: &Arc<str>,
    is_key: bool,
    headers: &[Header],
    call: impl FnOnce() -> T,
) -> T {
    if !IS_USED.load(Ordering::Relaxed) {
        return call();
    }
    let place = Place::new(topic, is_key);
    at(Place { id: place.part.id_in(headers).map(Vec::from), ..place }, call).0
}

/// Encodes a key or value of a record, and replaces the header with its id.
#[inline]
pub(crate) fn in_output<T>(
    topic: &Arc<str>,
    is_key: bool,
    headers: &mut Vec<Header>,
    call: impl FnOnce() -> T,
) -> T {
    if !IS_USED.load(Ordering::Relaxed) {
        return call();
    }
    let (result, place) = at(Place::new(topic, is_key), call);
    if let Some(Place { part, id, is_written: true, .. }) = place {
        part.set_id_in(headers, id);
    }
    result
}

impl Place {
    fn new(name: &Arc<str>, is_key: bool) -> Self {
        let part = if is_key { Part::Key } else { Part::Value };
        Self { name: Arc::clone(name), is_store: false, part, id: None, is_written: false }
    }
}

fn at<T>(place: Place, call: impl FnOnce() -> T) -> (T, Option<Place>) {
    PLACE.set(Some(place));
    let _end = Finally(|| PLACE.set(None));
    (call(), PLACE.take())
}

fn with_registry<T>(call: impl FnOnce(&Shared) -> schema::Result<T>) -> Result<T, BoxError> {
    let shared = Shared::current().map_err(|it| schema::Error::new(schema::ErrorKind::Config, it));
    shared.and_then(|shared| call(&shared)).map_err(|error| {
        HAS_FAILED.set(HAS_FAILED.get() || error.kind() != schema::ErrorKind::Data);
        error.into()
    })
}

fn write<T: Encode>(value: &T, out: &mut Vec<u8>) -> Result<(), BoxError> {
    with_registry(|shared| {
        let application = &shared.application_id;
        // The subject of a store belongs to the first element of a tuple.
        let place = PLACE.with_borrow(|it| {
            let place = it.as_ref().filter(|it| !it.is_store || !it.is_written)?;
            Some((Arc::clone(&place.name), place.is_store, place.part))
        });
        let (topic, part, has_headers) = match place {
            Some((topic, false, part)) => (topic, part, true),
            Some((store, true, part)) => {
                (format!("{application}-{store}-changelog").into(), part, false)
            }
            // Joins and aggregations also encode to compare, and within their own records.
            None => {
                let name = value.definition()?.and_then(|it| it.record_name());
                let name = name.unwrap_or_else(|| std::any::type_name::<T>().to_owned());
                (format!("{application}-internal-{name}").into(), Part::Value, false)
            }
        };
        let id =
            shared.resolving(|| shared.registry.encode((&topic, part), value, has_headers, out))?;
        PLACE.with_borrow_mut(|place| match place {
            Some(place) if place.is_written && place.id != id => Err(schema::Error::new(
                schema::ErrorKind::Config,
                "a header cannot have the ids of several schemas",
            )),
            Some(place) => {
                (place.id, place.is_written) = (id, true);
                Ok(())
            }
            None => Ok(()),
        })
    })
}

fn read<T: Decode>(bytes: &[u8]) -> Result<T, BoxError> {
    // The application has written its stores itself, so their ids are in its own context.
    let input = PLACE.with_borrow(|place| {
        let place = place.as_ref().filter(|it| !it.is_store)?;
        Some((Arc::clone(&place.name), place.part, place.id.clone()))
    });
    with_registry(|shared| {
        let open = || match &input {
            Some((topic, part, id)) => {
                shared.registry.open_in((topic, *part), bytes, id.as_deref())
            }
            None => shared.registry.open(bytes, None),
        };
        T::read(&shared.resolving(open)?)
    })
}

macro_rules! serdes {
    ($($name:ident $(<$content:ident>)?),*) => {$(
        impl$(<$content>)? Serde for $name$(<$content>)?
        where
            Self: Encode + Decode + Data,
        {
            const HAS_SCHEMA: bool = true;

            fn serialize(&self, out: &mut Vec<u8>) -> Result<(), BoxError> {
                write(self, out)
            }

            fn deserialize(bytes: &[u8]) -> Result<Self, BoxError> {
                read(bytes)
            }
        }
    )*};
}

serdes!(Avro<T>, JsonSchema<T>, Protobuf<T>, Dynamic);

#[cfg(test)]
mod tests {
    use schema::AvroType;

    use super::*;

    #[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
    struct Count(i64);

    impl AvroType for Count {
        const SCHEMA: &str = r#""long""#;
    }

    #[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
    struct Name(String);

    impl AvroType for Name {
        const SCHEMA: &str = r#""string""#;
    }

    #[tokio::test]
    async fn the_types_of_a_stored_tuple_have_separate_subjects() {
        Schemas::use_mock("app");
        let tuple = (Avro(Count(1)), Avro(Name("a".into())), Avro(Count(2)));
        in_store(&"s".into(), false, || Serde::serialize(&tuple, &mut Vec::new())).unwrap();
        let registry = Shared::current().unwrap().registry.clone();
        let internal = |name| format!("app-internal-{name}-value");
        for subject in [
            "app-s-changelog-value".to_owned(),
            internal(std::any::type_name::<Avro<Name>>()),
            internal(std::any::type_name::<Avro<Count>>()),
        ] {
            let versions = registry.get(&format!("/subjects/{subject}/versions")).await.unwrap();
            assert_eq!(versions.unwrap().to_string(), "[1]", "{subject}");
        }
    }
}
