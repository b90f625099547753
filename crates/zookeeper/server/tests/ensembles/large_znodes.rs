//! A znode that exceeds a batch of the log, in replication, snapshots and restarts.

use crate::ensemble::Ensemble;
use crate::packets::{get, set};
use crate::runner::{pass, simulate};

#[test]
fn a_large_znode_is_forwarded_replicated_and_fetched_in_a_snapshot() {
    simulate(1, async |seed| {
        let (mut it, data) = (Ensemble::new(seed, 3), "0123456789".repeat(900_000));
        // A snapshot is due after each of the first parts.
        (it.settings.packet_bytes_max, it.snap_count) = (10 << 20, 2);
        it.recover().await;
        let leader = it.await_leader(&it.ids()).await;
        let (follower, late) = (leader % 3 + 1, (leader + 1) % 3 + 1);
        it.kill(late).await;
        it.connect(follower).await.run(&set("/", &data)).await;
        pass(1000).await;
        it.cut_power(follower).await;
        it.recover().await;
        for id in [follower, late] {
            assert!(it.connect(id).await.run(&get("/")).await.with_stat::<String>().0 == data);
        }
    });
}
