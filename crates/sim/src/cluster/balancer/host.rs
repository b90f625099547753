//! Runs the production balancer in the process of each broker, and sometimes pauses an executor.
//!
//! A balancer has an address of its own, so that a pause can also hold its heartbeats. If only its
//! broker is cut off, a balancer keeps working with that broker's stale metadata.
//!
//! Invariant: once its broker has ended, nothing of a balancer reaches the network.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::net::{IpAddr, Ipv4Addr};
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::ready;
use std::time::Duration;

use balancer::automatic::{self, Host, Settings, Status, TICK, View};
use balancer::{Event, Step, TOPIC};
use broker::node_context::NodeContext;
use client::Admin;
use context::random::Random;
use inspection::administration::Administration;
use tokio::sync::mpsc;
use tokio::task::spawn_local;
use tokio::time::{Instant, sleep};

use super::Counters;
use crate::clients::{ClientParts, PORT};
use crate::cluster::layout::address;
use crate::cluster::machines::{LiveTransport, Process};
use crate::random::{between, happens};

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
    is_dead: Arc<AtomicBool>,
    /// The steps in progress, as this broker has last read them.
    steps: RefCell<Vec<Step>>,
    /// The beginning and the end of the next pause.
    pause: Cell<Option<(Instant, Instant)>>,
}

impl Balancers {
    /// Starts a balancer in each process.
    pub(super) async fn run(self: Rc<Self>, mut processes: mpsc::UnboundedReceiver<Process>) {
        while let Some(Process { node, end }) = processes.recv().await {
            let (is_dead, steps, pause) = Default::default();
            let broker = Broker { node, balancers: Rc::clone(&self), is_dead, steps, pause };
            spawn_local(async move {
                tokio::select! {
                    biased;
                    _ = end => {}
                    () = broker.run_with_pauses() => {}
                }
                broker.is_dead.store(true, Ordering::Relaxed);
                broker.balancers.parts.network.crash(broker.address());
                broker.set_held(false);
            });
        }
    }
}

impl Broker {
    /// During a pause, the balancer is not polled and its traffic is held. It then continues where
    /// it was, and its held requests arrive late.
    async fn run_with_pauses(&self) {
        let (mut work, mut pause) = (pin!(self.run()), pin!(sleep(Duration::ZERO)));
        poll_fn(|context| {
            if let Some((_, end)) = self.pause.get().filter(|(begin, _)| *begin <= Instant::now()) {
                self.set_held(true);
                pause.as_mut().reset(end);
                ready!(pause.as_mut().poll(context));
                self.set_held(false);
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
        let transport = clock.network.node(&format!("balancer-{}", self.id()), self.address());
        let transport = Arc::new(LiveTransport { transport, is_dead: Arc::clone(&self.is_dead) });
        let cluster = client::Cluster::builder(&format!("{}:{PORT}", address(self.id())))
            .environment(transport, move || clock.wall_ms(), seed)
            .build()?;
        automatic::run(&Administration::new(Admin::new(&cluster)?, |_| {}), self).await
    }

    fn set_held(&self, is_held: bool) {
        let ClientParts { network, brokers, .. } = &self.balancers.parts;
        let own = self.address();
        for (from, to) in brokers.values().flat_map(|other| [(own, *other), (*other, own)]) {
            if is_held { network.hold(from, to) } else { network.release(from, to) }
        }
    }

    fn address(&self) -> IpAddr {
        Ipv4Addr::new(10, 0, 2, self.id() as u8).into()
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
            Event::Started(step) => {
                tracing::info!("balancer {} is moving {}", self.id(), step.describe());
            }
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
