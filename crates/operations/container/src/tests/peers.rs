//! Plans of brokers that name a ZooKeeper.

use std::collections::BTreeMap;

use super::*;
use crate::discovery::Discovery;

fn discovery(variables: &str) -> Option<Discovery> {
    let all = format!("KAFKA_ZOOKEEPER_CONNECT=z:2181 {variables}");
    let pairs = all.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    let variables = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    match Plan::new(variables, &Files(&[])).unwrap().server {
        Server::Node(node) => node.discovery.map(|it| *it),
        _ => panic!("not a node"),
    }
}

/// A later assignment replaces an earlier one.
fn plan(variables: &[String]) -> Result<Plan> {
    let pairs = variables.iter().map(|pair| pair.split_once('=').unwrap());
    let variables = BTreeMap::from_iter(pairs.map(|(name, value)| (name.into(), value.into())));
    Plan::new(variables.into_iter().collect(), &Files(&[]))
}

#[test]
fn a_broker_that_asks_for_a_secured_zookeeper_connects_but_shares_no_quorum() {
    for (variable, is_secured) in [
        ("SSL_CLIENT_ENABLE=true", true),
        ("SSL_CLIENT_ENABLE=false", false),
        ("SET_ACL=TRUE", true),
        ("SET_ACL=false", false),
    ] {
        let found = discovery(&format!("KAFKA_ZOOKEEPER_{variable}")).unwrap();
        assert_eq!((found.obstacle.is_some(), found.security.is_some()), (is_secured, is_secured));
    }
}

#[test]
fn the_advice_of_a_refusal_leads_to_no_second_refusal() {
    let sasl = "KAFKA_LISTENERS=PLAINTEXT://:9092,SASL_PLAINTEXT://:9094";
    let authorizer = "KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer \
                      KAFKA_SUPER_USERS=User:admin";
    let (acl, id) = ("KAFKA_ZOOKEEPER_SET_ACL=true", "CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk");
    let voters = "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:29093,2@b:29093";
    for parts in [
        &[sasl][..],
        &[authorizer],
        &[acl],
        &[id],
        &[sasl, acl],
        &[sasl, authorizer, acl, id],
        &[sasl, voters],
        &[sasl, voters, "KAFKA_CLIENT_USERS=a KAFKA_CLIENT_PASSWORDS=b"],
        &["KAFKA_CFG_LISTENERS=IN://:9092,OUT://:9094 KAFKA_CFG_INTER_BROKER_LISTENER_NAME=IN \
           KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT,OUT:SSL"],
    ] {
        let text = format!("KAFKA_BROKER_ID=1 KAFKA_ZOOKEEPER_CONNECT=z:2181 {}", parts.join(" "));
        let mut variables = Vec::from_iter(text.split_whitespace().map(str::to_owned));
        let refusal = |variables: &[String]| match plan(variables).map(|plan| plan.server) {
            Ok(Server::Node(node)) => node.discovery.and_then(|found| found.obstacle),
            Ok(_) => panic!("not a node"),
            Err(error) => Some(format!("{error:#}")),
        };
        let advice = refusal(&variables).unwrap();
        variables.extend(advice.lines().filter_map(|it| it.strip_prefix("  ")).map(str::to_owned));
        assert_eq!(refusal(&variables), None, "{text}\n{advice}");
        assert!(!variables.concat().contains("CONTROLLER:PLAINTEXT"), "{advice}");
        let has_users = advice.contains("KAFKA_SUPER_USERS=User:admin;User:controller");
        assert_eq!(has_users, parts.contains(&authorizer), "{advice}");
    }
}

#[test]
fn presets_do_not_count_as_configured() {
    let plain = discovery("").unwrap();
    assert_eq!((plain.id, plain.obstacle, plain.needs_peers), (None, None, false));
    let leaving = discovery("KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE=false").unwrap();
    assert!(leaving.is_leaving && !plain.is_leaving);
    assert_eq!(plain.listeners, ["PLAINTEXT://:9092"]);
    let bound = discovery("KAFKA_BROKER_ID=2 KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:1").unwrap();
    assert_eq!((bound.id, bound.bound_host.as_str()), (Some(2), "127.0.0.1"));
    assert!(discovery("KAFKA_BROKER_ID=1 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1").is_none());
}

#[test]
fn the_timeout_is_a_number_of_milliseconds() {
    let timeout = |variables: &str| discovery(variables).unwrap().timeout.map(|it| it.as_secs());
    assert_eq!((timeout(""), timeout("KLAMM_DISCOVERY_TIMEOUT_MS=3000")), (None, Some(3)));
    let variables = vec![("KLAMM_DISCOVERY_TIMEOUT_MS".to_owned(), "3s".to_owned())];
    let error = Plan::new(variables, &Files(&[])).err().unwrap();
    assert!(format!("{error:#}").contains("milliseconds, not `3s`"), "{error:#}");
}

#[test]
fn the_controller_stays_on_loopback_unless_it_is_safe_to_open() {
    let obstacle = |variables: &str| discovery(variables).unwrap().obstacle.unwrap_or_default();
    let secured = "KAFKA_LISTENERS=PLAINTEXT://:1,OUT://:2 \
                   KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,OUT:SSL";
    assert!(obstacle(secured).contains("secured listeners"));
    let (required, own) = ("KAFKA_SSL_CLIENT_AUTH=required", "KAFKA_LISTENER_NAME_CONTROLLER_SSL");
    for (controller, is_open) in [
        ("PLAINTEXT".to_owned(), false),
        ("SSL".to_owned(), false),
        ("SSL KAFKA_SSL_CLIENT_AUTH=requested".to_owned(), false),
        (format!("SSL {required} {own}_CLIENT_AUTH=none"), false),
        (format!("SSL {required}"), true),
        (format!("SSL {own}_CLIENT_AUTH=required"), true),
        ("SASL_SSL".to_owned(), true),
    ] {
        let found = obstacle(&format!("{secured},CONTROLLER:{controller}"));
        assert_eq!(found.is_empty(), is_open, "{controller}");
    }
    let placeholder = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=${env:MAP}";
    assert!(obstacle(placeholder).contains("secured listeners"));
    let authorizer = "KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer";
    assert!(obstacle(authorizer).contains("authorizer"));
    assert_eq!(obstacle(&format!("{authorizer} KAFKA_SUPER_USERS=User:ANONYMOUS")), "");
    let open = format!("{authorizer} KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND=true");
    assert_eq!(obstacle(&open), "");
    let has_anonymous_voters = |variables: &str| discovery(variables).unwrap().has_anonymous_voters;
    assert!(has_anonymous_voters(&open) && !has_anonymous_voters(authorizer));
    assert!(!has_anonymous_voters(&format!("{open} KAFKA_KLAMM_QUORUM_ANONYMOUS_VOTERS=false")));
    assert!(obstacle(&format!("{open} {secured}")).contains("secured listeners"));
    assert!(obstacle("CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk").contains("CLUSTER_ID"));
}
