//! The keys of the balancer.

use std::collections::BTreeMap;

use super::*;
use crate::BalancerMode::{Advise, Continuous, Off};
use crate::{DynamicConfig, Scope};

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
}

#[test]
fn a_bad_value_of_confluents_keys_is_refused_but_a_stored_one_does_not_stop_a_start() {
    for name in ["enable", "heal.uneven.load.trigger", "disk.max.load"] {
        let values = BTreeMap::from([(format!("confluent.balancer.{name}"), "much".to_owned())]);
        let mut dynamic = DynamicConfig::new(config(""));
        assert!(dynamic.check(Scope::Cluster, &values).is_err(), "{name}");
        assert_eq!(dynamic.replace(Scope::Broker, &values).len(), 1, "{name}");
        assert_eq!(dynamic.start_errors(), []);
        assert_eq!(dynamic.config().balancer, config("").balancer);
    }
}
