//! The length of a broker's session, by the rhythm of its heartbeats.

use super::*;

#[test]
fn fast_heartbeats_of_a_starting_broker_do_not_shorten_its_session() {
    let mut node = Node::with_brokers(0);
    let rules = SessionRules { silence_ms_min: Some(2000), ..SESSION_RULES };
    node.liveness = BrokerLiveness::on_loaded(&node.state, rules, None, node.now);
    node.register(2, 1).unwrap();
    let mut session_ms = |after_ms, want_fence| {
        node.now.monotonic_ms += after_ms;
        node.heartbeat(2, |request| request.want_fence = want_fence).unwrap();
        node.liveness.next_expiry_ms().unwrap() - 1 - node.now.monotonic_ms
    };
    for _ in 0..8 {
        session_ms(10, true);
    }
    assert_eq!(session_ms(10, false), 9000);
    let steady = [2000; 4].map(|interval_ms| session_ms(interval_ms, false));
    assert_eq!(steady, [9000, 9000, 9000, 8000]);
}
