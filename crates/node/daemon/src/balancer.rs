//! Runs the balancer beside a broker, with the broker's own credentials.
//!
//! The balancer has a thread of its own, because planning can keep a processor busy for seconds. It
//! connects only while it has work, and reports through the broker's findings, metrics and log.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use balancer::automatic::{self, Host, Mode, Settings, Status, TICK, View};
use balancer::{Event, GROUP, Limits, TOPIC};
use broker::node::Node;
use broker::node_context::NodeContext;
use client::Admin;
use config::BalancerMode;
use context::findings::{Finding, RaisedFinding};
use context::telemetry::{Exposition, families};
use inspection::administration::Administration;
use inspection::failure::without_classes;
use protocol::health_checks::{BALANCER_STALLED, UNBALANCED};
use protocol::sync::lock;
use tracing::{debug, info, warn};

use crate::own_access::own_cluster;

/// The time until the next attempt after a failure to connect or a missing permission. A broker
/// that only advises waits much longer, so that its denied requests do not fill the audit log.
const BACKOFF: Duration = Duration::from_secs(10);
const ADVICE_BACKOFF: Duration = Duration::from_secs(3600);
const NEXT_IF_STALLED: &str =
    "Remove the cause. `klamm cluster balance --status` shows the orders and the moves.";
const NEXT_IF_UNBALANCED: &str =
    "Review the moves with `klamm cluster balance`, or choose a higher klamm.balancer.mode.";

/// The balancer of a node. Dropping the value makes the balancer stop.
pub(super) struct Balancer(Arc<Shared>);

struct Shared {
    node: Arc<NodeContext>,
    is_stopped: AtomicBool,
    published: Mutex<(Status, Vec<RaisedFinding>)>,
}

impl Balancer {
    /// Starts the balancer if the node is a broker.
    pub(super) fn start(node: &Node) -> Option<Self> {
        node.broker.as_ref()?;
        let (is_stopped, published) = Default::default();
        let shared = Arc::new(Shared { node: Arc::clone(&node.context), is_stopped, published });
        let (measured, running) = (Arc::clone(&shared), Arc::clone(&shared));
        node.telemetry
            .add_source(Arc::new(move |exposition: &mut Exposition| measured.collect(exposition)));
        let spawned =
            thread::Builder::new().name("klamm-balancer".to_owned()).spawn(move || running.run());
        spawned.inspect_err(|error| warn!("cannot start the balancer: {error}")).ok()?;
        Some(Self(shared))
    }
}

impl Drop for Balancer {
    fn drop(&mut self) {
        self.0.is_stopped.store(true, Ordering::Relaxed);
    }
}

impl Shared {
    fn run(&self) {
        let (mut idle_since, mut has_failed) = (Instant::now(), false);
        while !self.is_stopped.load(Ordering::Relaxed) {
            thread::sleep(TICK);
            let view = self.view();
            let is_needed = view.topic_id.is_some() || view.settings.mode >= Mode::Heal;
            let pause = match (is_needed, has_failed) {
                (true, false) => Duration::ZERO,
                (true, true) => BACKOFF,
                // Advice is not urgent, and a cluster that has just started needs none.
                (false, false) => view.settings.interval(),
                (false, true) => ADVICE_BACKOFF,
            };
            if !view.has_work() {
                self.publish(&Status::default());
            } else if idle_since.elapsed() >= pause {
                let failure = self.work().err().map(|error| without_classes(&error));
                failure.iter().for_each(|failure| self.report(failure, is_needed && has_failed));
                (idle_since, has_failed) = (Instant::now(), failure.is_some());
            }
        }
    }

    fn work(&self) -> Result<()> {
        let builder = own_cluster(self.node.config.current().config())?.client_id(GROUP);
        process::runtime::run(async {
            let admin = Admin::new(&builder.connect().await?)?;
            automatic::run(&Administration::new(admin, |warning| debug!("{warning}")), self).await
        })
    }

    fn report(&self, failure: &str, is_lasting: bool) {
        debug!("the balancer has failed: {failure}");
        if is_lasting && self.view().is_watcher {
            let problems = vec![format!("The balancer has failed: {failure}.")];
            self.publish(&Status { problems, ..Status::default() });
        }
    }

    fn collect(&self, exposition: &mut Exposition) {
        let status = &lock(&self.published).0;
        exposition.sample(&families::BALANCER_MOVES, &[], status.pending_count as u64);
        exposition.sample(&families::BALANCER_BYTES, &[], status.pending_bytes);
        exposition.sample(&families::BALANCER_STALLED, &[], u64::from(!status.problems.is_empty()));
    }
}

impl Host for Shared {
    fn view(&self) -> View {
        let (published, config) = (self.node.metadata.current(), self.node.config.current());
        let (image, own) = (&published.image, &config.config().balancer);
        let (broker_id, is_running) =
            (self.node.identity.node_id, !self.is_stopped.load(Ordering::Relaxed));
        let mode = match own.mode {
            BalancerMode::Continuous => Mode::Continuous,
            BalancerMode::Heal => Mode::Heal,
            BalancerMode::Advise if image.cluster().brokers().nth(1).is_some() => Mode::Advise,
            BalancerMode::Advise | BalancerMode::Off => Mode::Off,
        };
        let (rate_max, disk_share) = (own.bytes_per_second, own.disk_share);
        let settings = Settings {
            mode,
            needs_all_brokers: own.is_mode_inherited,
            failure_threshold: own.failure_threshold_ms.map(Duration::from_millis),
            limits: Limits {
                rate_min: Limits::default().rate_min.min(rate_max),
                rate_max,
                disk_share,
            },
            excluded_topics: own.excluded_topics.clone(),
        };
        let lowest = image.cluster().alive_brokers().map(|broker| broker.id).min();
        let topic_id = image.topics().by_name(TOPIC).map(|topic| topic.id).filter(|_| is_running);
        View { broker_id, is_watcher: is_running && lowest == Some(broker_id), topic_id, settings }
    }

    fn publish(&self, status: &Status) {
        let (before, raised) = &mut *lock(&self.published);
        if (&before.problems, &before.advice) != (&status.problems, &status.advice) {
            let new = status.problems.iter().filter(|problem| !before.problems.contains(problem));
            new.for_each(|problem| warn!("{problem}"));
            let problems = status.problems.iter().map(|it| (BALANCER_STALLED, it, NEXT_IF_STALLED));
            let advice = status.advice.iter().map(|it| (UNBALANCED, it, NEXT_IF_UNBALANCED));
            let raise = |(check, message, next_step): (_, &String, &str)| {
                let (message, next_step, partitions) =
                    (message.clone(), next_step.to_owned(), Vec::new());
                self.node.environment.findings.raise(Finding {
                    check,
                    is_critical: false,
                    message,
                    next_step,
                    partitions,
                })
            };
            *raised = problems.chain(advice).map(raise).collect();
        }
        before.clone_from(status);
    }

    fn log(&self, event: Event<'_>) {
        match event {
            Event::Started(step) => info!("the balancer is moving {}", step.describe()),
            Event::Ended(past) => info!("the balancer {past}"),
            Event::Warning(warning) => info!("the balancer has a problem: {warning}"),
            Event::State(_) => {}
        }
    }
}
