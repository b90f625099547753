//! Access control lists (KIP-140). A cluster without an authorizer fails these calls with
//! `SECURITY_DISABLED`.
//!
//! Invariant: an ACL that this version cannot represent is an error, so no list is ever incomplete.

use std::borrow::Cow;

use protocol::Collect;
use protocol::generated::create_acls_request::AclCreation;
use protocol::generated::delete_acls_request::DeleteAclsFilter;
use protocol::generated::delete_acls_response::DeleteAclsFilterResult;
use protocol::generated::{CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest};
use security::acl::{
    ANY_CODE, AclBinding, AclFilter, Operation, PatternType, Permission, ResourceType,
};

use super::call::Call;
use super::retry::Attempt;
use super::{Admin, Outcomes};
use crate::{Error, ErrorKind, Result};

impl Admin {
    /// Creates ACLs. Creating an ACL that exists succeeds and changes nothing. Brokers apply the
    /// change shortly after the call returns.
    ///
    /// ```no_run
    /// use klamm_client::admin::{AclBinding, AclOperation, AclPermission};
    /// use klamm_client::admin::{PatternType, ResourceType};
    ///
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// let acl = AclBinding {
    ///     resource_type: ResourceType::Topic,
    ///     resource_name: "orders-".to_owned(),
    ///     pattern_type: PatternType::Prefixed,
    ///     principal: "User:alice".to_owned(),
    ///     host: "*".to_owned(),
    ///     operation: AclOperation::Read,
    ///     permission: AclPermission::Allow,
    /// };
    /// admin.create_acls(&[acl]).await.into_values().collect()
    /// # }
    /// ```
    #[must_use = "each item may have failed"]
    pub async fn create_acls(&self, acls: &[AclBinding]) -> Outcomes<AclBinding> {
        let send = |attempt: Attempt, acls: Vec<AclBinding>| async move {
            let request = CreateAclsRequest { creations: acls.iter().map(creation).collect() };
            let response = attempt.send(&request, 3).await?;
            let results = response.decode()?.results.into_iter();
            let outcomes =
                results.map(|it| Error::check(it.error_code, it.error_message.as_deref()));
            Ok(acls.iter().cloned().zip(outcomes).collect_map())
        };
        let call = Call::change("createAcls").served_by_controllers();
        let items = self.broker_or_active_controller().for_all(acls.iter().cloned());
        self.call_each(call, items, send).await
    }

    /// The ACLs that a filter selects, sorted by resource pattern.
    ///
    /// ```no_run
    /// # use klamm_client::admin::AclFilter;
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// let filter = AclFilter { principal: Some("User:alice".to_owned()), ..AclFilter::default() };
    /// for acl in admin.describe_acls(&filter).await? {
    ///     println!("{acl}");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// When the cluster rejects the request or does not respond in time.
    pub async fn describe_acls(&self, filter: &AclFilter) -> Result<Vec<AclBinding>> {
        let filter = wire_filter(filter);
        let request = &DescribeAclsRequest {
            resource_type_filter: filter.resource_type_filter,
            resource_name_filter: filter.resource_name_filter,
            pattern_type_filter: filter.pattern_type_filter,
            principal_filter: filter.principal_filter,
            host_filter: filter.host_filter,
            operation: filter.operation,
            permission_type: filter.permission_type,
        };
        let send = |attempt: Attempt| async move {
            let response = attempt.send(request, 3).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())?;
            let acls = response.resources.iter().flat_map(|resource| {
                resource.acls.iter().map(move |acl| {
                    let pattern = (resource.resource_type, resource.pattern_type);
                    let entry = (acl.operation, acl.permission_type);
                    binding(pattern, &resource.resource_name, &acl.principal, &acl.host, entry)
                })
            });
            sorted(acls)
        };
        let call = Call::idempotent("describeAcls").served_by_controllers();
        self.call(call, self.broker_or_active_controller(), send).await
    }

    /// Deletes the ACLs that the filters select, and returns those of each filter. The default
    /// filter selects all ACLs.
    ///
    /// ```no_run
    /// # use klamm_client::admin::AclFilter;
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// let filter = AclFilter { principal: Some("User:alice".to_owned()), ..AclFilter::default() };
    /// for deleted in admin.delete_acls(&[filter]).await.into_values() {
    ///     println!("deleted {} ACLs", deleted?.len());
    /// }
    /// # Ok(())
    /// # }
    /// ```
    #[must_use = "each item may have failed"]
    pub async fn delete_acls(&self, filters: &[AclFilter]) -> Outcomes<AclFilter, Vec<AclBinding>> {
        let send = |attempt: Attempt, filters: Vec<AclFilter>| async move {
            let request = DeleteAclsRequest { filters: filters.iter().map(wire_filter).collect() };
            let response = attempt.send(&request, 3).await?;
            let response = response.decode()?;
            Ok(filters
                .iter()
                .cloned()
                .zip(response.filter_results.iter().map(deleted))
                .collect_map())
        };
        let call = Call::change("deleteAcls").served_by_controllers();
        let items = self.broker_or_active_controller().for_all(filters.iter().cloned());
        self.call_each(call, items, send).await
    }
}

fn creation(acl: &AclBinding) -> AclCreation<'_> {
    AclCreation {
        resource_type: acl.resource_type.code(),
        resource_name: acl.resource_name.as_str().into(),
        resource_pattern_type: acl.pattern_type.code(),
        principal: acl.principal.as_str().into(),
        host: acl.host.as_str().into(),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    }
}

fn wire_filter(filter: &AclFilter) -> DeleteAclsFilter<'_> {
    DeleteAclsFilter {
        resource_type_filter: filter.resource_type.map_or(ANY_CODE, ResourceType::code),
        resource_name_filter: filter.resource_name.as_ref().map(Cow::from),
        pattern_type_filter: filter.pattern.code(),
        principal_filter: filter.principal.as_ref().map(Cow::from),
        host_filter: filter.host.as_ref().map(Cow::from),
        operation: filter.operation.map_or(ANY_CODE, Operation::code),
        permission_type: filter.permission.map_or(ANY_CODE, Permission::code),
    }
}

fn deleted(result: &DeleteAclsFilterResult<'_>) -> Result<Vec<AclBinding>> {
    Error::check(result.error_code, result.error_message.as_deref())?;
    sorted(result.matching_acls.iter().map(|acl| {
        Error::check(acl.error_code, acl.error_message.as_deref())?;
        let pattern = (acl.resource_type, acl.pattern_type);
        let entry = (acl.operation, acl.permission_type);
        binding(pattern, &acl.resource_name, &acl.principal, &acl.host, entry)
    }))
}

fn binding(
    (resource_type, pattern_type): (i8, i8),
    resource_name: &str,
    principal: &str,
    host: &str,
    (operation, permission): (i8, i8),
) -> Result<AclBinding> {
    let unknown = |what: &str, code: i8| {
        Error::new(ErrorKind::Malformed, format!("An ACL has the unknown {what} {code}."))
    };
    Ok(AclBinding {
        resource_type: ResourceType::from_code(resource_type)
            .ok_or_else(|| unknown("resource type", resource_type))?,
        resource_name: resource_name.to_owned(),
        pattern_type: PatternType::from_code(pattern_type)
            .ok_or_else(|| unknown("pattern type", pattern_type))?,
        principal: principal.to_owned(),
        host: host.to_owned(),
        operation: Operation::from_code(operation)
            .ok_or_else(|| unknown("operation", operation))?,
        permission: Permission::from_code(permission)
            .ok_or_else(|| unknown("permission type", permission))?,
    })
}

fn sorted(acls: impl Iterator<Item = Result<AclBinding>>) -> Result<Vec<AclBinding>> {
    let mut acls = acls.collect::<Result<Vec<_>>>()?;
    acls.sort_unstable();
    Ok(acls)
}

#[cfg(test)]
mod tests {
    use protocol::ErrorCode;
    use protocol::generated::create_acls_response::AclCreationResult;
    use protocol::generated::delete_acls_response::DeleteAclsMatchingAcl;
    use protocol::generated::describe_acls_response::{AclDescription, DescribeAclsResource};
    use protocol::generated::{
        CreateAclsResponse, DeleteAclsResponse, DescribeAclsResponse, RequestBody, ResponseBody,
    };

    use super::*;
    use crate::mock_node::{self, Reaction};

    async fn admin(
        mut respond: impl FnMut(&RequestBody<'_>) -> ResponseBody<'static> + Send + 'static,
    ) -> Admin {
        let cluster = mock_node::cluster(move |request| Reaction::Answer(respond(request)));
        Admin::new(&cluster.await).unwrap()
    }

    fn reading(topic: &str) -> AclBinding {
        binding((2, 4), topic, "User:alice", "*", (3, 3)).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn results_belong_to_the_acls_at_their_positions() {
        let admin = admin(|request| {
            let RequestBody::CreateAcls(request) = request else { panic!("{request:?}") };
            let results = request.creations.iter().map(|it| AclCreationResult {
                error_code: match &*it.resource_name {
                    "" => ErrorCode::INVALID_REQUEST,
                    _ => ErrorCode::NONE,
                },
                error_message: None,
            });
            let response = CreateAclsResponse { throttle_time_ms: 0, results: results.collect() };
            ResponseBody::CreateAcls(response)
        });
        let outcomes = admin.await.create_acls(&["b", "", "a", "b"].map(reading)).await;
        let code = |topic| outcomes[&reading(topic)].as_ref().err().and_then(Error::code);
        assert_eq!(["a", "b", ""].map(code), [None, None, Some(ErrorCode::INVALID_REQUEST)]);
    }

    #[tokio::test(start_paused = true)]
    async fn an_unknown_operation_fails_the_description() {
        let mut operations = [3, 99].into_iter();
        let admin = admin(move |_| {
            let acl = AclDescription {
                principal: "User:alice".into(),
                host: "*".into(),
                operation: operations.next().unwrap(),
                permission_type: 3,
            };
            let resource = |name: &'static str| DescribeAclsResource {
                resource_type: 2,
                resource_name: name.into(),
                pattern_type: 4,
                acls: vec![acl.clone()],
            };
            let resources = vec![resource("b"), resource("a")];
            ResponseBody::DescribeAcls(DescribeAclsResponse { resources, ..Default::default() })
        });
        let (admin, all) = (admin.await, AclFilter::default());
        assert_eq!(admin.describe_acls(&all).await.unwrap(), ["a", "b"].map(reading));
        assert_eq!(admin.describe_acls(&all).await.unwrap_err().kind(), ErrorKind::Malformed);
    }

    #[tokio::test(start_paused = true)]
    async fn an_acl_that_was_not_deleted_fails_its_filter() {
        let admin = admin(|request| {
            let RequestBody::DeleteAcls(request) = request else { panic!("{request:?}") };
            let results = request.filters.iter().map(|filter| {
                let name = filter.resource_name_filter.as_deref().unwrap();
                let acl = DeleteAclsMatchingAcl {
                    error_code: match name {
                        "kept" => ErrorCode::UNKNOWN_SERVER_ERROR,
                        _ => ErrorCode::NONE,
                    },
                    error_message: None,
                    resource_type: filter.resource_type_filter,
                    resource_name: name.to_owned().into(),
                    pattern_type: filter.pattern_type_filter,
                    principal: "User:alice".into(),
                    host: "*".into(),
                    operation: filter.operation,
                    permission_type: filter.permission_type,
                };
                DeleteAclsFilterResult { matching_acls: vec![acl], ..Default::default() }
            });
            let filter_results = results.collect();
            ResponseBody::DeleteAcls(DeleteAclsResponse { throttle_time_ms: 0, filter_results })
        });
        let filters = ["kept", "gone"].map(|topic| AclFilter::from(reading(topic)));
        let outcomes = admin.await.delete_acls(&filters).await;
        let kept = outcomes[&filters[0]].as_ref().unwrap_err();
        assert_eq!(kept.code(), Some(ErrorCode::UNKNOWN_SERVER_ERROR));
        assert_eq!(outcomes[&filters[1]].as_ref().unwrap(), &[reading("gone")]);
    }
}
