//! The requests to other voters that are under way.
//!
//! Invariants:
//! - A request is under way once. It does not wait for an earlier one to the same voter, which may
//!   have stopped.
//! - A voter that does not answer, or with an error, is asked again after a pause that grows.
//! - A voter that does not answer where the log says is looked for at the bootstrap addresses.
//!   Departure from Kafka, where a quorum whose controllers have all moved never elects again.

use std::collections::BTreeMap;
use std::fmt;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use net::SpawnInSet;
use net::peer::{CurrentPeer, PeerError};
use net::transport::Address;
use protocol::{ApiKey, ErrorCode};
use raft::{BeginEpoch, Endpoint, Vote, Voter, VoterRequest};
use tokio::task::JoinSet;

use crate::copying::ObserverOptions;
use crate::voter_messages::{self, Answered};

/// The longest pause, unless `controller.quorum.retry.backoff.ms` is longer. A voter that is back
/// should not be missed by an election for long.
const PAUSE_MAX: Duration = Duration::from_millis(200);
/// A voter that has stopped leaves so many requests unanswered before one has to wait.
const IN_FLIGHT_COUNT_MAX: usize = 8;

/// A request that has ended.
pub(crate) struct Ended {
    pub(crate) voter_id: i32,
    pub(crate) request: VoterRequest,
    /// The address that was asked.
    address: Address,
    pub(crate) answer: Result<Answered, PeerError>,
}

pub(crate) struct VoterRequests {
    options: Arc<ObserverOptions>,
    topic: &'static str,
    local_id: i32,
    /// The addresses of this node for other ones.
    endpoints: Arc<[Endpoint]>,
    ways: BTreeMap<i32, Way>,
    under_way: Vec<(i32, VoterRequest)>,
    ends: JoinSet<Ended>,
}

/// The way to a voter.
struct Way {
    peer: CurrentPeer,
    /// Its address by the voters in force.
    listed: Address,
    /// The address at which it has answered last, if that is another one.
    found: Option<Address>,
    /// The number of failures in a row.
    failure_count: u32,
}

impl Way {
    /// The address for the next try. After failures others have their turn, if the request names
    /// the directory of the voter: any other node refuses it then.
    fn address(&self, request: &VoterRequest, bootstrap: &[Address]) -> Address {
        let first = self.found.as_ref().unwrap_or(&self.listed);
        let others: Vec<_> = match names_directory(request) {
            true => bootstrap.iter().chain([&self.listed]).filter(|it| *it != first).collect(),
            false => Vec::new(),
        };
        let turn = self.failure_count as usize % (1 + others.len());
        let other = turn.checked_sub(1).map(|index| others[index]);
        other.unwrap_or(first).clone()
    }
}

impl VoterRequests {
    pub(crate) fn new(options: Arc<ObserverOptions>, topic: &'static str, local: &Voter) -> Self {
        Self {
            options,
            topic,
            local_id: local.key.id,
            endpoints: local.endpoints.as_slice().into(),
            ways: BTreeMap::new(),
            under_way: Vec::new(),
            ends: JoinSet::new(),
        }
    }

    pub(crate) fn address_of(&self, voter: &Voter) -> Option<Address> {
        self.options.address_of(voter)
    }

    /// Sends a request to a voter, unless it is under way. `listed` is its address by the voters in
    /// force.
    pub(crate) fn begin(&mut self, voter_id: i32, request: VoterRequest, listed: &Address) {
        if self.under_way.iter().any(|(id, each)| *id == voter_id && *each == request) {
            return;
        }
        let options = Arc::clone(&self.options);
        let new = || Way {
            peer: options.peer(self.local_id, IN_FLIGHT_COUNT_MAX),
            listed: listed.clone(),
            found: None,
            failure_count: 0,
        };
        let way = self.ways.entry(voter_id).or_insert_with(new);
        if way.listed != *listed {
            (way.listed, way.found) = (listed.clone(), None);
        }
        let address = way.address(&request, &options.bootstrap);
        let peer = way.peer.node_at(&address, Some(options.expected_node(voter_id)));
        let pause = options.pause(way.failure_count, PAUSE_MAX);
        let (topic, endpoints) = (self.topic, Arc::clone(&self.endpoints));
        self.under_way.push((voter_id, request.clone()));
        self.ends.spawn_boxed(async move {
            if pause > Duration::ZERO {
                options.connector.timers().sleep(pause).await;
            }
            let answer = voter_messages::ask(&peer, &options, topic, &request, &endpoints).await;
            Ended { voter_id, request, address, answer }
        });
    }

    /// Waits for the end of a request; for ever without one. A call that is cancelled loses
    /// nothing.
    pub(crate) async fn next_end(&mut self) -> Ended {
        let mut ended = match self.ends.join_next().await {
            Some(Ok(ended)) => ended,
            // Nothing is asked, or the runtime is ending.
            Some(Err(_)) | None => pending().await,
        };
        self.under_way.retain(|(id, each)| *id != ended.voter_id || *each != ended.request);
        let way = self.ways.get_mut(&ended.voter_id).expect("it was asked");
        let error = ended.answer.as_ref().map(|(answer, _)| answer.error);
        match error {
            Ok(ErrorCode::NONE) => {
                way.failure_count = 0;
                way.found = (ended.address != way.listed).then(|| ended.address.clone());
            }
            _ => way.failure_count = way.failure_count.saturating_add(1),
        }
        if matches!(error, Ok(ErrorCode::UNSUPPORTED_VERSION)) && ended.address != way.listed {
            // Another node may have said so.
            let (address, key) = (ended.address.clone(), ApiKey::Vote);
            ended.answer = Err(PeerError::Unsupported { address, key });
        }
        ended
    }
}

/// Whether a request says in which directory the voter has the log.
const fn names_directory(request: &VoterRequest) -> bool {
    match request {
        VoterRequest::Vote(Vote { voter: Some(voter), .. })
        | VoterRequest::BeginEpoch(BeginEpoch { voter: Some(voter), .. }) => {
            voter.directory_id.is_some()
        }
        _ => false,
    }
}

impl fmt::Debug for VoterRequests {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("VoterRequests").field("under_way", &self.under_way).finish()
    }
}
