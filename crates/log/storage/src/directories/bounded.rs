//! Runs a bounded number of futures concurrently, either within the current task ([`join`]) or on
//! separate threads ([`spread`]) for work that benefits from several CPUs.
//!
//! Futures start in input order, and outputs are returned in input order. `join` also polls in that
//! order, and a single-threaded runtime polls tasks in a fixed order. Execution is therefore
//! deterministic for the same disk behavior, except on a multi-threaded runtime.

use std::collections::BTreeMap;
use std::future::{pending, poll_fn};
use std::num::NonZeroUsize;
use std::panic::resume_unwind;
use std::pin::Pin;
use std::task::Poll;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::JoinSet;

use crate::disk::caller::on_dedicated_thread;

/// The future that processes one item. It is boxed so that futures that await it can be sent to
/// another thread.
pub(super) type Work<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Runs `work` on all items within the current task, at most `limit` at a time. Returns the outputs
/// in the order of the items.
pub(super) async fn join<'a, I, T>(
    limit: NonZeroUsize,
    items: Vec<I>,
    work: &(dyn Fn(I) -> Work<'a, T> + Sync),
) -> Vec<T> {
    let mut waiting = items.into_iter().enumerate();
    let mut running: Vec<(usize, Work<'a, T>)> = Vec::new();
    let mut outputs = BTreeMap::new();
    poll_fn(|context| {
        loop {
            while running.len() < limit.get()
                && let Some((index, item)) = waiting.next()
            {
                running.push((index, work(item)));
            }
            if running.is_empty() {
                return Poll::Ready(());
            }
            let before = running.len();
            running.retain_mut(|(index, work)| match work.as_mut().poll(context) {
                Poll::Ready(output) => {
                    outputs.insert(*index, output);
                    false
                }
                Poll::Pending => true,
            });
            if running.len() == before {
                return Poll::Pending;
            }
        }
    })
    .await;
    outputs.into_values().collect()
}

/// Runs `work` on all items like [`join`], but in parallel. Each item runs on a dedicated thread on
/// a multi-threaded runtime, in its own task on a single-threaded runtime, and in the current task
/// without a runtime.
///
/// If the future is dropped, no further items start. Tasks are aborted, but threads finish their
/// current item.
pub(super) async fn spread<I, T: Send + 'static>(
    limit: NonZeroUsize,
    items: Vec<I>,
    work: &(dyn Fn(I) -> Work<'static, T> + Sync),
) -> Vec<T> {
    if Handle::try_current().is_err() {
        return join(limit, items, work).await;
    }
    let mut waiting = items.into_iter().enumerate();
    let mut running = Apart::default();
    let mut outputs = BTreeMap::new();
    loop {
        while running.count() < limit.get()
            && let Some((index, item)) = waiting.next()
        {
            let work = work(item);
            running.begin(async move { (index, work.await) });
        }
        match running.next().await {
            Some((index, output)) => outputs.insert(index, output),
            None => return outputs.into_values().collect(),
        };
    }
}

/// A set of background jobs whose outputs are returned in completion order. On a multi-threaded
/// runtime, each job runs on a dedicated thread that may block on disk I/O. Otherwise each job is a
/// task.
///
/// Dropping the set aborts the tasks, but threads finish the jobs that they have started.
#[derive(Debug)]
pub struct Apart<T>(JoinSet<T>);

impl<T> Default for Apart<T> {
    fn default() -> Self {
        Self(JoinSet::new())
    }
}

impl<T: Send + 'static> Apart<T> {
    /// Starts a job in the background.
    ///
    /// # Panics
    /// When called outside a tokio runtime.
    pub fn begin(&mut self, work: impl Future<Output = T> + Send + 'static) {
        let runtime = Handle::current();
        if runtime.runtime_flavor() == RuntimeFlavor::MultiThread {
            self.0.spawn_blocking(move || on_dedicated_thread(&runtime, work));
        } else {
            self.0.spawn(work);
        }
    }

    /// Returns the number of jobs whose output has not been taken yet.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Waits for the next job to finish, and returns its output. Returns `None` if there are no
    /// jobs. This method is cancel safe.
    ///
    /// # Panics
    /// When the job panicked.
    pub async fn next(&mut self) -> Option<T> {
        match self.0.join_next().await? {
            Ok(output) => Some(output),
            Err(error) => match error.try_into_panic() {
                Ok(panic) => resume_unwind(panic),
                // A job is canceled only when the runtime shuts down. The shutdown also drops the
                // current task, so wait for that.
                Err(_) => pending().await,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{Arc, Mutex};

    use tokio::runtime::{self, Runtime};

    use super::*;
    use crate::disk::caller::Caller;
    use crate::disk::simulated::poll_once;

    /// Number of those that run, and its maximum so far.
    #[derive(Default)]
    struct Running {
        now: AtomicUsize,
        most: AtomicUsize,
    }

    /// Is done when it is polled for the `polls`th time, the second at the earliest.
    async fn take(polls: usize, running: &Running) -> usize {
        let now = running.now.fetch_add(1, Ordering::Relaxed) + 1;
        running.most.fetch_max(now, Ordering::Relaxed);
        let mut left = polls;
        poll_fn(|_| {
            left -= 1;
            if left == 0 { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        running.now.fetch_sub(1, Ordering::Relaxed);
        polls
    }

    #[test]
    fn no_more_run_than_the_limit_and_the_order_of_outputs_is_that_of_the_items() {
        let items = vec![5, 2, 3, 2, 2, 4, 2];
        for limit in 1..=8 {
            let running = Running::default();
            let limit = NonZeroUsize::new(limit).unwrap();
            let work = |polls| -> Work<'_, usize> { Box::pin(take(polls, &running)) };
            let mut joined = pin!(join(limit, items.clone(), &work));
            let outputs = (0..100).find_map(|_| poll_once(&mut joined));
            assert_eq!(outputs.as_ref(), Some(&items));
            let most = running.most.load(Ordering::Relaxed);
            assert_eq!(most, limit.get().min(items.len()));
        }
    }

    /// Works on items in tasks of `runtime`, and says how many ran at most and in which order they
    /// were begun.
    fn check_spread(runtime: &Runtime, limit: usize) -> (usize, Vec<usize>) {
        let items = vec![5, 2, 3, 2, 2, 4, 2];
        let running = Arc::new(Running::default());
        let begun = Arc::new(Mutex::new(Vec::new()));
        let work = |polls| -> Work<'static, usize> {
            let (running, begun) = (running.clone(), begun.clone());
            Box::pin(async move {
                begun.lock().unwrap().push(polls);
                let now = running.now.fetch_add(1, Ordering::Relaxed) + 1;
                running.most.fetch_max(now, Ordering::Relaxed);
                for _ in 0..polls {
                    tokio::task::yield_now().await;
                }
                running.now.fetch_sub(1, Ordering::Relaxed);
                polls
            })
        };
        let limit = NonZeroUsize::new(limit).unwrap();
        let outputs = runtime.block_on(spread(limit, items.clone(), &work));
        assert_eq!(outputs, items);
        let begun = begun.lock().unwrap().clone();
        (running.most.load(Ordering::Relaxed), begun)
    }

    #[test]
    fn tasks_are_begun_in_order_and_no_more_of_them_than_the_limit() {
        let runtime = runtime::Builder::new_current_thread().build().unwrap();
        for limit in 1..=8 {
            let (most, begun) = check_spread(&runtime, limit);
            assert_eq!(most, limit.min(7));
            assert_eq!(begun, [5, 2, 3, 2, 2, 4, 2]);
        }
    }

    #[test]
    fn outputs_of_several_threads_are_in_the_order_of_the_items() {
        let threads = runtime::Builder::new_multi_thread().worker_threads(2).build();
        let (most, mut begun) = check_spread(&threads.unwrap(), 3);
        assert!(most <= 3);
        begun.sort_unstable();
        assert_eq!(begun, [2, 2, 2, 2, 3, 4, 5]);
    }

    #[test]
    fn only_a_runtime_of_several_threads_has_some_that_may_wait() {
        let work = |()| -> Work<'static, bool> {
            Box::pin(async { Caller::current() == Caller::Dedicated })
        };
        let run = |runtime: Runtime| {
            let may_wait = async {
                assert_eq!(Caller::current(), Caller::Request);
                spread(NonZeroUsize::MIN, vec![()], &work).await
            };
            runtime.block_on(may_wait)
        };
        let several = runtime::Builder::new_multi_thread().build().unwrap();
        assert_eq!(run(several), [true]);
        let one = runtime::Builder::new_current_thread().build().unwrap();
        assert_eq!(run(one), [false]);
    }

    #[test]
    fn work_that_is_given_up_is_ended() {
        struct Ended(Arc<AtomicUsize>);
        impl Drop for Ended {
            fn drop(&mut self) {
                self.0.fetch_add(1, Ordering::Relaxed);
            }
        }
        let runtime = runtime::Builder::new_current_thread().build().unwrap();
        let ended = Arc::new(AtomicUsize::new(0));
        let work = |()| -> Work<'static, ()> {
            let ended = Ended(ended.clone());
            Box::pin(async move {
                let _ended = ended;
                pending().await
            })
        };
        runtime.block_on(async {
            let mut spread = pin!(spread(NonZeroUsize::MIN, vec![()], &work));
            poll_fn(|context| {
                assert!(spread.as_mut().poll(context).is_pending());
                Poll::Ready(())
            })
            .await;
            tokio::task::yield_now().await;
            assert_eq!(ended.load(Ordering::Relaxed), 0);
        });
        drop(runtime);
        assert_eq!(ended.load(Ordering::Relaxed), 1);
    }
}
