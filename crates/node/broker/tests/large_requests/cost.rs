//! The cost of a request: a counting allocator, and the processor time of the thread.
//!
//! The node runs on the thread of its test, so the counters are per thread. Allocations are exact.
//! Processor time excludes waiting and other processes, and is compared only with a reference task
//! on the same thread; it catches quadratic loops that allocate nothing.

#![allow(unsafe_code, reason = "an allocator can only be implemented with unsafe code")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::hint::black_box;
use std::time::Duration;

#[derive(Debug)]
pub(crate) struct Cost {
    /// The highest growth of live memory.
    pub(crate) peak_bytes: usize,
    /// The sum of all allocations, freed or not.
    pub(crate) allocated_bytes: usize,
    pub(crate) processor_time: Duration,
}

struct CountingAllocator;

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// The allocations of one thread, in bytes.
struct Counters {
    live: Cell<isize>,
    peak: Cell<isize>,
    allocated: Cell<usize>,
}

thread_local! {
    // One variable, because each access to a thread-local is slow in an unoptimized build.
    static COUNTERS: Counters =
        const { Counters { live: Cell::new(0), peak: Cell::new(0), allocated: Cell::new(0) } };
}

impl Cost {
    /// Measures everything that this thread does until `work` is finished.
    pub(crate) async fn of<T>(work: impl Future<Output = T>) -> (T, Self) {
        let before = processor_time();
        COUNTERS.with(|counters| {
            counters.live.set(0);
            counters.peak.set(0);
            counters.allocated.set(0);
        });
        let output = work.await;
        let (peak_bytes, allocated_bytes) = COUNTERS
            .with(|counters| (counters.peak.get().unsigned_abs(), counters.allocated.get()));
        (output, Self { peak_bytes, allocated_bytes, processor_time: processor_time() - before })
    }

    pub(crate) fn exceeds(&self, limit: &Self) -> bool {
        self.peak_bytes > limit.peak_bytes
            || self.allocated_bytes > limit.allocated_bytes
            || self.processor_time > limit.processor_time
    }
}

/// The processor time of the reference task: sorting 50,000 names into a set.
pub(crate) fn work_unit() -> Duration {
    const ROUNDS: u32 = 4;
    let before = processor_time();
    for _ in 0..ROUNDS {
        let mut names = BTreeSet::new();
        for number in 0..50_000 {
            names.insert(format!("name-{number}"));
        }
        black_box(names);
    }
    (processor_time() - before) / ROUNDS
}

fn processor_time() -> Duration {
    let statistics = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    Duration::from_nanos(statistics.split(' ').next().unwrap().parse().unwrap())
}

// SAFETY: both calls are passed to the system allocator unchanged. The counters are constant
// thread-locals without destructors, so using them neither allocates nor panics.
unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        COUNTERS.with(|Counters { live, peak, allocated }| {
            allocated.set(allocated.get().wrapping_add(layout.size()));
            live.set(live.get().wrapping_add_unsigned(layout.size()));
            peak.set(peak.get().max(live.get()));
        });
        // SAFETY: the caller upholds the contract of `alloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        COUNTERS.with(|Counters { live, .. }| {
            live.set(live.get().wrapping_sub_unsigned(layout.size()))
        });
        // SAFETY: `pointer` came from `System.alloc` with this layout.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[tokio::test]
async fn freed_memory_counts_as_allocated_but_not_towards_the_peak() {
    let work = async { (0..3).for_each(|_| drop(black_box(vec![0_u8; 1_000]))) };
    let ((), cost) = Cost::of(work).await;
    assert_eq!((cost.peak_bytes, cost.allocated_bytes), (1_000, 3_000));
}
