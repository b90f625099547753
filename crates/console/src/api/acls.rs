//! The list of ACLs.

use axum::Json;
use axum::extract::Query;
use client::ErrorCode;
use client::admin::{AclBinding, AclFilter};
use serde::Serialize;
use serde_json::{Value, json};

use crate::error::Result;
use crate::http::Caller;
use crate::http::list::ListQuery;

/// The order of the fields is the default order of the list.
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
struct AclRow {
    principal: String,
    resource_type: &'static str,
    resource_name: String,
    pattern_type: &'static str,
    operation: &'static str,
    permission: &'static str,
    host: String,
}

pub(super) async fn list(caller: Caller, Query(list): Query<ListQuery>) -> Result<Json<Value>> {
    // Fails at once if the cluster has never responded.
    caller.monitor.topology().await?;
    let acls = match caller.clients.admin.describe_acls(&AclFilter::default()).await {
        Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => None,
        described => Some(described?),
    };
    let has_authorizer = acls.is_some();
    let acls = acls.into_iter().flatten();
    let acls = acls.filter(|acl| list.matches(&acl.principal) || list.matches(&acl.resource_name));
    let page = list.page(acls.map(AclRow::of).collect(), |a, b| match list.sort.as_str() {
        "resource" => (&a.resource_name, a).cmp(&(&b.resource_name, b)),
        "operation" => (a.operation, a).cmp(&(b.operation, b)),
        _ => a.cmp(b),
    });
    let mut response = json!(page.with_command(caller.settings.command("acls", &["--list"])));
    response["hasAuthorizer"] = has_authorizer.into();
    Ok(Json(response))
}

impl AclRow {
    fn of(acl: AclBinding) -> Self {
        Self {
            principal: acl.principal,
            resource_type: acl.resource_type.name(),
            resource_name: acl.resource_name,
            pattern_type: acl.pattern_type.name(),
            operation: acl.operation.name(),
            permission: acl.permission.name(),
            host: acl.host,
        }
    }
}
