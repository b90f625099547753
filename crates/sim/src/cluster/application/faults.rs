//! The faults of one instance, one after the other. The instance is running after each.

use super::counters::Counters;
use super::host::Host;
use crate::cluster::layout::{BROKERS, address};
use crate::random::{between, happens};
use context::random::Random;
use std::time::Duration;
use streams::BoxError;
use tokio::time::{Instant, sleep};

#[derive(Debug, Clone, Copy)]
enum Fault {
    /// The process is killed, and this many unsynced changes of its stores are lost.
    Crash(usize),
    LostDisk,
    Stop,
    /// A clean shutdown during the restoration after the loss of the disk.
    StopWhileRestoring,
    /// No broker can be reached.
    Isolation,
    /// Requests to this broker are delayed until the fault ends.
    HeldRequests(i32),
    /// Responses of this broker are delayed until the fault ends.
    HeldResponses(i32),
    /// Traffic passes in bursts.
    SlowLink,
    /// Processors and stores block, while heartbeats continue.
    Stall,
}

pub(super) async fn inject(
    host: &mut Host,
    count: u32,
    has_zombies: bool,
) -> Result<Counters, BoxError> {
    let random = host.parts.random(&format!("faults of instance {}", host.number));
    let mut counters = Counters::default();
    for _ in 0..count {
        sleep(duration(&random)).await;
        host.check().await?;
        let broker = BROKERS[random.below(BROKERS.len())];
        let (fault, counter) = match random.below(if has_zombies { 11 } else { 6 }) {
            0 => (Fault::Crash(0), &mut counters.crashes),
            1 => (Fault::Crash(random.below(50)), &mut counters.crashes),
            2 => (Fault::LostDisk, &mut counters.lost_disks),
            3 => (Fault::Stop, &mut counters.clean_stops),
            4 => (Fault::StopWhileRestoring, &mut counters.clean_stops),
            5 => (Fault::Stall, &mut counters.stalls),
            6 | 7 => (Fault::Isolation, &mut counters.partitions),
            8 => (Fault::HeldRequests(broker), &mut counters.partitions),
            9 => (Fault::HeldResponses(broker), &mut counters.partitions),
            _ => (Fault::SlowLink, &mut counters.slow_links),
        };
        *counter += 1;
        let end = Instant::now() + duration(&random);
        tracing::info!("instance {}: {fault:?} for {:?}", host.number, end - Instant::now());
        begin(host, fault, end, &random).await?;
        tokio::time::sleep_until(end).await;
        host.reconnect();
        if !host.is_started() {
            host.start().await?;
        }
    }
    Ok(counters)
}

async fn begin(
    host: &mut Host,
    fault: Fault,
    end: Instant,
    random: &Random,
) -> Result<(), BoxError> {
    match fault {
        Fault::Crash(lost_count) => host.crash(lost_count)?,
        Fault::LostDisk => host.replace_disk(),
        Fault::Stop => host.stop().await?,
        Fault::StopWhileRestoring => {
            host.stop().await?;
            host.replace_disk();
            host.start().await?;
            while Instant::now() < end && host.instance().restore_progress().is_empty() {
                sleep(Duration::from_millis(5)).await;
            }
            host.stop().await?;
        }
        Fault::Isolation => host.isolate(),
        Fault::HeldRequests(id) => host.parts.network.hold(host.address(), address(id)),
        Fault::HeldResponses(id) => host.parts.network.hold(address(id), host.address()),
        Fault::SlowLink => {
            while Instant::now() < end {
                host.isolate();
                sleep(Duration::from_millis(between(random, 50, 600))).await;
                host.reconnect();
                sleep(Duration::from_millis(3)).await;
            }
        }
        Fault::Stall => host.stall_until(end),
    }
    Ok(())
}

/// Often shorter than the session timeout, and sometimes longer than the transaction timeout.
fn duration(random: &Random) -> Duration {
    let longest_ms = if happens(random, 30) { 1_000 } else { 12_000 };
    Duration::from_millis(between(random, 0, longest_ms))
}
