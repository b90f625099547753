//! A quorum of whole replicas in virtual time: what their shells do in production is done here in
//! its shortest form, over logs in memory and a network that can fail.
//!
//! Everything derives from the seed.

mod carrying;
mod network;
mod node;
mod random;

use std::collections::{BTreeMap, BTreeSet};

use protocol::ErrorCode;
use protocol::ids::Offset;
use raft::{
    BatchContent, Context, Effect, FetchAnswer, FetchContent, FetchPosition, KraftVersion, LogView,
    OffsetAndEpoch, Raft, SnapshotHeader, VoterChange, VoterChangeFailure,
};

use crate::invariants::Invariants;
use network::{Answer, Message, Request};
use node::{Call, Parked};

pub(crate) use network::Network;
pub(crate) use node::Node;
pub(crate) use random::Random;

/// The time after which a request counts as lost.
const REQUEST_TIMEOUT_MS: u64 = 700;
/// The longest wait of a fetch for something new.
const FETCH_WAIT_MS: u64 = 500;

pub(crate) struct Cluster {
    pub(crate) now_ms: u64,
    pub(crate) nodes: BTreeMap<i32, Node>,
    pub(crate) network: Network,
    pub(crate) invariants: Invariants,
    /// Everything that happened, if it is to be told.
    pub(crate) trace: Option<Vec<String>>,
    /// The shortest and the longest time that a flush takes.
    pub(crate) flush_min_ms: u64,
    pub(crate) flush_max_ms: u64,
    /// The nodes whose disks stand still: they take writes, and end no flush.
    pub(crate) hung: BTreeSet<i32>,
    /// So many effects are carried out before a node crashes between two of them.
    pub(crate) effects_until_crash: Option<u64>,
    /// The sender and the receiver of each message that has arrived, if the test records them.
    pub(crate) delivered: Option<BTreeSet<(i32, i32)>>,
    /// The last request on each way: a repetition is not told of.
    told: BTreeMap<(i32, i32), Request>,
    events: BTreeMap<(u64, u64), Event>,
    count: u64,
}

enum Event {
    Arrive {
        from: i32,
        to: i32,
        message: Message,
    },
    Wake {
        node: i32,
        life: u64,
    },
    /// A fetch has waited long enough.
    Unpark {
        node: i32,
        life: u64,
    },
    Flushed {
        node: i32,
        life: u64,
        cut_count: u64,
        end: Offset,
    },
    CallLost {
        node: i32,
        life: u64,
        call: u64,
    },
}

impl Cluster {
    pub(crate) fn new(seed: u64, version: KraftVersion, voters: &[i32]) -> Self {
        let nodes = voters.iter().map(|id| (*id, Node::new(*id, version, voters)));
        Self {
            now_ms: 0,
            nodes: nodes.collect(),
            network: Network::new(seed),
            invariants: Invariants::default(),
            trace: None,
            flush_min_ms: 0,
            flush_max_ms: 0,
            hung: BTreeSet::new(),
            effects_until_crash: None,
            delivered: None,
            told: BTreeMap::new(),
            events: BTreeMap::new(),
            count: 0,
        }
    }

    pub(crate) fn start(&mut self, id: i32) {
        let seed = self.network.random.next();
        let node = self.nodes.get_mut(&id).unwrap();
        if node.life.is_none() {
            node.begin_life(seed);
            self.tell(|| format!("{id} starts"));
            self.act(id, |raft, context| raft.start(context));
        }
    }

    /// Ends the life of a node. Of what it has not flushed, some may be on its disk.
    pub(crate) fn crash(&mut self, id: i32) {
        let node = self.nodes.get_mut(&id).unwrap();
        if node.life.take().is_some() {
            let kept = self.network.random.below(3);
            node.log.crash(usize::try_from(kept).unwrap());
            self.tell(|| format!("{id} crashes"));
        }
    }

    /// Runs for a time, or until an invariant is broken.
    pub(crate) fn run(&mut self, duration_ms: u64) {
        let end_ms = self.now_ms + duration_ms;
        self.run_until(end_ms, |_| false);
        self.now_ms = end_ms;
    }

    /// Runs until something is so; returns whether it is before `end_ms`.
    pub(crate) fn run_until(&mut self, end_ms: u64, is_so: impl Fn(&Self) -> bool) -> bool {
        loop {
            if is_so(self) {
                return true;
            }
            let next = self.events.first_entry().filter(|next| next.key().0 < end_ms);
            let Some(next) = next.filter(|_| self.invariants.violation.is_none()) else {
                return false;
            };
            let ((at_ms, _), event) = next.remove_entry();
            self.now_ms = at_ms;
            self.take(event);
        }
    }

    /// The leader of the latest epoch whose start is committed.
    pub(crate) fn leader(&self) -> Option<i32> {
        let led = self.nodes.iter().filter_map(|(id, node)| {
            let epoch = node.life.as_ref()?.raft.led_epoch()?;
            Some((epoch, *id))
        });
        led.max().map(|(_, id)| id)
    }

    /// Appends a record if the node leads; returns where it ends.
    pub(crate) fn append(&mut self, id: i32, value: &str) -> Option<Offset> {
        let node = self.nodes.get_mut(&id)?;
        let epoch = node.life.as_ref()?.raft.led_epoch()?;
        let batch = node.log.append(epoch, BatchContent::Data(vec![value.as_bytes().to_vec()]));
        self.tell(|| format!("{id} appends {value} at {}", batch.base_offset));
        self.keep_going(id);
        Some(batch.end_offset)
    }

    /// Takes a snapshot of everything that the node knows to be committed; returns whether there is
    /// anything new in it.
    pub(crate) fn take_snapshot(&mut self, id: i32) -> bool {
        let node = self.nodes.get_mut(&id).unwrap();
        let Some(life) = &node.life else {
            return false;
        };
        let end = life.raft.high_watermark().unwrap_or(Offset::ZERO);
        let committed = node.log.read(node.log.log_start_offset(), end);
        let Some(last) = committed.last().filter(|last| last.end_offset == end) else {
            return false;
        };
        let history = life.raft.history();
        let snapshot = SnapshotHeader {
            id: OffsetAndEpoch { offset: end, epoch: last.epoch },
            last_contained_log_timestamp_ms: 0,
            kraft_version: Some(history.kraft_version_before(end)),
            voters: history.voters_before(end).cloned(),
        };
        let is_new = !node.log.has_snapshot(snapshot.id);
        if is_new {
            node.log.snapshots.push(snapshot);
            self.tell(|| format!("{id} takes snapshot {end}"));
        }
        is_new
    }

    pub(crate) fn change(
        &mut self,
        id: i32,
        change: &VoterChange,
    ) -> Result<(), VoterChangeFailure> {
        let node = self.nodes.get_mut(&id).unwrap();
        let changed = node.call(self.now_ms, |raft, context| raft.change_voters(context, change));
        let effects = changed.unwrap_or(Err(VoterChangeFailure::NotLeader))?;
        self.carry_out(id, effects, Vec::new());
        self.keep_going(id);
        Ok(())
    }

    /// Has the leader raise `kraft.version`.
    pub(crate) fn raise_version(&mut self, id: i32) {
        let node = self.nodes.get_mut(&id).unwrap();
        let raised = node.call(self.now_ms, |raft, _| {
            let epoch = raft.led_epoch().unwrap();
            raft.raised_kraft_version().map(|records| Effect::Append { epoch, records })
        });
        match raised.unwrap() {
            Ok(effect) => {
                self.carry_out(id, vec![effect], Vec::new());
                self.keep_going(id);
            }
            Err(unknown) => self.tell(|| format!("{id} does not know the directory of {unknown}")),
        }
    }

    pub(crate) fn tell(&mut self, line: impl FnOnce() -> String) {
        if let Some(trace) = &mut self.trace {
            trace.push(line());
        }
    }

    /// Calls the state machine of a node, and does what follows.
    pub(crate) fn act(
        &mut self,
        id: i32,
        call: impl FnOnce(&mut Raft, &Context<'_>) -> Vec<Effect>,
    ) {
        let node = self.nodes.get_mut(&id).unwrap();
        if let Some(effects) = node.call(self.now_ms, call) {
            self.carry_out(id, effects, Vec::new());
            self.keep_going(id);
        }
    }

    fn take(&mut self, event: Event) {
        match event {
            Event::Arrive { from, to, message } if self.nodes[&to].life.is_some() => {
                if let Some(delivered) = &mut self.delivered {
                    delivered.insert((from, to));
                }
                match message {
                    Message::Request { call, request } => self.serve(from, to, call, request),
                    Message::Answer { call, answer } => self.take_answer(to, call, answer),
                }
            }
            Event::Wake { node, life } if self.lives(node, life) => {
                let now_ms = self.now_ms;
                let wakes_ms = &mut self.living(node).wakes_ms;
                *wakes_ms = wakes_ms.filter(|wakes_ms| *wakes_ms > now_ms);
                self.act(node, |raft, context| raft.on_deadline(context));
            }
            Event::Unpark { node, life } if self.lives(node, life) => self.keep_going(node),
            Event::Flushed { node, life, cut_count, end } if self.lives(node, life) => {
                self.living(node).is_flushing = false;
                let log = &mut self.nodes.get_mut(&node).unwrap().log;
                if log.cut_count == cut_count {
                    log.flush(end);
                }
                self.act(node, |raft, context| raft.on_flushed(context));
            }
            Event::CallLost { node, life, call } if self.lives(node, life) => {
                let calls = &mut self.living(node).calls;
                let index = calls.iter().position(|each| each.id == call);
                if let Some(Call { to, request, .. }) = index.map(|index| calls.remove(index))
                    && matches!(request, Request::Fetch { .. })
                    && self.nodes[&to].life.is_none()
                {
                    let now_ms = self.now_ms;
                    let node = self.nodes.get_mut(&node).unwrap();
                    node.call(now_ms, |raft, _| {
                        if raft.leader_and_epoch().leader_id == Some(to) {
                            raft.on_leader_gone(now_ms);
                        }
                    });
                }
                self.keep_going(node);
            }
            _ => {}
        }
    }

    fn serve(&mut self, from: i32, to: i32, call: u64, request: Request) {
        let now_ms = self.now_ms;
        let node = self.nodes.get_mut(&to).unwrap();
        let answer = match request {
            Request::Voter(request) => {
                let Some(answer) = self.answer_voter(to, &request) else {
                    return;
                };
                Some(Answer::Voter(answer))
            }
            Request::Fetch { position, high_watermark } => {
                let fetched = |raft: &mut Raft, context: &Context<'_>| {
                    raft.on_fetch(context, &position).effects
                };
                let effects = node.call(now_ms, fetched).unwrap_or_default();
                if !self.carry_out(to, effects, Vec::new()) {
                    return;
                }
                let until_ms = now_ms + FETCH_WAIT_MS;
                let parked = Parked { from, call, position, high_watermark, until_ms };
                self.living(to).parked.push(parked);
                let life = self.life_of(to);
                self.schedule(FETCH_WAIT_MS, Event::Unpark { node: to, life });
                None
            }
            Request::Snapshot { id, epoch } => {
                let replica = self.nodes[&from].fetching_key();
                let node = self.nodes.get_mut(&to).unwrap();
                let leads = |raft: &mut Raft, context: &Context<'_>| {
                    let leads = raft.on_fetch_snapshot(context, replica, epoch).is_ok();
                    (raft.leader_and_epoch(), leads)
                };
                let (current, leads) = node.call(now_ms, leads).unwrap();
                let found = node.log.snapshots.iter().find(|snapshot| leads && snapshot.id == id);
                Some(Answer::Snapshot(current, found.cloned()))
            }
        };
        if let Some(answer) = answer {
            self.send(to, from, Message::Answer { call, answer });
        }
        self.keep_going(to);
    }

    /// The answer to a parked fetch, if there is something new or its time is over.
    fn answer_fetch(&mut self, id: i32, parked: &Parked) -> Option<Answer> {
        let node = self.nodes.get_mut(&id).unwrap();
        let position = parked.position;
        let look = |raft: &mut Raft, context: &Context<'_>| {
            (raft.leader_and_epoch(), raft.fetchable(context, &position))
        };
        let (current, fetchable) = node.call(self.now_ms, look)?;
        let mut answer = FetchAnswer {
            from: position.log_end,
            error: ErrorCode::NONE,
            current,
            high_watermark: None,
            content: FetchContent::Records,
        };
        let count_max = 1 + usize::try_from(self.network.random.below(4)).unwrap();
        let mut batches = Vec::new();
        match fetchable {
            Err(error) => answer.error = error,
            Ok(fetchable) => {
                answer.high_watermark = fetchable.high_watermark;
                answer.content = fetchable.content;
                if fetchable.content == FetchContent::Records {
                    let found = node.log.read(position.log_end.offset, fetchable.upper_bound);
                    batches = found.iter().take(count_max).cloned().collect();
                }
            }
        }
        let is_news = !batches.is_empty()
            || answer.error != ErrorCode::NONE
            || answer.content != FetchContent::Records
            || answer.high_watermark > parked.high_watermark;
        (is_news || parked.until_ms <= self.now_ms).then_some(Answer::Fetch(answer, batches))
    }

    fn take_answer(&mut self, id: i32, call: u64, answer: Answer) {
        let life = self.living(id);
        let Some(index) = life.calls.iter().position(|each| each.id == call) else {
            return;
        };
        let Call { to, request, .. } = life.calls.remove(index);
        match (request, answer) {
            (Request::Voter(request), Answer::Voter(answer)) => {
                if answer.error != ErrorCode::NONE {
                    // It counts as under way for a while, so that it is not repeated at once.
                    let request = Request::Voter(request.clone());
                    life.calls.push(Call { id: call, to, request });
                }
                self.act(id, |raft, context| raft.on_answer(context, to, &request, &answer));
            }
            (Request::Fetch { .. }, Answer::Fetch(answer, batches)) => {
                let node = self.nodes.get_mut(&id).unwrap();
                let effects =
                    node.call(self.now_ms, |raft, context| raft.on_fetch_answer(context, &answer));
                self.carry_out(id, effects.unwrap_or_default(), batches);
                self.keep_going(id);
            }
            (Request::Snapshot { .. }, Answer::Snapshot(current, Some(snapshot))) => {
                let now_ms = self.now_ms;
                let node = self.nodes.get_mut(&id).unwrap();
                let follows = |raft: &mut Raft, _: &Context<'_>| raft.note_leader(current, now_ms);
                if node.call(now_ms, follows) == Some(true) {
                    node.log.begin_behind(snapshot.clone());
                    self.tell(|| format!("{id} begins behind snapshot {}", snapshot.id.offset));
                    self.act(id, |raft, _| raft.load_snapshot(&snapshot));
                }
            }
            _ => self.keep_going(id),
        }
    }

    /// Has all disks end their flushes again.
    pub(crate) fn go_on(&mut self) {
        self.hung.clear();
        for id in self.nodes.keys().copied().collect::<Vec<_>>() {
            if self.nodes[&id].life.is_some() {
                self.keep_going(id);
            }
        }
    }

    /// Has under way what the state of a node asks for.
    pub(crate) fn keep_going(&mut self, id: i32) {
        self.invariants.check_role(id, &self.nodes[&id]);
        let now_ms = self.now_ms;
        let node = self.nodes.get_mut(&id).unwrap();
        let wanted = node.call(now_ms, |raft, context| {
            let requests = raft.requests(context).into_iter();
            let requests = requests.map(|(to, request)| (to, Request::Voter(request)));
            (requests.collect::<Vec<_>>(), raft.next_fetch(context))
        });
        let Some((mut wanted, next_fetch)) = wanted else {
            return;
        };
        let life = node.life.as_mut().unwrap();
        if let Some(leader_id) = next_fetch.and_then(|fetch| fetch.leader_id) {
            // A fetch from an earlier leader is given up.
            let is_kept = |call: &Call| matches!(call.request, Request::Voter(_));
            life.calls.retain(|call| is_kept(call) || call.to == leader_id);
        }
        let is_copying = life.is_copying();
        if let Some(fetch) = next_fetch.filter(|_| !is_copying) {
            let others: Vec<_> = self.nodes.keys().copied().filter(|other| *other != id).collect();
            let replica = self.nodes[&id].fetching_key();
            let position = FetchPosition { replica, epoch: fetch.epoch, log_end: fetch.from };
            let high_watermark = fetch.high_watermark;
            if let Some(to) = fetch.leader_id.or_else(|| self.network.random.one_of(&others)) {
                wanted.push((to, Request::Fetch { position, high_watermark }));
            }
        }
        for (to, request) in wanted {
            self.ask(id, to, request);
        }
        self.answer_parked(id);
        self.begin_flush(id);
        self.set_clock(id);
    }

    fn ask(&mut self, id: i32, to: i32, request: Request) {
        self.count += 1;
        let (call, life) = (self.count, self.life_of(id));
        let calls = &mut self.living(id).calls;
        if calls.iter().any(|call| call.to == to && call.request == request) {
            return;
        }
        calls.push(Call { id: call, to, request: request.clone() });
        if self.told.insert((id, to), request.clone()).as_ref() != Some(&request) {
            self.tell_request(id, to, &request);
        }
        self.send(id, to, Message::Request { call, request });
        self.schedule(REQUEST_TIMEOUT_MS, Event::CallLost { node: id, life, call });
    }

    fn answer_parked(&mut self, id: i32) {
        for parked in std::mem::take(&mut self.living(id).parked) {
            match self.answer_fetch(id, &parked) {
                Some(answer) => {
                    let call = parked.call;
                    self.send(id, parked.from, Message::Answer { call, answer });
                }
                None => self.living(id).parked.push(parked),
            }
        }
    }

    fn begin_flush(&mut self, id: i32) {
        let node = self.nodes.get_mut(&id).unwrap();
        let (end, cut_count) = (node.log.log_end_offset(), node.log.cut_count);
        let life = node.life.as_mut().unwrap();
        if !life.is_flushing && !self.hung.contains(&id) && end > node.log.durable_end_offset() {
            life.is_flushing = true;
            let flush_min_ms = self.flush_min_ms;
            let range_ms = self.flush_max_ms + 1 - flush_min_ms;
            let flush_ms = flush_min_ms + self.network.random.below(range_ms);
            let life = node.life_count;
            self.schedule(flush_ms, Event::Flushed { node: id, life, cut_count, end });
        }
    }

    fn set_clock(&mut self, id: i32) {
        let (now_ms, life) = (self.now_ms, self.life_of(id));
        let living = self.living(id);
        let is_copying = living.is_copying();
        let deadline_ms = living.raft.next_deadline_ms(now_ms);
        let sign_of_life = |raft: &mut Raft, context: &Context<'_>| raft.sign_of_life_ms(context);
        let sign_of_life_ms = self.nodes.get_mut(&id).unwrap().call(now_ms, sign_of_life).flatten();
        let sign_of_life_ms = sign_of_life_ms.filter(|_| !is_copying);
        let living = self.living(id);
        if let Some(deadline_ms) = deadline_ms.into_iter().chain(sign_of_life_ms).min()
            && living.wakes_ms.is_none_or(|wakes_ms| deadline_ms < wakes_ms)
        {
            living.wakes_ms = Some(deadline_ms);
            let wait_ms = deadline_ms.saturating_sub(now_ms);
            self.schedule(wait_ms, Event::Wake { node: id, life });
        }
    }

    fn send(&mut self, from: i32, to: i32, message: Message) {
        if !self.nodes.contains_key(&to) {
            return;
        }
        for delay_ms in self.network.delays(from, to) {
            let message = message.clone();
            self.schedule(delay_ms, Event::Arrive { from, to, message });
        }
    }

    fn schedule(&mut self, wait_ms: u64, event: Event) {
        self.count += 1;
        self.events.insert((self.now_ms + wait_ms, self.count), event);
    }

    fn living(&mut self, id: i32) -> &mut node::Life {
        self.nodes.get_mut(&id).unwrap().life.as_mut().unwrap()
    }

    fn lives(&self, id: i32, life: u64) -> bool {
        self.nodes[&id].life.is_some() && self.life_of(id) == life
    }

    fn life_of(&self, id: i32) -> u64 {
        self.nodes[&id].life_count
    }
}
