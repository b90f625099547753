//! Any flush key, even with Kafka's default value, turns off the fsync of a sole in-sync replica.

use super::*;
use crate::{DynamicConfig, Scope};

const NEVER: &str = "9223372036854775807";

fn syncs(config: &BrokerConfig, own: &[(&str, &str)]) -> bool {
    config.topic_config(&map(own)).syncs_sole_copy
}

#[test]
fn other_keys_and_invalid_values_leave_the_fsync_on() {
    let config = config("log.flush.offset.checkpoint.interval.ms=1000");
    for own in [&[][..], &[("retention.ms", "5")], &[("flush.messages", "often")]] {
        assert!(syncs(&config, own), "{own:?}");
    }
}

#[test]
fn a_key_of_the_topic_or_the_file_turns_the_fsync_off() {
    for key in ["flush.messages", "flush.ms"] {
        assert!(!syncs(&config(""), &[(key, NEVER)]), "{key}");
    }
    for key in ["interval.messages", "interval.ms", "scheduler.interval.ms"] {
        let config = config(&format!("log.flush.{key}={NEVER}"));
        assert!(!syncs(&config, &[]) && !syncs(&config, &[("retention.ms", "5")]), "{key}");
    }
}

#[test]
fn a_dynamic_key_turns_the_fsync_off_while_it_is_set() {
    for scope in [Scope::Cluster, Scope::Broker] {
        let mut dynamic = DynamicConfig::new(config(""));
        assert_eq!(dynamic.replace(scope, &map(&[("log.flush.interval.messages", NEVER)])), []);
        assert!(!syncs(dynamic.config(), &[]));
        assert_eq!(dynamic.replace(scope, &map(&[])), []);
        assert!(syncs(dynamic.config(), &[]));
    }
}
