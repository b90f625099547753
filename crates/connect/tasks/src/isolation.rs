//! Runs plugin code on a thread with its own runtime, where blocking affects nothing else.
//!
//! Invariant: after the caller has abandoned the work, the tasks that it spawned, such as those of
//! its Kafka clients, are not resumed when a blocked call returns.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Mutex;
use std::task::Poll;
use std::thread::JoinHandle;

use connect_api::{Error, Result};
use protocol::sync::lock;
use tokio::sync::oneshot;

/// That of a main thread, because nested values are converted recursively.
const STACK_BYTES: usize = 8 << 20;

/// The threads that nothing waits for, and that may not have ended.
static ABANDONED: Mutex<Vec<JoinHandle<()>>> = Mutex::new(Vec::new());

/// Moves its thread to [`ABANDONED`] when it is dropped.
struct AwaitedThread(Option<JoinHandle<()>>);

/// Whether a plugin still blocks a thread of this process after its job or request has ended.
pub fn has_abandoned_threads() -> bool {
    lock(&ABANDONED).iter().any(|thread| !thread.is_finished())
}

/// Runs `work` on a new thread. Dropping the returned future abandons it.
pub(crate) async fn isolate<T: Send + 'static>(
    thread_name: &str,
    work: impl AsyncFnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let failed = |error| Error::failed(format!("start thread: {error}"));
    let (mut sender, receiver) = oneshot::channel();
    let run = move || {
        let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => runtime,
            Err(error) => return drop(sender.send(Err(failed(error)))),
        };
        let result = runtime.block_on(async {
            let mut work = pin!(work());
            poll_fn(|context| {
                if sender.poll_closed(context).is_ready() {
                    return Poll::Ready(None);
                }
                let polled = work.as_mut().poll(context);
                if sender.is_closed() { Poll::Ready(None) } else { polled.map(Some) }
            })
            .await
        });
        runtime.shutdown_background();
        if let Some(result) = result {
            let _ = sender.send(result);
        }
    };
    let builder = std::thread::Builder::new().name(thread_name.replace('\0', ""));
    let _thread = AwaitedThread(Some(builder.stack_size(STACK_BYTES).spawn(run).map_err(failed)?));
    receiver.await.unwrap_or_else(|_| Err(Error::failed("a plugin has panicked; see the log")))
}

impl Drop for AwaitedThread {
    fn drop(&mut self) {
        let mut abandoned = lock(&ABANDONED);
        abandoned.extend(self.0.take());
        abandoned.retain(|thread| !thread.is_finished());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn an_abandoned_thread_runs_no_task_when_it_is_unblocked() {
        let (blocked, is_blocked) = oneshot::channel();
        let (unblock, unblocked) = mpsc::channel::<()>();
        let (send, sent) = oneshot::channel();
        let work = isolate("blocked", async move || {
            blocked.send(()).unwrap();
            unblocked.recv().unwrap();
            Ok(tokio::spawn(async { send.send(()) }).await.is_ok())
        });
        tokio::select! {
            _ = work => panic!("the thread is blocked"),
            _ = is_blocked => {}
        }
        assert!(has_abandoned_threads());
        unblock.send(()).unwrap();
        assert!(sent.await.is_err());
    }
}
