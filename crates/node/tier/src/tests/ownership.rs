//! Transcripts of clusters that share one owner marker.

use super::*;
use crate::ownership::{Claim, Marker, Ownership, Renewal, Standing, Step, Time};

/// The records of a cluster, and one of its brokers. A clone is a copy of its disks.
#[derive(Clone, Default)]
pub(super) struct Cluster {
    metadata: RemoteMetadata,
    claimed_ms: u64,
    named_in: Option<Uuid>,
    pub(super) broker: Ownership,
}

#[derive(Default)]
pub(super) struct Store {
    marker: Option<Marker>,
    id_count: u128,
    pub(super) now_ms: u64,
    is_down: bool,
    is_write_once: bool,
}

impl Store {
    pub(super) const fn time(&self) -> Time {
        Time { now_ms: self.now_ms, interval_ms: 10 }
    }
}

impl Cluster {
    /// Renews the marker one interval later, and returns the steps.
    pub(super) fn renew(&mut self, store: &mut Store) -> String {
        store.now_ms += 10;
        let mut steps = Vec::new();
        loop {
            store.id_count += 1;
            let renewal = Renewal {
                marker: store.marker.map(|it| Marker::decode(&it.encode()).unwrap()),
                claims: &self.metadata.claims,
                claimed_ms: self.claimed_ms,
                named_in: self.named_in,
                random_id: Uuid::from_u128(store.id_count),
                wall_ms: store.now_ms as i64,
            };
            match self.broker.next(&renewal, store.time()) {
                Step::Record(claim) => {
                    apply(&mut self.metadata, &claim.record(BrokerId(1), 0));
                    self.claimed_ms = store.now_ms;
                    steps.push(if matches!(claim, Claim::Won(_)) { "won" } else { "claim" });
                }
                Step::Write(_) if store.is_down => return steps.join(" "),
                Step::Write(marker) if store.is_write_once && store.marker.is_some() => {
                    self.broker.on_forbidden(&renewal, marker, store.time());
                    return steps.join(" ");
                }
                Step::Write(marker) => {
                    store.marker = Some(marker);
                    self.broker.on_written(marker, store.time());
                    steps.push("write");
                    return steps.join(" ");
                }
                Step::Done => return steps.join(" "),
            }
        }
    }

    pub(super) fn restarted(&self) -> Self {
        let metadata = RemoteMetadata::from_snapshot(&self.metadata.to_snapshot().unwrap());
        Self { metadata: metadata.unwrap(), broker: Ownership::default(), ..self.clone() }
    }

    fn dispute(&self) -> Uuid {
        let Standing::Disputed(id) = self.broker.standing() else { panic!("{:?}", self.broker) };
        id
    }
}

/// An original and its clone, each of which has noticed the other.
fn disputed() -> (Store, Cluster, Cluster) {
    let (mut store, mut original) = (Store::default(), Cluster::default());
    assert_eq!(original.renew(&mut store), "claim write");
    let mut clone = original.restarted();
    assert_eq!(clone.renew(&mut store), "claim write");
    assert_eq!(clone.broker.standing(), Standing::Owner);
    assert_eq!(original.renew(&mut store), "claim write");
    assert_eq!(clone.renew(&mut store), "");
    assert_eq!(clone.dispute(), original.dispute());
    (store, original, clone)
}

#[test]
fn restarts_and_outages_start_no_dispute_and_add_no_claims() {
    let (mut store, mut cluster) = (Store::default(), Cluster::default());
    cluster.renew(&mut store);
    store.is_down = true;
    assert_eq!([(); 3].map(|()| cluster.renew(&mut store)), ["claim", "", ""]);
    store.is_down = false;
    assert_eq!(cluster.renew(&mut store), "write");
    let mut restarted = cluster.restarted();
    assert_eq!(restarted.renew(&mut store), "claim write");
    assert_eq!(restarted.broker.standing(), Standing::Owner);
}

#[test]
fn a_broker_that_lags_behind_the_claims_starts_no_dispute() {
    let (mut store, mut cluster) = (Store::default(), Cluster::default());
    cluster.renew(&mut store);
    let mut lagging = cluster.restarted();
    cluster.renew(&mut store);
    let mut next = |metadata: &RemoteMetadata| {
        let (marker, claims, random_id) = (store.marker, &metadata.claims, Uuid::from_u128(99));
        let renewal =
            Renewal { marker, claims, claimed_ms: 0, named_in: None, random_id, wall_ms: 0 };
        lagging.broker.next(&renewal, store.time())
    };
    let Step::Record(claim) = next(&lagging.metadata) else { panic!("it has decided too early") };
    apply(&mut cluster.metadata, &claim.record(BrokerId(2), 0));
    assert!(matches!(next(&cluster.metadata), Step::Write(Marker { is_disputed: false, .. })));
}

#[test]
fn neither_time_nor_a_restart_ends_a_dispute() {
    let (mut store, original, _) = disputed();
    store.now_ms += 365 * 24 * 3_600_000;
    let mut restarted = original.restarted();
    assert_eq!(restarted.renew(&mut store), "");
    assert_eq!(restarted.dispute(), original.dispute());
}

#[test]
fn an_operator_names_the_owner_of_one_dispute_only() {
    let (mut store, mut original, mut clone) = disputed();
    let first = original.dispute();
    original.named_in = Some(first);
    assert_eq!(original.renew(&mut store), "claim won write");
    assert_eq!(clone.renew(&mut store), "");
    let standings = [&original, &clone].map(|it| it.broker.standing());
    assert_eq!(standings, [Standing::Owner, Standing::Foreign(first)]);

    // The next clone also copies the operator's key.
    let mut second = original.restarted();
    second.renew(&mut store);
    original.renew(&mut store);
    second.renew(&mut store);
    assert_ne!(original.dispute(), first);
    assert_eq!(second.dispute(), original.dispute());
}

#[test]
fn a_marker_of_a_later_version_is_not_understood() {
    let text = String::from_utf8(Marker::default().encode()).unwrap();
    for text in [text.replace("\"version\":1", "\"version\":2"), String::new(), "[]".into()] {
        assert!(Marker::decode(text.as_bytes()).is_err(), "{text}");
    }
}

#[test]
fn a_write_once_marker_stays_with_the_cluster_that_has_written_it() {
    let (mut store, mut first, mut other) =
        (Store { is_write_once: true, ..Store::default() }, Cluster::default(), Cluster::default());
    for expected in ["claim write", "claim", "", ""] {
        assert_eq!(first.renew(&mut store), expected);
        assert_eq!(first.broker.standing(), Standing::Owner);
    }
    assert!(first.broker.is_frozen() && !first.broker.is_due(0, store.time()));

    other.renew(&mut store);
    let dispute = other.dispute();
    other = other.restarted();
    other.renew(&mut store);
    assert_eq!(other.dispute(), dispute);
    other.named_in = Some(dispute);
    other.renew(&mut store);
    assert_eq!(other.broker.standing(), Standing::Owner);
}
