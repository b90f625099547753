//! Runs a test for each seed in virtual time, and reports the seeds that fail.

use std::cell::RefCell;
use std::fmt::Debug;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use protocol::time::Now;
use tokio::time::{Instant, sleep, timeout};
use tracing::field::Field;
use tracing::subscriber::set_default;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use crate::ensemble::Ensemble;
use crate::panics;

const RUN_TIMEOUT: Duration = Duration::from_secs(300);

thread_local! {
    /// The faults and the log messages of the current run.
    static LOG: RefCell<String> = const { RefCell::new(String::new()) };
}

struct Recorder {
    started_at: Instant,
}

/// Runs a test on three servers. It is given the leader and the two followers.
pub(crate) fn with_three_servers(test: impl AsyncFn(&mut Ensemble, [i32; 3])) {
    simulate(1, async |seed| {
        let mut ensemble = Ensemble::new(seed, 3);
        ensemble.recover().await;
        let leader = ensemble.await_leader(&[1, 2, 3]).await;
        test(&mut ensemble, [leader, leader % 3 + 1, (leader + 1) % 3 + 1]).await;
    });
}

pub(crate) fn simulate(seed_count: u64, test: impl AsyncFn(u64)) {
    panics::listen();
    let seeds = std::env::var("KLAMM_SIM_SEEDS").unwrap_or(format!("0..{seed_count}"));
    let (first, end) = seeds.split_once("..").expect("KLAMM_SIM_SEEDS is FIRST..END");
    let mut failures = Vec::new();
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        let _ = catch_unwind(AssertUnwindSafe(|| run(seed, test(seed))));
        let log = LOG.take();
        if let Some(panic) = panics::take() {
            println!("log of seed {seed}:\n{log}");
            failures.push(format!("KLAMM_SIM_SEEDS={seed}..{}: {panic}", seed + 1));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

pub(crate) fn has_logged(text: &str) -> bool {
    LOG.with_borrow(|log| log.contains(text))
}

/// The clocks of a process that starts now.
pub(crate) fn clock() -> Box<dyn Fn() -> Now + Send + Sync> {
    let started_at = Instant::now();
    Box::new(move || Now {
        monotonic_ms: started_at.elapsed().as_millis() as u64,
        wall_ms: 1 << 40,
    })
}

/// Lets virtual time pass.
pub(crate) async fn pass(duration_ms: u64) {
    sleep(Duration::from_millis(duration_ms)).await;
}

fn run(seed: u64, test: impl Future<Output = ()>) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    #[cfg(tokio_unstable)]
    runtime.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
    runtime.enable_time().start_paused(true).build().unwrap().block_on(async {
        let recorder = Recorder { started_at: Instant::now() };
        let _guard = set_default(tracing_subscriber::registry().with(recorder));
        assert!(timeout(RUN_TIMEOUT, test).await.is_ok(), "recovery: seed {seed} is stuck");
    });
}

impl<S: Subscriber> Layer<S> for Recorder {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if *event.metadata().level() <= Level::INFO {
            let mut line = format!("{:>7}", self.started_at.elapsed().as_millis());
            event.record(&mut |_: &Field, value: &dyn Debug| line += &format!(" {value:?}"));
            LOG.with_borrow_mut(|log| log.extend([&line, "\n"]));
        }
    }
}
