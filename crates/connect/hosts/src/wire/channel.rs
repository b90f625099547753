//! One end of a channel: sends requests, and matches the responses to them.
//!
//! Invariants:
//! - Sending never blocks, and messages arrive in the order in which they were sent.
//! - I/O has its own threads, so a child notices the end of its worker even if plugins block every
//!   thread of the runtime.
//! - No error quotes a message, which may contain a password.

use std::collections::HashMap;
use std::io::{self, BufRead, BufReader, Write};
use std::marker::PhantomData;
use std::os::unix::net::UnixStream;
use std::sync::{Mutex, mpsc};
use std::thread;

use connect_api::{Error, Result};
use protocol::sync::lock;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tokio::sync::oneshot;

/// Sends requests of the type `Out`.
pub(crate) struct Channel<Out> {
    lines: mpsc::Sender<Vec<u8>>,
    calls: Mutex<Calls>,
    requests: PhantomData<fn(Out)>,
}

/// Sends the response to one request, if its sender expects one.
pub(crate) struct Reply {
    id: Option<u64>,
    lines: mpsc::Sender<Vec<u8>>,
}

#[derive(Default)]
struct Calls {
    next_id: u64,
    pending: HashMap<u64, oneshot::Sender<Result<Box<RawValue>>>>,
    closed_by: Option<Error>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message<Body, Value> {
    Request { id: Option<u64>, body: Body },
    Response { id: u64, result: Result<Value> },
}

impl<Out: Serialize> Channel<Out> {
    pub(crate) fn new(socket: &UnixStream) -> io::Result<Self> {
        let mut socket = socket.try_clone()?;
        let (lines, queue) = mpsc::channel::<Vec<u8>>();
        let write = move || queue.iter().try_for_each(|line| socket.write_all(&line));
        thread::Builder::new().name("host-writer".into()).spawn(write)?;
        Ok(Self { lines, calls: Mutex::default(), requests: PhantomData })
    }

    /// Sends a request that has no response.
    pub(crate) fn notify(&self, body: Out) {
        send(&self.lines, &Message::<_, ()>::Request { id: None, body });
    }

    pub(crate) async fn call<T: DeserializeOwned>(&self, body: Out) -> Result<T> {
        let (sender, response) = oneshot::channel();
        let id = Some(lock(&self.calls).register(sender)?);
        send(&self.lines, &Message::<_, ()>::Request { id, body });
        let value = response.await.expect("a pending call is completed before it is dropped")?;
        parse(value.get().as_bytes()).map_err(|error| Error::failed(error.to_string()))
    }

    /// Blocks until the other side closes the socket, and passes its requests to `handle`.
    pub(crate) fn receive<In: DeserializeOwned>(
        &self,
        socket: UnixStream,
        mut handle: impl FnMut(In, Reply),
    ) -> io::Result<()> {
        let mut reader = BufReader::new(socket);
        loop {
            let mut line = Vec::new();
            reader.read_until(b'\n', &mut line)?;
            if !line.ends_with(b"\n") {
                return Ok(());
            }
            match parse(&line)? {
                Message::Request { id, body } => {
                    handle(body, Reply { id, lines: self.lines.clone() });
                }
                Message::Response { id, result } => {
                    if let Some(caller) = lock(&self.calls).pending.remove(&id) {
                        _ = caller.send(result);
                    }
                }
            }
        }
    }

    /// Fails all pending and future calls.
    pub(crate) fn close(&self, cause: &Error) {
        let mut calls = lock(&self.calls);
        calls.closed_by = Some(cause.clone());
        for (_, caller) in calls.pending.drain() {
            _ = caller.send(Err(cause.clone()));
        }
    }
}

impl Reply {
    /// Responds when `result` is ready.
    pub(crate) fn spawn<T: Serialize>(
        self,
        result: impl Future<Output = Result<T>> + Send + 'static,
    ) {
        tokio::spawn(async move { self.send(result.await) });
    }

    pub(crate) fn send(self, result: Result<impl Serialize>) {
        if let Some(id) = self.id {
            send(&self.lines, &Message::<(), _>::Response { id, result });
        }
    }
}

impl Calls {
    fn register(&mut self, caller: oneshot::Sender<Result<Box<RawValue>>>) -> Result<u64> {
        if let Some(cause) = &self.closed_by {
            return Err(cause.clone());
        }
        self.next_id += 1;
        self.pending.insert(self.next_id, caller);
        Ok(self.next_id)
    }
}

fn send(lines: &mpsc::Sender<Vec<u8>>, message: &impl Serialize) {
    let mut line = serde_json::to_vec(message).expect("all keys of maps are strings");
    // Raw JSON from a REST request keeps its line breaks, which can only be between tokens.
    line.retain(|byte| *byte != b'\n' && *byte != b'\r');
    line.push(b'\n');
    // The receiving thread reports a closed socket.
    _ = lines.send(line);
}

fn parse<T: DeserializeOwned>(json: &[u8]) -> io::Result<T> {
    serde_json::from_slice(json).map_err(|error| {
        let (kind, column) = (std::any::type_name::<T>(), error.column());
        io::Error::new(io::ErrorKind::InvalidData, format!("invalid {kind} at byte {column}"))
    })
}
