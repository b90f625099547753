//! The keys of the balancer.

use super::*;
use crate::BalancerMode::{Advise, Continuous, Off};

const CONFLUENT: &str = "confluent.balancer.enable=true
confluent.balancer.heal.uneven.load.trigger=ANY_UNEVEN_LOAD
confluent.balancer.heal.broker.failure.threshold.ms=-1
confluent.balancer.throttle.bytes.per.second=-2
confluent.balancer.disk.max.load=0.85
confluent.balancer.exclude.topic.names=a, b
confluent.balancer.exclude.topic.prefixes=c
";

#[test]
fn the_keys_of_confluent_apply_unless_our_own_keys_are_set() {
    let (default, inherited) = (config("").balancer, config(CONFLUENT).balancer);
    assert_eq!((default.mode, default.failure_threshold_ms), (Advise, Some(900_000)));
    assert_eq!((inherited.mode, inherited.failure_threshold_ms), (Continuous, None));
    assert_eq!(
        (inherited.bytes_per_second, inherited.disk_share),
        (default.bytes_per_second, 0.85)
    );
    assert_eq!(inherited.excluded_topics, ["a", "b", "c*"]);
    let own = config(&format!("{CONFLUENT}klamm.balancer.mode=off")).balancer;
    assert_eq!((own.mode, own.is_mode_inherited), (Off, false));
    assert_eq!(config("confluent.balancer.disk.max.load=much").balancer, default);
}
