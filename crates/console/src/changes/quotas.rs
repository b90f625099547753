//! Setting and removing the quotas of a user, a client id or an IP address.

use std::borrow::Cow;
use std::collections::BTreeMap;

use client::Error;
use client::admin::{ClientQuotaEntity, QuotaMatch, QuotaOp};
use inspection::topic_settings::without_units;
use protocol::generated::AlterClientQuotasRequest;
use protocol::generated::alter_client_quotas_request::{EntityData, EntryData, OpData};
use serde::Deserialize;

use super::plan::{Difference, Plan, Preview};
use super::requests::{only, validate};
use crate::error::{ApiError, Result};
use crate::http::Caller;

/// The types of an entity, and their options in `klamm configs` for a name and for the default.
const TYPES: [(&str, &str, &str); 3] = [
    ("user", "--user", "--user-defaults"),
    ("client-id", "--client", "--client-defaults"),
    ("ip", "--ip", "--ip-defaults"),
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Edit {
    /// Names by type; null stands for the default.
    entity: BTreeMap<String, Option<String>>,
    /// Null removes the quota.
    values: BTreeMap<String, Option<String>>,
}

pub(super) async fn edit(caller: &Caller, Edit { entity, values }: Edit) -> Result<Plan> {
    let entity = ClientQuotaEntity(entity);
    let (mut names, mut filter, mut arguments) = (Vec::new(), Vec::new(), vec!["--alter"]);
    for (kind, option, default_option) in TYPES {
        match entity.0.get(kind) {
            Some(Some(name)) if !name.is_empty() => {
                names.push(format!("{kind} {name}"));
                filter.push((kind, QuotaMatch::Exact(name.clone())));
                arguments.extend([option, name.as_str()]);
            }
            Some(None) => {
                names.push(format!("the default {kind}"));
                filter.push((kind, QuotaMatch::Default));
                arguments.push(default_option);
            }
            _ => {}
        }
    }
    if names.is_empty() || names.len() < entity.0.len() {
        return Err(ApiError::bad_request("name a user, a client id, both, or an IP address"));
    }
    let admin = caller.clients.admin.clone();
    let current = admin.describe_client_quotas(&filter, true).await?;
    let current = current.into_values().next().unwrap_or_default();
    let operations = operations(&current, values)?;
    if operations.is_empty() {
        return Ok(Plan::unneeded("there is no quota to change"));
    }
    check(caller, &entity, &operations).await?;

    let (mut rows, mut set, mut deleted) = (Vec::new(), Vec::new(), Vec::new());
    for (key, value) in &operations {
        let (before, after) =
            (current.get(key).map(f64::to_string), value.map(|it| it.to_string()));
        match &after {
            Some(value) => set.push(format!("{key}={value}")),
            None => deleted.push(key.clone()),
        }
        rows.push(Difference { subject: key.clone(), before, after });
    }
    let (set, deleted) = (set.join(","), deleted.join(","));
    for (option, list) in [("--add-config", &set), ("--delete-config", &deleted)] {
        if !list.is_empty() {
            arguments.extend([option, list.as_str()]);
        }
    }
    let command = caller.settings.command("configs", &arguments);
    let mut preview = Preview::new(format!("Set quotas of {}", names.join(" and ")), rows, command);
    if entity.0.values().any(Option::is_none) {
        preview.warn("A default applies to every client without a more specific quota.");
    }
    let changes = BTreeMap::from([(entity, operations)]);
    Ok(preview.executed_by(async move { only(admin.alter_client_quotas(&changes).await) }))
}

/// The values that differ from the current ones.
fn operations(
    current: &BTreeMap<String, f64>,
    values: BTreeMap<String, Option<String>>,
) -> Result<Vec<QuotaOp>> {
    let mut operations = Vec::new();
    for (key, text) in values {
        let invalid = || ApiError::bad_request(format!("{key} must be a number above 0"));
        let parse = |text: String| {
            // The pages print a rate as `10.0 MiB/s`.
            let number = without_units(&key, text.trim().trim_end_matches("/s"))
                .ok()?
                .trim()
                .parse::<f64>()
                .ok();
            number.filter(|it| it.is_finite() && *it > 0.0)
        };
        let value = text.map(|text| parse(text).ok_or_else(invalid)).transpose()?;
        if value != current.get(&key).copied() {
            operations.push((key, value));
        }
    }
    Ok(operations)
}

/// Has the cluster validate the operations, and the permission for them.
async fn check(caller: &Caller, entity: &ClientQuotaEntity, operations: &[QuotaOp]) -> Result<()> {
    let parts = entity.0.iter().map(|(kind, name)| EntityData {
        entity_type: kind.into(),
        entity_name: name.as_ref().map(Cow::from),
    });
    let ops = operations.iter().map(|(key, value)| OpData {
        key: key.into(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
    });
    let entries = vec![EntryData { entity: parts.collect(), ops: ops.collect() }];
    let request = AlterClientQuotasRequest { entries, validate_only: true };
    for entry in validate(caller, None, &request).await?.decode()?.entries {
        Error::check(entry.error_code, entry.error_message.as_deref())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_valid_values_that_differ_are_sent() {
        let current = BTreeMap::from([("set".to_owned(), 5.0)]);
        let count = |key: &str, value: Option<&str>| {
            let values = BTreeMap::from([(key.to_owned(), value.map(str::to_owned))]);
            operations(&current, values).ok().map(|operations| operations.len())
        };
        assert_eq!([count("set", Some("5.0")), count("unset", None)], [Some(0); 2]);
        assert_eq!([count("set", Some("6")), count("set", None)], [Some(1); 2]);
        assert_eq!(count("producer_byte_rate", Some("10.0 MiB/s")), Some(1));
        for invalid in ["", "0", "NaN", "inf", "1 MB"] {
            assert_eq!(count("set", Some(invalid)), None, "{invalid}");
        }
    }
}
