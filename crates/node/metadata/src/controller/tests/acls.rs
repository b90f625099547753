//! Creating and deleting ACLs, and what the image then finds.

use security::acl::{
    AclBinding, AclFilter, Operation, PatternFilter, PatternType, Permission, ResourceType,
};

use super::*;

fn acl(name: &str, pattern_type: PatternType) -> AclBinding {
    AclBinding {
        resource_type: ResourceType::Topic,
        resource_name: name.to_owned(),
        pattern_type,
        principal: "User:alice".to_owned(),
        host: "*".to_owned(),
        operation: Operation::Read,
        permission: Permission::Allow,
    }
}

fn literal(name: &str) -> AclBinding {
    acl(name, PatternType::Literal)
}

fn create(
    node: &mut Node,
    acls: impl IntoIterator<Item = AclBinding>,
) -> Vec<Result<bool, ErrorCode>> {
    let acls: Vec<_> = acls.into_iter().map(Ok).collect();
    let controller = Controller::new(&node.state, &node.settings, &Rules);
    let outcome = controller.create_acls(&acls, &mut node.random);
    node.append(&outcome.records);
    outcome.response.into_iter().map(|result| result.map_err(|error| error.code)).collect()
}

/// The names of the ACLs that each filter has matched.
fn delete(node: &mut Node, filters: &[AclFilter]) -> Result<Vec<Vec<String>>, ErrorCode> {
    let filters: Vec<_> = filters.iter().cloned().map(Ok).collect();
    let outcome = node.controller().delete_acls(&filters).map_err(|error| error.code)?;
    node.append(&outcome.records);
    let names = |it: AclDeletion| it.unwrap().iter().map(|acl| acl.resource_name.clone()).collect();
    Ok(outcome.response.into_iter().map(names).collect())
}

#[test]
fn an_acl_is_stored_once_however_often_it_is_created() {
    let mut node = Node::at(30);
    assert_eq!(create(&mut node, [literal("a"), literal("a")]), [Ok(true), Ok(false)]);
    assert_eq!(create(&mut node, [literal("a"), literal("b")]), [Ok(false), Ok(true)]);
    assert_eq!(node.image().acls().count(), 2);
}

#[test]
fn an_invalid_acl_fails_alone_and_address_ranges_need_metadata_version_4_4() {
    let from = |host: &str| AclBinding { host: host.to_owned(), ..literal("a") };
    let acls = [literal(""), from("10.0.0.0/8"), from("10.0.0.0/33"), literal("a")];
    let (invalid, unsupported) =
        (Err(ErrorCode::INVALID_REQUEST), Err(ErrorCode::UNSUPPORTED_VERSION));
    assert_eq!(
        create(&mut Node::at(31), acls.clone()),
        [invalid, unsupported, unsupported, Ok(true)]
    );
    assert_eq!(create(&mut Node::at(32), acls), [invalid, Ok(true), invalid, Ok(true)]);
}

#[test]
fn filters_that_overlap_each_report_an_acl_and_remove_it_once() {
    let mut node = Node::at(30);
    let group = AclBinding { resource_type: ResourceType::Group, ..literal("ab") };
    let prefix = acl("a", PatternType::Prefixed);
    create(&mut node, [literal("*"), literal("a"), prefix, literal("ab"), literal("b"), group]);
    let named = |pattern| AclFilter {
        resource_type: Some(ResourceType::Topic),
        resource_name: Some("ab".to_owned()),
        pattern,
        ..AclFilter::default()
    };
    let deleted = delete(&mut node, &[named(PatternFilter::Any), named(PatternFilter::Match)]);
    assert_eq!(deleted.unwrap(), [vec!["ab"], vec!["*", "a", "ab"]]);
    assert!(!node.image().acls().set().contains(&literal("ab")));
    assert_eq!(delete(&mut node, &[AclFilter::default()]).unwrap(), [["a", "b", "ab"]]);
    assert_eq!(node.image().acls().count(), 0);
}

#[test]
fn a_request_for_more_than_10_000_records_changes_nothing() {
    let mut node = Node::at(30);
    let acls = |count: usize| (0..count).map(|index| literal(&index.to_string()));
    let results = create(&mut node, acls(10_001));
    assert!(results.iter().all(|result| *result == Err(ErrorCode::POLICY_VIOLATION)));
    assert_eq!(node.image().acls().count(), 0);
    create(&mut node, acls(10_000));
    let repeated = vec![AclFilter::default(); 11];
    assert_eq!(delete(&mut node, &repeated), Err(ErrorCode::INVALID_REQUEST));
    create(&mut node, [literal("one more")]);
    assert_eq!(delete(&mut node, &[AclFilter::default()]), Err(ErrorCode::INVALID_REQUEST));
    assert_eq!(node.image().acls().count(), 10_001);
}

#[test]
fn exact_filters_read_only_their_acls_and_too_many_broad_ones_change_nothing() {
    let mut node = Node::at(30);
    let of_user = |index| AclBinding { principal: format!("User:{index}"), ..literal("t") };
    create(&mut node, (0..3000).map(of_user));
    let broad = AclFilter { operation: Some(Operation::Alter), ..AclFilter::default() };
    assert_eq!(delete(&mut node, &vec![broad; 1000]), Err(ErrorCode::INVALID_REQUEST));
    let exact: Vec<AclFilter> = (0..3000).map(|index| of_user(index).into()).collect();
    assert_eq!(delete(&mut node, &exact), Ok(vec![vec!["t".to_owned()]; 3000]));
}
