//! Runs several requests concurrently without spawning a task for each request.

use std::future::poll_fn;
use std::task::Poll;

/// Runs requests to several nodes concurrently on the current task, so that their timeouts overlap.
/// Returns the outputs in order.
pub async fn join_all<F: Future>(futures: impl IntoIterator<Item = F>) -> Vec<F::Output> {
    let mut slots: Vec<_> = futures.into_iter().map(|future| (Box::pin(future), None)).collect();
    poll_fn(|context| {
        for (future, output) in slots.iter_mut().filter(|(_, output)| output.is_none()) {
            if let Poll::Ready(ready) = future.as_mut().poll(context) {
                *output = Some(ready);
            }
        }
        let is_done = slots.iter().all(|(_, output)| output.is_some());
        if is_done { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    slots.into_iter().filter_map(|(_, output)| output).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{Instant, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn timeouts_of_several_brokers_overlap() {
        let start = Instant::now();
        let waits = [3, 1, 3].map(|seconds| async move {
            let silent = std::future::pending::<()>();
            assert!(timeout(Duration::from_secs(seconds), silent).await.is_err());
            seconds
        });
        assert_eq!(join_all(waits).await, [3, 1, 3]);
        assert_eq!(start.elapsed(), Duration::from_secs(3));
    }
}
