//! A client that pipelines random requests, moves between servers, and records what it sees.
//!
//! The guarantees that need no journal are checked as the replies arrive.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use net::random::Random;
use tokio::time::Instant;
use znode::wire::{ConnectRequest, CreateMode, ErrorCode, Request, SessionId, SetWatches};

use crate::client::Client;
use crate::ensemble::Ensemble;
use crate::faults::choose;
use crate::history::{History, JOURNAL, MEMBERS, REGISTER, Write};
use crate::network::Network;
use crate::packets::{PERSISTENT, Reply, add_watch, new_session, resume, watching};
use crate::packets::{check, children, create_as, get, multi, set, sync};
use crate::runner::pass;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Write,
    FailingWrite,
    Sync,
    Read,
    List,
    Join,
    RestoreWatches,
    /// Adds a persistent watch on the register.
    Subscribe,
    Close,
}

pub(crate) struct Actor {
    steps: &'static [Step],
    history: Arc<Mutex<History>>,
    network: Network,
    servers: Vec<i32>,
    random: Random,
    /// Has the current session and the last zxid.
    handshake: ConnectRequest,
    /// The sessions whose end was reported since the last response.
    ended: Vec<SessionId>,
    /// The one-time watches that have not fired, with the version that was read.
    watches: BTreeMap<&'static str, i32>,
    connection: ConnectionState,
}

#[derive(Default)]
struct ConnectionState {
    last_write: Option<usize>,
    is_subscribed: bool,
    /// The version of the register according to the events of the persistent watch.
    version: Option<i32>,
}

impl Actor {
    pub(crate) fn new(it: &Ensemble, history: Arc<Mutex<History>>, steps: &'static [Step]) -> Self {
        let timeout_ms = choose(&it.random, &[4000, 6000, 10_000]);
        Self {
            steps,
            history,
            network: it.network.clone(),
            servers: it.ids(),
            random: Random::new(it.random.number()),
            handshake: ConnectRequest { timeout_ms, ..new_session() },
            ended: Vec::new(),
            watches: BTreeMap::new(),
            connection: ConnectionState::default(),
        }
    }

    pub(crate) async fn run(mut self) {
        loop {
            if self.use_connection().await.is_err() {
                self.history.lock().unwrap().connection_loss_count += 1;
            }
            pass(self.random.below(500)).await;
        }
    }

    async fn use_connection(&mut self) -> io::Result<()> {
        let (server, session) = (choose(&self.random, &self.servers), self.handshake.session);
        let client = &mut Client::connect(&self.network, server, &self.handshake).await?;
        if client.granted.timeout_ms == 0 {
            self.end_session();
            return Ok(());
        }
        assert!([SessionId::NONE, client.granted.session].contains(&session), "same_session");
        let last_zxid_seen = self.handshake.last_zxid_seen;
        self.handshake = ConnectRequest { last_zxid_seen, ..resume(&client.granted) };
        self.connection = ConnectionState::default();
        self.exchange(client, &[Step::RestoreWatches, Step::List, Step::Join]).await?;
        while self.random.below(40) > 0 {
            let steps = (0..=self.random.below(5)).map(|_| choose(&self.random, self.steps));
            self.exchange(client, &Vec::from_iter(steps)).await?;
            let pause_ms_max = choose(&self.random, &[10, 300, self.handshake.timeout_ms / 3]);
            pass(self.random.below(pause_ms_max as u64)).await;
        }
        match self.random.below(4) {
            0 => self.exchange(client, &[Step::Close]).await?,
            1 => pass(self.random.below(2 * self.handshake.timeout_ms as u64)).await,
            _ => {}
        }
        Ok(())
    }

    async fn exchange(&mut self, client: &mut Client, steps: &[Step]) -> io::Result<()> {
        let (sent_at, zxid_before) = (Instant::now(), self.history.lock().unwrap().zxid);
        let mut sent = Vec::new();
        for &step in steps {
            sent.push((step, client.send(&self.request(step)).await?, self.connection.last_write));
        }
        for (step, xid, write) in sent {
            let response = self.next_response(client).await?;
            let (zxid, last_zxid) = (response.header.zxid, self.handshake.last_zxid_seen);
            assert_eq!(response.header.xid, xid, "client_order");
            assert!(zxid >= last_zxid, "no_older_view: {zxid} after {last_zxid}");
            self.handshake.last_zxid_seen = zxid;
            self.note_session(step, &response, sent_at);
            match step {
                Step::Write => {
                    assert!(zxid > last_zxid, "client_order: a read has seen a later write");
                    self.history.lock().unwrap().writes[write.unwrap()].acknowledged = Some(zxid);
                }
                Step::Sync => assert!(zxid >= zxid_before, "linearizable: a sync at {zxid}"),
                Step::Read => self.note_read(&response),
                Step::List => self.note_listing(&response),
                Step::Subscribe => self.connection.is_subscribed = true,
                Step::Close => self.end_session(),
                Step::FailingWrite | Step::Join | Step::RestoreWatches => {}
            }
        }
        Ok(())
    }

    fn request(&mut self, step: Step) -> Request {
        let ConnectRequest { session, last_zxid_seen: zxid, .. } = self.handshake;
        let mut history = self.history.lock().unwrap();
        match step {
            Step::Write => {
                let (number, zxid_before) = (history.writes.len(), history.zxid);
                let previous = self.connection.last_write.replace(number);
                history.writes.push(Write { session, previous, zxid_before, acknowledged: None });
                let (entry, data) = (format!("{JOURNAL}/{number}-"), number.to_string());
                multi([create_as(&entry, CreateMode::PERSISTENT_SEQUENTIAL), set(REGISTER, &data)])
            }
            Step::FailingWrite => multi([set(REGISTER, "failed"), check(JOURNAL, 1)]),
            Step::Sync => sync(),
            Step::Read => watching(get(REGISTER)),
            Step::List => watching(children(MEMBERS)),
            Step::Join => create_as(&format!("{MEMBERS}/{session}"), CreateMode::EPHEMERAL),
            Step::RestoreWatches => {
                let [data, child] = [REGISTER, MEMBERS]
                    .map(|path| Vec::from_iter(self.watches.get(path).map(|_| path.to_owned())));
                Request::SetWatches(SetWatches { zxid, data, exist: Vec::new(), child })
            }
            Step::Subscribe => add_watch(REGISTER, PERSISTENT),
            Step::Close => {
                history.sessions.entry(session).or_default().safe_until = None;
                Request::CloseSession(())
            }
        }
    }

    async fn next_response(&mut self, client: &mut Client) -> io::Result<Reply> {
        loop {
            let reply = client.receive().await?;
            let Some((_, path)) = reply.event() else { return Ok(reply) };
            self.history.lock().unwrap().event_count += 1;
            let is_watched = self.watches.remove(path.as_str()).is_some();
            if path == REGISTER && self.connection.is_subscribed {
                self.connection.version = self.connection.version.map(|version| version + 1);
            } else {
                assert!(is_watched, "events: {path} has no watch");
            }
        }
    }

    fn note_session(&mut self, step: Step, response: &Reply, sent_at: Instant) {
        let (mut history, zxid) = (self.history.lock().unwrap(), response.header.zxid);
        history.zxid = history.zxid.max(zxid);
        for id in self.ended.drain(..) {
            history.sessions.entry(id).or_default().ended = Some(zxid);
        }
        let session = history.sessions.entry(self.handshake.session).or_default();
        if step == Step::Join {
            let is_new = *session.joined.get_or_insert(zxid) == zxid;
            assert!(is_new || response.header.error == ErrorCode::NODE_EXISTS, "ephemerals");
        }
        if let Step::Join | Step::Write | Step::Sync = step {
            // A server's clock has whole milliseconds.
            let timeout = Duration::from_millis(self.handshake.timeout_ms as u64 - 1);
            session.safe_until = Some(sent_at + timeout);
        }
        if step != Step::Close {
            session.served = Some((zxid, sent_at));
        }
    }

    fn note_read(&mut self, response: &Reply) {
        let (data, stat) = response.with_stat();
        self.note_watch(REGISTER, stat.version);
        if self.connection.is_subscribed {
            let expected = *self.connection.version.get_or_insert(stat.version);
            assert_eq!(stat.version, expected, "events: one for each change");
        }
        self.history.lock().unwrap().reads.push((response.header.zxid, data, stat.version));
    }

    fn note_listing(&mut self, response: &Reply) {
        let (members, stat) = response.with_stat();
        self.note_watch(MEMBERS, stat.cversion);
        self.history.lock().unwrap().listings.push((Instant::now(), response.header.zxid, members));
    }

    fn note_watch(&mut self, path: &'static str, version: i32) {
        let watched = *self.watches.entry(path).or_insert(version);
        assert_eq!(version, watched, "events: {path} has changed without an event");
    }

    fn end_session(&mut self) {
        self.ended.push(std::mem::take(&mut self.handshake.session));
        self.watches.clear();
    }
}
