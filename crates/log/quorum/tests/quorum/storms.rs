//! Random runs of three controllers whose power fails and whose network is held up, while records
//! are appended: what was acknowledged stays, on every controller, in the same order.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use crate::controllers::Controllers;
use crate::node::committed;
use crate::run;

const SEEDS: u64 = 12;
const IDS: [i32; 3] = [1, 2, 3];

#[test]
fn what_was_acknowledged_stays_through_storms() {
    let counts = (0..SEEDS).map(|seed| run(storm(seed)));
    let acknowledged: usize = counts.sum();
    assert!(acknowledged > 20 * SEEDS as usize, "{acknowledged}");
}

/// Returns the number of records that were acknowledged.
async fn storm(seed: u64) -> usize {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut controllers = Controllers::start(&IDS, 3).await;
    let mut acknowledged = Vec::new();
    let end = Instant::now() + Duration::from_secs(60);
    let mut number = 0;
    while Instant::now() < end {
        let id = IDS[random.usize(..IDS.len())];
        match random.u64(..12) {
            0 if controllers.is_running(id) => controllers.crash(id),
            1 if controllers.is_running(id) => controllers.stop(id).await,
            0..3 if !controllers.is_running(id) => controllers.start_one(id).await,
            3 => controllers.cut_off(id, true),
            4 | 5 => IDS.iter().for_each(|id| controllers.cut_off(*id, false)),
            _ => {
                number += 1;
                let record = format!("{number}");
                let wait = Duration::from_millis(random.u64(..800));
                let appended = timeout(wait, append(&controllers, id, &record)).await;
                if appended == Ok(true) {
                    acknowledged.push(record);
                }
            }
        }
        sleep(Duration::from_millis(random.u64(..300))).await;
    }
    for id in IDS {
        controllers.cut_off(id, false);
        if !controllers.is_running(id) {
            controllers.start_one(id).await;
        }
    }
    let last =
        async { while !append(&controllers, controllers.leader(None).await.0, "last").await {} };
    timeout(Duration::from_secs(30), last).await.expect("it gets on without faults");
    check(&controllers, &acknowledged, seed).await;
    acknowledged.len()
}

/// Has a controller append a record, if it leads; returns whether it is committed.
async fn append(controllers: &Controllers, id: i32, record: &str) -> bool {
    if !controllers.is_running(id) {
        return false;
    }
    let quorum = controllers.quorum(id);
    let leader = quorum.status().borrow().leader;
    let Some(leader) = leader.filter(|leader| leader.id == id) else {
        return false;
    };
    let end = quorum.log_end_offset();
    match quorum.append(leader.epoch, end, &[record], controllers.now()).await {
        Ok(end_offset) => quorum.committed(leader.epoch, end_offset).await.is_ok(),
        Err(_) => false,
    }
}

async fn check(controllers: &Controllers, acknowledged: &[String], seed: u64) {
    let leader = controllers.leader(None).await.0;
    let end = controllers.quorum(leader).high_watermark();
    let expected = committed(controllers.quorum(leader)).await;
    let mut rest = expected.iter();
    for record in acknowledged {
        assert!(rest.any(|found| found == record), "seed {seed}: {record} is lost or displaced");
    }
    for id in IDS {
        let mut status = controllers.quorum(id).status();
        let knows = status.wait_for(|status| status.high_watermark >= end);
        timeout(Duration::from_secs(30), knows).await.expect("it follows").unwrap();
        let found = committed(controllers.quorum(id)).await;
        assert_eq!(found[..expected.len()], expected, "seed {seed}, controller {id}");
    }
}
