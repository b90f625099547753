//! Runs the production balancer in the process of each broker, and sometimes pauses an executor.
//!
//! Invariant: a balancer uses its broker's address and ends with its broker, so every fault of the
//! broker's machine also affects the balancer.

use super::Counters;
use crate::clients::{ClientParts, PORT};
use crate::cluster::layout::address;
use crate::cluster::machines::Process;
use crate::random::{between, happens};
use broker::node_context::NodeContext;
use client::Admin;
use context::random::Random;
use inspection::administration::Administration;
use inspection::balancer::automatic::{self, Host, Settings, Status, TICK, View};
use inspection::balancer::{Event, Step, TOPIC};
use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::ready;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep};

/// Most pauses outlast the executor's session of 6 s, so that a second executor takes over.
const PAUSE_MS_MAX: u64 = 20_000;
/// A pause begins within this time after the end of a step, and thus at any point of a round.
const DELAY_MS_MAX: u64 = 300;

/// The state that the balancers of a run share.
pub(super) struct Balancers {
    pub(super) parts: ClientParts,
    pub(super) settings: Settings,
    pub(super) random: Random,
    pub(super) counters: RefCell<Counters>,
    pub(super) may_pause: Cell<bool>,
    /// The order and the broker of the last step that an executor has ended.
    pub(super) last_step: RefCell<Option<(String, i32)>>,
}

struct Broker {
    node: Arc<NodeContext>,
    balancers: Rc<Balancers>,
    /// The steps in progress, as this broker has last read them.
    steps: RefCell<Vec<Step>>,
    /// The beginning and the end of the next pause.
    pause: Cell<Option<(Instant, Instant)>>,
}

impl Balancers {
    /// Starts a balancer in each process.
    pub(super) async fn run(self: Rc<Self>, mut processes: mpsc::UnboundedReceiver<Process>) {
        while let Some(Process { node, end }) = processes.recv().await {
            let (steps, pause) = Default::default();
            let broker = Broker { node, balancers: Rc::clone(&self), steps, pause };
            spawn_local(async move {
                tokio::select! {
                    biased;
                    _ = end => {}
                    () = broker.run_with_pauses() => {}
                }
            });
        }
    }
}

impl Broker {
    /// Does not poll the balancer during a pause. The balancer then continues where it was.
    async fn run_with_pauses(&self) {
        let (mut work, mut pause) = (pin!(self.run()), pin!(sleep(Duration::ZERO)));
        poll_fn(|context| {
            if let Some((_, end)) = self.pause.get().filter(|(begin, _)| *begin <= Instant::now()) {
                pause.as_mut().reset(end);
                ready!(pause.as_mut().poll(context));
                self.pause.set(None);
            }
            work.as_mut().poll(context)
        })
        .await;
    }

    /// The balancer returns only errors that would repeat, and no fault justifies such an error.
    async fn run(&self) {
        loop {
            sleep(TICK).await;
            if self.view().has_work()
                && let Err(error) = self.work().await
            {
                let message = format!("the balancer of {} has failed: {error:#}", self.id());
                self.balancers.parts.checker.lock().violate("progress", "balancer", &message);
            }
        }
    }

    async fn work(&self) -> Result<(), inspection::Error> {
        let (clock, seed) = (self.balancers.parts.clone(), self.balancers.random.number());
        let cluster = client::Cluster::builder(&format!("{}:{PORT}", address(self.id())))
            .environment(
                Arc::clone(&self.node.environment.transport),
                move || clock.wall_ms(),
                seed,
            )
            .build()?;
        automatic::run(&Administration::new(Admin::new(&cluster)?, |_| {}), self).await
    }

    fn id(&self) -> i32 {
        self.node.identity.node_id
    }

    /// Counts a failover if another broker has ended the previous step of the same order.
    fn note_step(&self, order: &str) {
        let Balancers { random, counters, may_pause, last_step, .. } = &*self.balancers;
        let last = last_step.replace(Some((order.to_owned(), self.id())));
        let is_successor = last.is_some_and(|(last, id)| last == order && id != self.id());
        counters.borrow_mut().failovers += u64::from(is_successor);
        if may_pause.get() && self.pause.get().is_none() && happens(random, 10) {
            let draw = |longest_ms| Duration::from_millis(between(random, 0, longest_ms));
            let (delay, length) = (draw(DELAY_MS_MAX), draw(PAUSE_MS_MAX));
            self.pause.set(Some((Instant::now() + delay, Instant::now() + delay + length)));
            counters.borrow_mut().pauses += 1;
            tracing::info!("balancer {} pauses after {delay:?} for {length:?}", self.id());
        }
    }
}

impl Host for Broker {
    fn view(&self) -> View {
        let published = self.node.metadata.current();
        let lowest = published.image.cluster().alive_brokers().map(|broker| broker.id).min();
        View {
            broker_id: self.id(),
            is_watcher: lowest == Some(self.id()),
            topic_id: published.image.topics().by_name(TOPIC).map(|topic| topic.id),
            settings: self.balancers.settings.clone(),
        }
    }

    fn publish(&self, _: &Status) {}

    fn log(&self, event: Event<'_>) {
        match event {
            Event::State(state) => self.steps.borrow_mut().clone_from(&state.progress.steps),
            Event::Warning(warning) => tracing::info!("balancer {}: {warning}", self.id()),
            Event::Ended(past) => {
                tracing::info!("balancer {} {past}", self.id());
                let steps = self.steps.borrow();
                let mut of_topic = steps.iter().filter(|step| step.topic == past.topic);
                if let Some(step) = of_topic.find(|step| step.partition == past.partition) {
                    let has_moved_leader = past.failure.is_none() && step.new_leader.is_some();
                    self.balancers.counters.borrow_mut().leader_moves +=
                        u64::from(has_moved_leader);
                    self.note_step(&step.order);
                }
            }
        }
    }
}
