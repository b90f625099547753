//! Decisions for given contents of ZooKeeper and of the volume.

use super::*;

const LONG: Duration = Duration::from_secs(3600);

/// A broker with an empty volume, which has seen all others.
fn empty(id: i32) -> Member {
    Member {
        token: id.to_string(),
        id: Some(id),
        name: format!("kafka-{id}:9092"),
        controller: format!("new-{id}"),
        seen: (1..=5).map(|it| it.to_string()).collect(),
        ..Member::default()
    }
}

fn formatted(id: i32, cluster: &str) -> Member {
    Member { cluster: Some(cluster.to_owned()), ..empty(id) }
}

fn ready(id: i32, cluster: &str) -> Member {
    Member { is_ready: true, ..formatted(id, cluster) }
}

fn without_id(member: Member) -> Member {
    Member { id: None, ..member }
}

fn stale(member: Member) -> Member {
    Member { seen: Vec::new(), ..member }
}

fn view(members: &[Member], known: &[i32]) -> View {
    let known = known.iter().map(|id| (*id, empty(*id).name)).collect();
    View { members: members.to_vec(), known }
}

fn situation<'a>(own: &'a Member, view: Option<&'a View>, time: Duration) -> Situation<'a> {
    static NO_VOTERS: BTreeSet<i32> = BTreeSet::new();
    let voters = &NO_VOTERS;
    Situation {
        own,
        voters,
        needs_peers: false,
        timeout: None,
        view,
        has_seen_cluster: false,
        unchanged_for: time,
    }
}

fn outcome(situation: &Situation<'_>) -> String {
    match decide(situation) {
        Decision::Start(Start { id, cluster, peers, .. }) => {
            format!("{id} starts in {} [{}]", cluster.as_deref().unwrap_or("new"), peers.join(" "))
        }
        Decision::StartAfterTimeout(start, _) => format!("{} times out", start.id),
        Decision::Wait(reason) => format!("waits for {reason}"),
        Decision::Refuse(reason) => format!("refuses: {reason}"),
        Decision::StartIfZooKeeperIsDown(start, _) => format!("{} checks ZooKeeper", start.id),
    }
}

fn describe(own: &Member, voters: &[i32], view: Option<&View>, unchanged_for: Duration) -> String {
    let voters = &BTreeSet::from_iter(voters.iter().copied());
    outcome(&Situation { voters, ..situation(own, view, unchanged_for) })
}

/// Checks the decision of the last member.
#[track_caller]
fn check(members: &[Member], known: &[i32], voters: &[i32], expected: &str) {
    let text = describe(members.last().unwrap(), voters, Some(&view(members, known)), SETTLE_TIME);
    assert!(text.contains(expected), "{text}");
}

#[test]
fn only_the_first_of_simultaneous_brokers_starts_a_cluster() {
    let view = view(&[empty(2), empty(3), empty(1)], &[]);
    let all =
        |time| Vec::from_iter(view.members.iter().map(|own| describe(own, &[], Some(&view), time)));
    assert!(all(Duration::ZERO).iter().all(|it| it.starts_with("waits")));
    assert_eq!(all(SETTLE_TIME)[0], "2 starts in new []");
    assert!(all(SETTLE_TIME)[1..].iter().all(|it| it.starts_with("waits")));
}

#[test]
fn an_empty_broker_joins_only_a_cluster_that_is_shown_to_run() {
    check(&[formatted(1, "A"), empty(2)], &[], &[], "waits for the brokers that have data");
    check(&[stale(ready(1, "A")), empty(2)], &[1], &[], "waits for the ZooKeeper sessions");
    check(&[ready(1, "A"), empty(2)], &[1], &[], "2 starts in A [new-1]");
    check(&[ready(3, "B"), ready(1, "A"), empty(2)], &[], &[], "2 starts in A [new-1]");
}

#[test]
fn a_broker_that_lost_its_volume_waits_for_the_others() {
    check(&[empty(1)], &[1, 2, 3], &[], "waits for the brokers 2, 3,");
    check(&[ready(2, "A"), ready(3, "A"), empty(1)], &[1, 2, 3], &[], "in A [new-2 new-3]");
}

#[test]
fn a_new_cluster_starts_if_only_zookeeper_has_kept_its_volume() {
    check(&[empty(1)], &[1], &[], "1 starts in new []");
    let view = view(&[empty(1), empty(2)], &[1, 2]);
    assert_eq!(describe(&empty(1), &[], Some(&view), SETTLE_TIME), "1 starts in new []");
}

#[test]
fn a_restart_waits_for_the_current_addresses_of_a_majority() {
    let (own, voters) = (formatted(1, "A"), [1, 2, 3]);
    for peer in [empty(2), stale(ready(2, "A")), ready(2, "B")] {
        check(&[peer, own.clone()], &[], &voters, "waits for a majority");
    }
    check(&[formatted(2, "A"), own.clone()], &[], &voters, "1 starts in A [new-2]");
    check(&[formatted(2, "A"), own.clone()], &[], &[1, 2, 3, 4, 5], "waits for a majority");
    check(&[ready(2, "A"), own.clone()], &[], &[1, 2, 3, 4, 5], "1 starts in A [new-2]");
    // This broker stopped before it had copied the metadata log.
    check(&[own], &[], &[], "waits for a majority");
}

#[test]
fn an_unavailable_zookeeper_delays_all_but_a_sole_voter() {
    let own = formatted(1, "A");
    assert_eq!(describe(&own, &[1], None, Duration::ZERO), "1 starts in A []");
    assert!(describe(&own, &[1, 2, 3], None, LONG).starts_with("waits for ZooKeeper"));
    assert_eq!(describe(&empty(1), &[], None, SINGLE_BROKER_TIMEOUT), "1 times out");
    assert!(describe(&empty(2), &[], None, SINGLE_BROKER_TIMEOUT).starts_with("waits"));
}

#[test]
fn the_wait_of_a_new_broker_is_limited_and_names_the_variable_that_skips_it() {
    let twin = Member { name: empty(1).name, ..empty(2) };
    for (own, view, expected) in [
        (empty(1), None, "1 checks ZooKeeper"),
        (empty(2), None, "2 checks ZooKeeper"),
        (empty(1), Some(view(&[empty(1)], &[2])), "1 times out"),
        (twin.clone(), Some(view(&[ready(1, "A"), twin.clone()], &[1])), "2 times out"),
        (twin.clone(), Some(view(&[ready(1, "A"), twin.clone()], &[1, 3, 4])), "refuses"),
        (twin.clone(), Some(view(&[ready(1, "A"), ready(3, "B"), twin.clone()], &[])), "2 times"),
        (twin.clone(), Some(view(&[ready(1, "A"), ready(3, "A"), twin.clone()], &[])), "refuses"),
    ] {
        let after = |time, timeout| {
            let plain = situation(&own, view.as_ref(), time);
            outcome(&Situation { needs_peers: true, timeout, ..plain })
        };
        for text in [after(SINGLE_BROKER_TIMEOUT, None), after(PEER_TIMEOUT, Some(LONG))] {
            assert!(text.starts_with("waits") && text.contains(TIMEOUT_VARIABLE), "{text}");
        }
        for text in [after(PEER_TIMEOUT, None), after(CONNECT_TIME, Some(Duration::ZERO))] {
            assert!(text.starts_with(expected), "{text}");
        }
    }
}

#[test]
fn only_the_variable_ends_the_wait_for_the_brokers_of_a_replicated_cluster() {
    let (own, view) = (empty(1), view(&[empty(1)], &[1, 2, 3]));
    let after = |timeout| outcome(&Situation { timeout, ..situation(&own, Some(&view), LONG) });
    assert!(after(None).starts_with("waits for the brokers 2, 3"));
    assert_eq!(after(Some(Duration::ZERO)), "1 times out");
}

#[test]
fn a_broker_never_starts_a_new_cluster_beside_one_that_is_recovering() {
    let view = view(&[formatted(1, "A"), empty(2)], &[1, 2]);
    assert!(describe(&empty(2), &[], Some(&view), LONG).starts_with("waits"));
}

#[test]
fn a_generated_id_is_unused_or_was_this_brokers() {
    check(&[without_id(empty(5))], &[], &[], "1 starts in new");
    check(&[ready(1, "A"), without_id(empty(5))], &[1, 2], &[], "3 starts in A");
    check(&[ready(1, "A"), without_id(empty(2))], &[1, 2, 3], &[], "2 starts in A");
    check(&[ready(1, "A"), without_id(empty(4)), without_id(empty(5))], &[], &[], "waits");
    let twin = Member { id: Some(1), ..empty(2) };
    check(&[ready(1, "A"), twin], &[], &[], "refuses: another broker has the id 1");
}

#[test]
fn a_broker_with_an_obstacle_runs_only_alone() {
    let closed = |member: Member| Member { obstacle: Some("why".to_owned()), ..member };
    check(&[closed(empty(1))], &[], &[], "1 starts in new");
    check(&[closed(ready(1, "A")), empty(2)], &[], &[], "that broker cannot share a quorum: why");
    check(&[ready(1, "A"), closed(empty(2))], &[], &[], "this broker cannot share a quorum: why");
    check(&[closed(formatted(1, "A"))], &[], &[1, 2, 3], "refuses");
}

#[test]
fn separate_clusters_keep_running_and_are_reported() {
    let own = formatted(2, "B");
    check(&[ready(1, "A"), own.clone()], &[], &[2], "2 starts in B []");
    let report = |peer| separate_clusters(&own, &view(&[own.clone(), peer], &[]));
    assert!(report(ready(1, "A")).unwrap().contains("(broker 1: A, broker 2: B)"));
    for peer in [ready(1, "B"), empty(1), stale(ready(1, "A"))] {
        assert_eq!(report(peer), None);
    }
}

#[test]
fn a_broker_never_joins_beside_one_with_its_name() {
    let successor = |id| Member { id, name: empty(1).name, ..empty(5) };
    for id in [None, Some(1)] {
        check(&[ready(1, "A"), successor(id)], &[1], &[], "1 starts in new []");
        check(&[ready(1, "A"), successor(id)], &[1, 2], &[], "advertises kafka-1:9092 to stop");
        check(&[ready(1, "A"), ready(2, "A"), successor(id)], &[], &[], "advertises");
        check(&[ready(2, "A"), ready(3, "A"), successor(id)], &[1, 2, 3], &[], "1 starts in A");
    }
    check(&[ready(1, "A"), successor(Some(2))], &[1], &[], "advertises");
    let unnamed = |member| Member { name: String::new(), ..member };
    check(&[unnamed(ready(1, "A")), unnamed(successor(None))], &[1], &[], "2 starts in A");
}

#[test]
fn only_a_broker_without_an_id_stands_in_for_a_known_one() {
    check(&[empty(2)], &[1], &[], "waits for the brokers 1, which");
    check(&[without_id(empty(2))], &[1], &[], "1 starts in new");
    let view = view(&[empty(1), empty(3), without_id(empty(4))], &[1, 2, 5]);
    assert!(describe(&empty(1), &[], Some(&view), SETTLE_TIME).contains("the brokers 2, 5,"));
}

#[test]
fn a_timeout_of_zero_still_reads_a_running_zookeeper() {
    let (own, timeout) = (empty(2), Some(Duration::ZERO));
    let after = |time| outcome(&Situation { timeout, ..situation(&own, None, time) });
    assert!(after(Duration::ZERO).starts_with("waits"));
    assert_eq!(after(CONNECT_TIME), "2 checks ZooKeeper");
}

#[test]
fn an_outage_of_zookeeper_does_not_end_the_wait_for_a_cluster() {
    let own = empty(1);
    let has_seen_cluster = view(&[empty(1)], &[1, 2, 3]).shows_cluster();
    let text = outcome(&Situation { has_seen_cluster, ..situation(&own, None, LONG) });
    assert!(text.starts_with("waits for ZooKeeper"), "{text}");
    assert!(!view(&[empty(1), empty(2)], &[1]).shows_cluster());
}

#[test]
fn a_broker_that_expects_peers_does_not_start_alone_beside_a_zookeeper_that_rejects_it() {
    let rejected = |id, needs_peers, time| {
        let own = empty(id);
        outcome(&Situation { needs_peers, ..situation(&own, None, time) })
    };
    assert_eq!(rejected(2, false, LONG), "2 checks ZooKeeper");
    assert_eq!(rejected(1, true, LONG), "1 checks ZooKeeper");
    assert_eq!(rejected(1, false, LONG), "1 times out");
    assert!(rejected(2, false, SETTLE_TIME).starts_with("waits for ZooKeeper"));
}
