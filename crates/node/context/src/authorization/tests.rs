//! The authorizer before and after the ACLs are loaded, and its audit log.

use super::*;
use crate::testing::acls::{Rights, allow, deny};
use crate::testing::log::CapturedLog;
use protocol::topic_names::BALANCER;

fn sender(principal: &Principal) -> Sender<'_> {
    Sender { principal, host: [10, 0, 0, 7].into(), api_key: ApiKey::Produce }
}

#[tokio::test(start_paused = true)]
async fn only_super_users_are_allowed_until_the_acls_are_loaded() {
    let (admin, alice) = (Principal::user("admin"), Principal::user("alice"));
    let policy =
        Policy { super_users: [admin.clone()].into(), allow_everyone_if_no_acl_found: true };
    let rights = Rights::unloaded(Some(policy));
    let authorizer = &rights.authorizer;
    let results = |principal| {
        let (sender, write) = (sender(principal), Operation::Write);
        [
            authorizer.authorize(sender, write, Resource::Topic("t")),
            authorizer.authorize_by_resource_type(sender, write, ResourceType::Topic),
        ]
    };
    assert_eq!([results(&admin), results(&alice)], [[true; 2], [false; 2]]);
    assert!(authorizer.exempts_voter(&alice));
    rights.set([]);
    assert_eq!(results(&alice), [true; 2]);
    assert!(!authorizer.exempts_voter(&alice));
    assert!(!Rights::unloaded(Some(Policy::default())).authorizer.exempts_voter(&alice));
}

#[tokio::test(start_paused = true)]
async fn an_exempt_voter_is_warned_of_once_unless_it_is_anonymous_or_a_super_user() {
    let (admin, node) = (Principal::user("admin"), Principal::user("node-2"));
    let policy =
        Policy { super_users: [admin.clone()].into(), allow_everyone_if_no_acl_found: true };
    let (rights, log) = (Rights::unloaded(Some(policy)), CapturedLog::start());
    for principal in [&Principal::anonymous(), &admin, &node, &node] {
        assert!(rights.authorizer.exempts_voter(principal));
    }
    let [line] = &log.lines()[..] else { panic!("{:?}", log.lines()) };
    assert!(line.starts_with("WARN") && line.contains("super.users"), "{line}");
    assert!(line.ends_with(r#"principal="User:node-2""#), "{line}");
}

#[test]
fn authorized_operations_has_a_bit_for_each_allowed_operation() {
    let alice = Principal::user("alice");
    let bits = |of: &Rights, on| of.authorizer.authorized_operations(sender(&alice), on);
    let rights = Rights::default();
    rights.set([allow(Operation::Read, Resource::Topic("t"))]);
    assert_eq!(bits(&rights, Resource::Topic("t")), 1 << 3 | 1 << 8);
    assert_eq!(bits(&rights, Resource::Cluster), 0);
    // What Kafka 4.3 returns without an authorizer.
    let disabled = Rights::unloaded(None);
    assert_eq!(bits(&disabled, Resource::Topic("t")), 3_576);
    assert_eq!(bits(&disabled, Resource::Cluster), 8_096);
    assert_eq!(bits(&disabled, Resource::Group("g")), 3_400);
}

#[tokio::test(start_paused = true)]
async fn a_denial_is_logged_once_with_its_reason_and_filtering_is_not_logged() {
    let (rights, alice) = (Rights::default(), Principal::user("alice"));
    rights.set([deny(Operation::All, Resource::Group("a\nb"))]);
    let (log, authorizer) = (CapturedLog::start(), &rights.authorizer);
    for _ in 0..2 {
        assert!(!authorizer.authorize(sender(&alice), Operation::Read, Resource::Group("a\nb")));
    }
    assert!(!authorizer.authorize_silently(sender(&alice), Operation::Read, Resource::Topic("t")));
    let expected = concat!(
        r#"INFO message=denied principal="User:alice" host="10.0.0.7" operation="Read" "#,
        r#"resource="Group:a\nb" request="Produce" "#,
        r#"reason="the ACL Deny User:* All on Group:LITERAL:a\nb from *""#,
    );
    assert_eq!(log.lines(), [expected]);
    assert_eq!(authorizer.audit.denial_count(), 2);
    let other_request = Sender { api_key: ApiKey::Fetch, ..sender(&alice) };
    assert!(!authorizer.authorize(other_request, Operation::Read, Resource::Group("a\nb")));
    assert!(log.lines().last().unwrap().contains(r#"request="Fetch""#));
}

#[tokio::test(start_paused = true)]
async fn a_flood_of_denials_is_limited_and_hides_no_other_principal() {
    let (rights, log) = (Rights::default(), CapturedLog::start());
    rights.set([]);
    for (user, count) in [("mallory", 3000), ("alice", 1)] {
        for topic in (0..count).map(|index| format!("t{index}")) {
            let (principal, topic) = (Principal::user(user), Resource::Topic(&topic));
            rights.authorizer.authorize(sender(&principal), Operation::Read, topic);
        }
    }
    let denials: Vec<_> = log.lines().into_iter().filter(|it| it.contains("=denied")).collect();
    assert_eq!(denials.len(), 1024 + 2);
    assert!(denials.last().unwrap().contains("User:alice"));
}

#[tokio::test(start_paused = true)]
async fn a_grant_covers_only_its_operation_and_resource_and_ends_with_its_acl() {
    let (rights, alice, mut grants) =
        (Rights::default(), Principal::user("alice"), Grants::default());
    let mut may = |operation, resource| {
        rights.authorizer.authorize_with(&mut grants, sender(&alice), operation, resource)
    };
    rights.set([allow(Operation::Write, Resource::Topic("t"))]);
    for _ in 0..2 {
        assert!(may(Operation::Write, Resource::Topic("t")));
        assert!(!may(Operation::Read, Resource::Topic("t")));
        assert!(!may(Operation::Write, Resource::Topic("u")));
        assert!(!may(Operation::Write, Resource::TransactionalId("t")));
    }
    rights.set([]);
    assert!(!may(Operation::Write, Resource::Topic("t")));
}

#[test]
fn only_who_may_alter_the_cluster_may_write_to_the_balancers_topic() {
    let (alice, rights) = (Principal::user("alice"), Rights::default());
    let may_write = |acl| {
        rights.set([acl]);
        rights.authorizer.authorize(sender(&alice), Operation::Write, Resource::Topic(BALANCER))
    };
    assert!(!may_write(allow(Operation::Write, Resource::Topic("*"))));
    assert!(may_write(allow(Operation::Alter, Resource::Cluster)));
}
