//! The processor of `map_values_async`, which spawns a future for each record.
//!
//! Invariants:
//! - Results are forwarded in the order of their records, each with the origin and the stream time
//!   of its record.
//! - While a call is pending, the node is in [`Graph::awaiting`](super::Graph), so the task waits
//!   for the call before it does anything that could overtake the call's result.
//! - If another branch could overtake a result, the processor waits for each call immediately.

use std::collections::VecDeque;
use std::future::pending;
use std::mem;
use std::sync::{Arc, LazyLock};
use std::{io, thread};

use bytes::Bytes;
use net::SpawnOnRuntime;
use tokio::runtime::{Builder, Handle};
use tokio::task::JoinHandle;

use super::{Context, Processor};
use crate::blocking::block_on;
use crate::error::{BoxError, Error, Result};
use crate::record::{Data, Origin, Record};

/// Runs the futures of tasks that cannot block the thread of their own runtime, as in tests.
static BACKGROUND: LazyLock<io::Result<Handle>> = LazyLock::new(|| {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let handle = runtime.handle().clone();
    thread::Builder::new().spawn(move || runtime.block_on(pending::<()>()))?;
    Ok(handle)
});

pub(crate) struct AsyncMapper<K, V, M> {
    mapper: Arc<M>,
    limit: usize,
    is_sequential: bool,
    calls: VecDeque<PendingCall<K, V>>,
}

struct PendingCall<K, V> {
    result: JoinHandle<Result<V, BoxError>>,
    record: Record<K, ()>,
    origin: Origin,
    input: (Option<Bytes>, Option<Bytes>),
    stream_time: i64,
}

impl<K: Data, V: Data, M> AsyncMapper<K, V, M> {
    pub(crate) fn new(mapper: Arc<M>, limit: usize) -> Self {
        Self { mapper, limit: limit.max(1), is_sequential: false, calls: VecDeque::new() }
    }

    /// Forwards the results that are ready, and waits until at most `count` calls are pending.
    fn complete(&mut self, count: usize, context: &mut Context<K, V>) -> Result<()> {
        while self.calls.len() > count
            || self.calls.front().is_some_and(|it| it.result.is_finished())
        {
            let PendingCall { result, record, origin, input, stream_time } =
                self.calls.pop_front().expect("a call is pending");
            let (graph, index) = (&mut *context.graph, context.index);
            let value = match block_on(result).map_err(|error| error.try_into_panic()) {
                Ok(value) => value.map_err(Error::processing),
                Err(Ok(payload)) => Err(Error::panicked(&*payload)),
                // The runtime is shutting down, and no handler may skip the record.
                Err(Err(cancelled)) => return Err(graph.fail(index, Error::processing(cancelled))),
            };
            let current = (
                mem::replace(&mut graph.origin, origin),
                mem::replace(&mut graph.input, input),
                mem::replace(&mut graph.stream_time, stream_time),
            );
            let forwarded = match value {
                Ok(value) => graph.forward(index, record.with_value(value)),
                Err(error) => graph.handle(index, error),
            };
            (graph.origin, graph.input, graph.stream_time) = current;
            forwarded?;
        }
        if self.calls.is_empty() {
            context.graph.awaiting.remove(&context.index);
        }
        Ok(())
    }
}

impl<K: Data, In: Data, V: Data, M, F> Processor<K, In> for AsyncMapper<K, V, M>
where
    M: Fn(&K, In) -> F + Send + Sync + 'static,
    F: Future<Output = Result<V, BoxError>> + Send + 'static,
{
    type Key = K;
    type Value = V;

    fn init(&mut self, context: &mut Context<K, V>) -> Result<()> {
        self.is_sequential = context.graph.is_bypassed(context.index);
        if self.is_sequential {
            tracing::warn!(
                "The calls of map_values_async run one at a time in task {}, because another \
                 branch of their input is merged or joined with their results",
                context.task_id()
            );
        }
        Ok(())
    }

    fn process(&mut self, record: Record<K, In>, context: &mut Context<K, V>) -> Result<()> {
        self.complete(self.limit - 1, context)?;
        let (graph, index) = (&mut *context.graph, context.index);
        let runtime = match graph.runtime.clone().map_or_else(|| BACKGROUND.as_ref().cloned(), Ok) {
            Ok(runtime) => runtime,
            Err(error) => {
                return Err(
                    graph.fail(index, Error::processing(format!("start a runtime: {error}")))
                );
            }
        };
        let Record { key, value, timestamp, headers } = record;
        // The closure may create a timer before its future is polled.
        let _entered = runtime.enter();
        self.calls.push_back(PendingCall {
            result: runtime.spawn_boxed((self.mapper)(&key, value)),
            record: Record { key, value: (), timestamp, headers },
            origin: graph.origin.clone(),
            input: graph.input.clone(),
            stream_time: graph.stream_time,
        });
        graph.awaiting.insert(index);
        if self.is_sequential { self.complete(0, context) } else { Ok(()) }
    }

    fn flush(&mut self, context: &mut Context<K, V>) -> Result<()> {
        self.complete(0, context)
    }
}

impl<K, V, M> Drop for AsyncMapper<K, V, M> {
    fn drop(&mut self) {
        self.calls.iter().for_each(|call| call.result.abort());
    }
}
