//! Devices that hang until they are released.
//!
//! A rule that does not hold must end a test and not hang it. So an operation that would block a
//! worker says so instead, and what must not wait is polled once.

use std::sync::mpsc;
use std::thread;

use tokio::runtime::{self, Runtime};
use tokio::sync::mpsc as queue;

use super::super::pace::LATE_NANOSECONDS;
use super::*;
use crate::disk::simulated::poll_once;
use tokio::runtime::Handle;

fn two_workers() -> Runtime {
    runtime::Builder::new_multi_thread().worker_threads(2).build().unwrap()
}

/// An operation that says when it hangs, and hangs until the other end is dropped.
struct Hanging {
    begun: mpsc::Receiver<()>,
    release: mpsc::Sender<()>,
}

/// The threads on which an operation may hang.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Threads {
    All,
    OffTheWorkers,
}

fn hanging(threads: Threads) -> (impl FnOnce() + Send + 'static, Hanging) {
    let (begin, begun) = mpsc::channel();
    let (release, released) = mpsc::channel::<()>();
    let operation = move || {
        if threads == Threads::OffTheWorkers {
            // Panics on a worker, and with that ends what waits for the begin.
            Handle::current().block_on(async {});
        }
        begin.send(()).unwrap();
        // Fails when it is released.
        let _ = released.recv();
    };
    (operation, Hanging { begun, release })
}

/// Waits until an operation that began before is late by the device's own clock.
fn become_late(device: &Device) {
    let late = device.now() + LATE_NANOSECONDS;
    while device.now() < late {
        thread::yield_now();
    }
    assert!(device.pace.is_suspected(late));
}

#[test]
fn writes_that_hang_hold_up_no_other_device_and_no_other_task() {
    let runtime = two_workers();
    let devices = Arc::new(Devices::default());
    let slow = devices.with_id(1);
    let mut held = Vec::new();
    // More than there are workers, and than may be off them.
    for number in 0..2 * OFF_WORKER_MAX {
        let threads = match number {
            0 => Threads::All,
            _ => Threads::OffTheWorkers,
        };
        let (operation, hanging) = hanging(threads);
        let device = Arc::clone(&slow);
        let task = runtime.spawn(async move { device.run(operation).await });
        if number < OFF_WORKER_MAX {
            hanging.begun.recv().unwrap();
        }
        become_late(&slow);
        held.push((task, hanging));
    }
    let (sender, mut received) = queue::unbounded_channel();
    for number in 0..100 {
        let (device, sender) = (devices.with_id(2), sender.clone());
        runtime.spawn(async move {
            let run = poll_once(device.run(|| sender.send(number).unwrap()));
            assert!(run.is_some(), "it waits for another device");
        });
    }
    drop(sender);
    let mut written = Vec::new();
    runtime.block_on(async {
        while let Some(number) = received.recv().await {
            written.push(number);
        }
    });
    written.sort_unstable();
    assert_eq!(written, Vec::from_iter(0..100));
    for (task, hanging) in held {
        drop(hanging.release);
        runtime.block_on(task).unwrap();
    }
}

#[test]
fn slow_background_work_does_not_move_the_operations_of_clients_off_the_workers() {
    let runtime = two_workers();
    let device = Devices::default().with_id(1);
    let (operation, hanging) = hanging(Threads::OffTheWorkers);
    let own = Arc::clone(&device);
    let work = async move { own.run(operation).await };
    let task = runtime.spawn(crate::disk::in_background(Box::pin(work)));
    hanging.begun.recv().unwrap();
    assert!(!device.pace.is_suspected(device.now() + 2 * LATE_NANOSECONDS));
    assert_eq!(device.turns(Kind::Cached).available_permits(), OFF_WORKER_MAX);
    drop(hanging.release);
    runtime.block_on(task).unwrap();
}

#[test]
fn no_more_than_a_few_operations_of_a_device_leave_the_workers() {
    let runtime = two_workers();
    let device = Devices::default().with_id(1);
    let mut held = Vec::new();
    for _ in 0..OFF_WORKER_MAX {
        let (operation, hanging) = hanging(Threads::OffTheWorkers);
        let device = Arc::clone(&device);
        let task = runtime.spawn(async move { device.leave(Kind::ColdRead, operation).await });
        hanging.begun.recv().unwrap();
        held.push((task, hanging));
    }
    assert_eq!(device.turns(Kind::ColdRead).available_permits(), 0);
    let one_more = Arc::clone(&device);
    let one_more = runtime.spawn(async move { one_more.leave(Kind::ColdRead, || ()).await });
    // Another kind has turns of its own.
    assert!(poll_once(device.leave(Kind::Cached, || ())).is_some());
    assert!(!one_more.is_finished());
    for (task, hanging) in held {
        drop(hanging.release);
        runtime.block_on(task).unwrap();
    }
    runtime.block_on(one_more).unwrap();
}

#[test]
fn a_quick_device_is_worked_on_inline() {
    let runtime = runtime::Builder::new_current_thread().build().unwrap();
    let device = Devices::default().with_id(1);
    let here = thread::current().id();
    let run = device.run(|| thread::current().id());
    assert_eq!(runtime.block_on(run), here);
    // Where nobody can take the worker's place, leaving is no more than that.
    let left = device.leave(Kind::Cached, || thread::current().id());
    assert_eq!(runtime.block_on(left), here);
}

#[test]
fn directories_below_one_that_was_met_are_on_its_device() {
    let devices = Devices::default();
    let directory = std::env::temp_dir();
    let met = devices.of(&directory);
    let below = directory.join("none-such").join("nor-this");
    assert!(Arc::ptr_eq(&met, &devices.of(&below)));
    assert!(Arc::ptr_eq(&met, &devices.around(&below)));
    assert_eq!(devices.lock().by_directory.len(), 1);
    assert!(!Arc::ptr_eq(&met, &devices.of(Path::new("/proc"))));
}

#[test]
fn a_directory_that_is_not_there_is_not_remembered() {
    let devices = Devices::default();
    let missing = std::env::temp_dir().join("never-made-by-anybody");
    let above = devices.of(&std::env::temp_dir().join(""));
    devices.lock().by_directory.clear();
    assert!(Arc::ptr_eq(&above, &devices.of(&missing)));
    assert_eq!(devices.lock().by_directory.len(), 0);
}

#[test]
fn a_large_read_that_cannot_be_probed_takes_no_turn_of_appends() {
    let devices = Devices::default();
    devices.inline.get_or_init(|| InlineLimit { slots: Slots::new(0), before: || () });
    let device = devices.with_id(1);
    let free_turns = || device.turns(Kind::Cached).available_permits();
    assert_eq!(poll_once(device.read_unprobed(256 << 10, free_turns)), Some(OFF_WORKER_MAX));
}
