//! This test checks how long each successor of a resigned leader waits before it stands.

use raft::Timeouts;

#[test]
fn successors_wait_for_those_before_them() {
    let waits = |count| {
        let wait = |position| Timeouts::DEFAULT.succession_ms(position, count);
        (0..=count).map(wait).collect::<Vec<_>>()
    };
    assert_eq!(waits(0), [0]);
    assert_eq!(waits(2), [0, 500, 1000]);
    assert_eq!(waits(4), [0, 125, 250, 500, 1000]);
}
