//! Runs the balancer beside a broker, with the broker's own credentials.
//!
//! The balancer has a thread of its own, because planning can keep a processor busy for seconds. It
//! connects only while it has work, and reports through the broker's findings, metrics and log.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use balancer::automatic::{self, Host, Mode, Settings, Status, View};
use balancer::{Event, Limits, TOPIC};
use broker::node::Node;
use broker::node_context::NodeContext;
use config::BalancerMode;
use context::findings::{Finding, RaisedFinding};
use context::telemetry::{Exposition, families};
use protocol::health_checks::{BALANCER_STALLED, UNBALANCED};
use protocol::sync::lock;
use tracing::{info, warn};

use crate::OwnNode;

const NEXT_IF_STALLED: &str =
    "Remove the cause. `klamm cluster balance --status` shows the orders and the moves.";
const NEXT_IF_UNBALANCED: &str =
    "Review the moves with `klamm cluster balance`, or choose a higher klamm.balancer.mode.";

/// The balancer of a node. Dropping the value makes the balancer stop.
pub(super) struct Balancer(Arc<Shared>);

struct Shared {
    node: Arc<NodeContext>,
    own: OwnNode,
    is_stopped: AtomicBool,
    published: Mutex<(Status, Vec<RaisedFinding>)>,
}

impl Balancer {
    /// Starts the balancer if the node is a broker.
    pub(super) fn start(node: &Node, own: OwnNode) -> Option<Self> {
        node.broker.as_ref()?;
        let (is_stopped, published) = Default::default();
        let shared =
            Arc::new(Shared { node: Arc::clone(&node.context), own, is_stopped, published });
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
        let connect =
            || self.own.cluster_with(self.node.config.current().config().security.clone());
        automatic::serve(self, &self.is_stopped, &connect);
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
