//! Tasks that run until they are told to end, and that finish their current work first.

use tokio::sync::watch;
use tokio::task::JoinSet;

/// Running tasks. They end with [`Self::end`], or are aborted when this is dropped.
#[derive(Debug)]
pub struct BackgroundTasks {
    /// The tasks watch this, and return when it is true.
    pub end: watch::Sender<bool>,
    pub tasks: JoinSet<()>,
}

impl BackgroundTasks {
    /// Waits for the work in progress. To be awaited before the partitions are closed.
    pub async fn end(mut self) {
        self.end.send_replace(true);
        while let Some(ended) = self.tasks.join_next().await {
            ended.expect("no background task panics, and nobody aborts it");
        }
    }
}
