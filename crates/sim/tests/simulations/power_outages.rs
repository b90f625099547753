//! Clusters in which all nodes lose power at the same instant.

/// Every topic of these seeds has `flush.messages=1`.
const SEEDS: [u64; 2] = [7, 11];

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
