//! Whole `klamm-streams` applications on the simulated cluster, with the production runtime.
//!
//! ```text
//! seed ─> three instances start ─> input arrives, instances and brokers have faults
//!      ─> all faults end ─> output and stores match the model
//!      ─> all instances stop ─> one without local state restores stores that match the model
//! ```
//!
//! `model` has the invariants. In addition, no instance may fail (`progress`).

mod counters;
mod degraded;
mod faults;
mod host;
mod input;
mod model;
mod profile;
mod queue;
mod registry;
mod testbed;
mod tier;
mod topology;

use super::faults::Faults;
use super::recovery;
use client::Consumer;
use input::Input;
use model::{Counts, Mismatch, Model};
use profile::Profile;
use std::time::Duration;
use streams::BoxError;
use tokio::time::{Instant, sleep, timeout};
use topology::{OUTPUTS, PARTITION_COUNT};

pub use counters::Counters as StreamsCounters;
pub use degraded::run_degraded;
pub use host::Host;
pub use queue::{Counters as QueueCounters, run_queue};
pub use registry::{Counters as RegistryCounters, run_registry};
pub use testbed::{Testbed, run_testbed};
pub use tier::{Counters as TierCounters, run_tier};

/// The longest time without faults until the application has caught up.
const CATCH_UP: Duration = Duration::from_secs(120);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The result of a run. Its hash covers the faults, the log of the instances, and the output.
pub type StreamsOutcome = crate::Outcome<StreamsCounters>;

struct Run<'a> {
    testbed: Testbed<'a>,
    profile: Profile,
    hosts: [Host; 3],
    input: Input,
    output: Consumer,
    counters: &'a mut StreamsCounters,
}

/// Runs a seed with this number of faults.
pub fn run_streams(seed: u64, steps: u32) -> StreamsOutcome {
    let mut counters = StreamsCounters::default();
    let outcome = run_testbed(seed, async |testbed| {
        let mut run = Run::start(testbed, &mut counters).await?;
        run.inject_faults(steps).await?;
        run.verify().await
    });
    counters.broker_crashes = outcome.counters.kills + outcome.counters.power_losses;
    StreamsOutcome { hash: outcome.hash, counters, violation: outcome.violation }
}

impl<'a> Run<'a> {
    async fn start(
        testbed: Testbed<'a>,
        counters: &'a mut StreamsCounters,
    ) -> Result<Self, BoxError> {
        let parts = &testbed.cluster.parts;
        let profile = Profile::of_seed(parts.seed);
        tracing::info!("{profile:?}");
        testbed.create_topics(&topology::topics()).await?;
        if !profile.group_configs.is_empty() {
            testbed.configure_group(topology::APPLICATION_ID, &profile.group_configs).await?;
        }
        let mut hosts = [1, 2, 3].map(|number| {
            testbed.host(number, &profile.properties, move || topology::build(profile.is_ordered))
        });
        for host in &mut hosts {
            host.start().await?;
        }
        // As in Java, internal topics cannot be created while a broker is missing.
        timeout(CATCH_UP, hosts[0].instance().wait_until_running()).await??;
        let input = Input::new(parts, testbed.producer()?);
        let output = testbed.consumer(&OUTPUTS, PARTITION_COUNT)?;
        Ok(Self { testbed, profile, hosts, input, output, counters })
    }

    /// Each host and the cluster get a quarter of the faults, independently of each other.
    async fn inject_faults(&mut self, steps: u32) -> Result<(), BoxError> {
        let Profile { has_zombies, only_kills_brokers, .. } = self.profile;
        let cluster = &mut *self.testbed.cluster;
        let [first, second, third] = self.hosts.each_mut().map(|host| {
            let count = (steps + u32::from(host.number)) / 4;
            faults::inject(host, if only_kills_brokers { 0 } else { count }, has_zombies)
        });
        let random = cluster.parts.random("faults");
        let of_cluster = async {
            let faults = Faults::new(cluster.layout, &random, &cluster.parts);
            if only_kills_brokers {
                faults.only_kills().run(&mut cluster.machines, steps).await;
            } else if has_zombies {
                faults.run(&mut cluster.machines, steps / 4).await;
            }
            Ok(recovery::wait(&cluster.parts, &mut cluster.machines).await?)
        };
        let (first, second, third, ()) = tokio::select! {
            biased;
            Err(error) = self.input.produce() => return Err(error.into()),
            ended = async { tokio::try_join!(first, second, third, of_cluster) } => ended?,
        };
        [first, second, third].into_iter().for_each(|counters| *self.counters += counters);
        tracing::info!("all faults have ended");
        Ok(())
    }

    async fn verify(&mut self) -> Result<(), BoxError> {
        let events = timeout(CATCH_UP, self.input.finish()).await??;
        self.counters.events = events.len() as u64;
        let mut model = Model::new(&events, &self.profile);
        self.await_match(&mut model).await?;
        for host in &mut self.hosts {
            host.stop().await?;
        }
        self.hosts[0].replace_disk();
        self.hosts[0].start().await?;
        self.await_match(&mut model).await?;
        self.counters.duplicates = model.duplicate_count;
        self.hosts[0].stop().await
    }

    /// Waits until the output is complete and the stores match the model.
    async fn await_match(&mut self, model: &mut Model) -> Result<(), BoxError> {
        let deadline = Instant::now() + CATCH_UP;
        loop {
            // Otherwise the tick of one input could overtake the events of the other.
            if self.profile.is_ordered || model.has_all_copies() {
                self.input.tick().await?;
            }
            sleep(CHECK_INTERVAL).await;
            for record in Testbed::read(&mut self.output).await? {
                self.counters.results += 1;
                let text = |bytes: Option<&[u8]>| {
                    String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned()
                };
                let (key, value) = (text(record.key.as_deref()), text(record.value.as_deref()));
                self.testbed.cluster.parts.record(&record.topic, &format!("{key}: {value}"));
                model.observe(&record.topic, key, value).map_err(|it| self.violate(it))?;
            }
            for host in &self.hosts {
                host.check().await?;
            }
            match model.check_output().and_then(|()| model.check_state(&self.stored_counts()?)) {
                Ok(()) => return Ok(()),
                Err(mismatch) if Instant::now() > deadline => return Err(self.violate(mismatch)),
                Err(_) => {}
            }
        }
    }

    fn stored_counts(&self) -> Result<Counts, Mismatch> {
        let mut counts = Counts::new();
        for host in self.hosts.iter().filter(|host| host.is_started()) {
            let stored = topology::query(host.instance());
            counts.extend(stored.map_err(|error| ("progress", error.to_string()))?);
        }
        Ok(counts)
    }

    fn violate(&self, (invariant, message): Mismatch) -> BoxError {
        self.testbed.cluster.parts.checker.lock().violate(
            invariant,
            super::logging::SUBJECT,
            &message,
        );
        message.into()
    }
}
