//! The faults of `--disks`, which destroy or withhold one copy of acknowledged records.
//!
//! Invariants:
//! - A fault damages one node, and the next fault starts only when the cluster is healthy again.
//! - Only the brokers repair damage. A fault that had no effect fails the run.

mod bits;
mod configuration;
mod damage;
mod file_system;
mod health;
mod saturation;
mod volume;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use fastrand::Rng;

use self::damage::Damage;
use self::file_system::FileSystem;
pub(in crate::chaos) use self::file_system::build_file_system;
pub(super) use self::health::wait_until_healthy;
use self::saturation::Saturation;
use self::volume::Extent;
use super::call;
use super::machines::Machines;
use crate::chaos::faults::{DiskFault, Fault, NodeState};
use crate::chaos::metrics;
use crate::chaos::nodes::Nodes as _;
use crate::chaos::run::WITHIN;
use crate::chaos::storm::next;

const RETRY_BACKOFF: Duration = Duration::from_millis(500);

pub(super) struct Disks {
    root: PathBuf,
    /// Whether the brokers run with `flush.messages=1`, and so must survive a total power loss.
    is_flushing: bool,
    started: Instant,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    file_systems: BTreeMap<u16, FileSystem>,
    /// Caused by the current fault.
    damage: Vec<Damage>,
    saturation: Option<Saturation>,
}

impl Disks {
    pub(super) fn new(root: &Path, seed: u64) -> Self {
        Self {
            root: root.to_owned(),
            is_flushing: seed.is_multiple_of(2),
            started: Instant::now(),
            state: Mutex::default(),
        }
    }

    /// Configures the nodes, and mounts and formats their volumes.
    pub(super) fn set_up(&self, machines: &Machines) -> Result<()> {
        machines.brokers().try_for_each(|node| {
            configuration::write(machines, node, self.is_flushing)?;
            self.mount(machines, node)?;
            machines.format(node, &[])
        })
    }

    /// Waits until the node has something to lose.
    pub(super) fn prepare(
        &self,
        machines: &Machines,
        kind: DiskFault,
        fault: &Fault,
        node: u16,
    ) -> Result<()> {
        match kind {
            DiskFault::FlipBits(_) => {
                retry(|| damage::choose_bits(machines, fault, node)).map(drop)
            }
            DiskFault::BreakSectors => {
                retry(|| damage::choose_sectors(machines, fault, node)).map(drop)
            }
            DiskFault::RollBack | DiskFault::RollBackAfterOutage => {
                volume::prepare_snapshot(machines, fault, node)
            }
            DiskFault::SaturateLink | DiskFault::Hang | DiskFault::Empty => Ok(()),
        }
    }

    pub(super) fn inject(
        &self,
        machines: &Machines,
        kind: DiskFault,
        fault: &Fault,
        node: u16,
    ) -> Result<()> {
        match kind {
            DiskFault::SaturateLink => {
                self.state().saturation = Some(Saturation::start(machines, fault, node)?)
            }
            DiskFault::FlipBits(state) => {
                match state {
                    NodeState::Running => {}
                    NodeState::Stopped => machines.stop_node(node)?,
                    NodeState::Killed => machines.kill_node(node)?,
                }
                self.inflict(node, damage::choose_bits(machines, fault, node)?)?;
            }
            DiskFault::BreakSectors => {
                self.inflict(node, damage::choose_sectors(machines, fault, node)?)?;
                health::consume_from_start(machines, fault.partition, node)?;
            }
            DiskFault::Hang => self.state().file_system(node)?.hang()?,
            DiskFault::Empty | DiskFault::RollBack => self.crash(machines, node)?,
            DiskFault::RollBackAfterOutage => self.crash_all(machines)?,
        }
        Ok(())
    }

    /// Ends the fault, and returns when all nodes run and the damage is repaired.
    pub(super) fn recover(
        &self,
        machines: &Machines,
        kind: DiskFault,
        fault: &Fault,
        node: u16,
    ) -> Result<()> {
        match kind {
            DiskFault::SaturateLink => {
                let saturation = self.state().saturation.take();
                saturation.context("no link is saturated")?.finish(machines, fault, node)
            }
            DiskFault::FlipBits(NodeState::Running) | DiskFault::BreakSectors => {
                self.wait_for_repairs(machines, node)
            }
            DiskFault::FlipBits(_) => {
                machines.start_node(node)?;
                self.wait_for_repairs(machines, node)
            }
            DiskFault::Hang => {
                let blocked_calls = self.state().file_system(node)?.resume()?;
                ensure!(blocked_calls > 0, "hang a disk: no call was blocked");
                Ok(())
            }
            DiskFault::Empty => {
                volume::empty(machines, node, Extent::Whole)?;
                self.mount(machines, node)?;
                machines.format(node, &[])?;
                machines.start_node(node)
            }
            DiskFault::RollBack => {
                volume::roll_back(machines, node, Extent::Whole)?;
                self.mount(machines, node)?;
                machines.start_node(node)
            }
            DiskFault::RollBackAfterOutage => self.end_outage(machines, fault, node),
        }
    }

    fn inflict(&self, node: u16, damage: Vec<Damage>) -> Result<()> {
        let mut state = self.state();
        for damage in &damage {
            println!("{:11}{damage}", "");
            damage.inflict(state.file_system(node)?)?;
        }
        state.damage = damage;
        Ok(())
    }

    fn wait_for_repairs(&self, machines: &Machines, node: u16) -> Result<()> {
        let mut state = self.state();
        let damage = std::mem::take(&mut state.damage);
        let file_system = state.file_system(node)?;
        // Damage that no client reads waits for a scrubbing pass, which grows with the logs.
        retry_for(WITHIN + self.started.elapsed() / 2, || {
            let remaining = damage.iter().filter_map(|damage| {
                damage.check_repaired(file_system).err().map(|error| format!("{damage}: {error:#}"))
            });
            let remaining: Vec<_> = remaining.collect();
            ensure!(remaining.is_empty(), "not repaired: {}", remaining.join("; "));
            Ok(())
        })?;
        health::verify_files(machines, node)
    }

    /// Suspends all nodes first, so that none reacts to the failure of another.
    fn crash_all(&self, machines: &Machines) -> Result<()> {
        let processes = machines.brokers().map(|node| Ok(machines.process(node)?.to_string()));
        call(&format!("kill -STOP {}", processes.collect::<Result<Vec<_>>>()?.join(" ")))?;
        for node in machines.brokers() {
            if self.is_flushing {
                machines.machine(node).lose_power(|| self.crash(machines, node))?;
                machines.machine(node).get_power()?;
            } else {
                self.crash(machines, node)?;
            }
        }
        Ok(())
    }

    fn end_outage(&self, machines: &Machines, fault: &Fault, node: u16) -> Result<()> {
        let last = Rng::with_seed(fault.seed)
            .choice([node, node, next(node), next(next(node))])
            .unwrap_or(node);
        // The manual requires that a controller whose log was rolled back starts last.
        let extent = if last == node { Extent::Whole } else { Extent::LogDirectory };
        println!("{:11}node {last} starts last", "");
        volume::roll_back(machines, node, extent)?;
        machines.brokers().try_for_each(|node| self.mount(machines, node))?;
        machines.start_nodes(machines.brokers().filter(|node| *node != last))?;
        machines.start_node(last)
    }

    /// Kills the node and unmounts its file system, whose caches must not outlive the volume.
    fn crash(&self, machines: &Machines, node: u16) -> Result<()> {
        machines.kill_node(node)?;
        let file_system = self.state().file_systems.remove(&node);
        file_system.context("the volume is not mounted")?.unmount(machines.machine(node))
    }

    fn mount(&self, machines: &Machines, node: u16) -> Result<()> {
        let file_system = FileSystem::mount(&self.root, machines.machine(node))?;
        self.state().file_systems.insert(node, file_system);
        Ok(())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of the state panics")
    }
}

impl State {
    fn file_system(&mut self, node: u16) -> Result<&mut FileSystem> {
        self.file_systems.get_mut(&node).context("the volume is not mounted")
    }
}

/// The log end offset of a replica.
fn end_offset(machines: &Machines, node: u16, topic: &str, partition: u32) -> Result<u64> {
    let replicas =
        retry(|| metrics::replicas(machines.metrics_address(node), metrics::ANSWER_MAX))?;
    let replica = replicas.get(&(topic.to_owned(), partition));
    Ok(replica.with_context(|| format!("broker {node} lacks {topic}-{partition}"))?.end_offset)
}

fn retry<T>(attempt: impl FnMut() -> Result<T>) -> Result<T> {
    retry_for(WITHIN, attempt)
}

/// Repeats an attempt until it succeeds. Returns the last error after the timeout.
fn retry_for<T>(timeout: Duration, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + timeout;
    loop {
        match attempt() {
            Err(_) if Instant::now() < deadline => thread::sleep(RETRY_BACKOFF),
            result => return result.with_context(|| format!("after {} s", timeout.as_secs())),
        }
    }
}
