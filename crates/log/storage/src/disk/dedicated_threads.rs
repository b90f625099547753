//! Threads that may wait for a disk as long as it takes, because they serve nobody.
//!
//! Elsewhere each operation that may have to wait leaves its thread to others, which costs more
//! than most operations do. Who has thousands of them, as a start on many partitions has, takes a
//! thread for them all.

use std::cell::Cell;

use tokio::runtime::Handle;

thread_local! {
    static IS_DEDICATED: Cell<bool> = const { Cell::new(false) };
}

/// Drives `work` to its end on this thread, which must not be a worker of `runtime`.
pub(crate) fn wait_for<T>(runtime: &Handle, work: impl Future<Output = T>) -> T {
    struct Impatient;
    impl Drop for Impatient {
        fn drop(&mut self) {
            IS_DEDICATED.set(false);
        }
    }
    IS_DEDICATED.set(true);
    let _afterwards = Impatient;
    runtime.block_on(work)
}

/// Whether this thread may wait.
pub(crate) fn is_here() -> bool {
    IS_DEDICATED.get()
}
