//! A single node that loses power, and clusters in which all nodes lose power at the same instant.

/// Every topic of these seeds has `flush.messages=1`.
const SEEDS: [u64; 2] = [7, 11];

#[test]
fn a_default_node_keeps_committed_records_offsets_and_transactions_in_fifty_power_cuts() {
    let mut total = sim::Counters::default();
    for seed in [100, 200, 300, 400, 500] {
        let outcome = sim::run_power_cuts(seed, 10);
        if let Some(violation) = outcome.violation {
            panic!("seed {seed}: {}\n{}", violation.message, violation.history.join("\n"));
        }
        total += outcome.counters;
    }
    assert_eq!(total.power_losses, 50, "{total}");
    let each = [total.kept_flushed, total.committed, total.transactions_committed];
    assert!(each.iter().all(|count| *count >= 100), "{total}");
    // Records that were acknowledged with `acks=1` are lost, so the cuts do destroy pages.
    assert!(total.lost_unsynced >= 10, "{total}");
}

#[test]
fn acknowledged_records_survive_a_power_outage_with_flush_messages_1() {
    for seed in SEEDS {
        let outcome = sim::run_cluster(seed, 4);
        if let Some(violation) = outcome.violation {
            panic!("seed {seed}: {}\n{}", violation.message, violation.history.join("\n"));
        }
        let counters = outcome.counters;
        assert!(counters.power_outages > 0, "seed {seed}:{counters}");
        assert!(counters.kept_flushed >= 20, "seed {seed}:{counters}");
    }
}
