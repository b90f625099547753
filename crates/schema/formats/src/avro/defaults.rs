//! Checks that the default of a field is a value of its type, as Java does: any string counts as a
//! symbol or as bytes, and any branch of a union may match.

use super::{Field, Kind, Node, NodeId};
use crate::json::Json;
use crate::limits::Budget;
use crate::{Result, SchemaError};

pub(super) fn check_default(nodes: &[Node], field: &Field, budget: &mut Budget) -> Result<()> {
    match &field.default {
        Some(default) if !is_valid(nodes, field.node, default, budget)? => {
            let (name, kind) = (&field.name, nodes[field.node].name());
            Err(SchemaError::new(match nodes[field.node].kind {
                Kind::Pending { .. } => format!("field {name}: {kind} is not defined before it"),
                _ => format!("field {name}: the default {default} is not a valid {kind}"),
            }))
        }
        _ => Ok(()),
    }
}

fn is_valid(nodes: &[Node], id: NodeId, value: &Json, budget: &mut Budget) -> Result<bool> {
    budget.enter()?;
    let is_valid = match (&nodes[id].kind, value) {
        (Kind::Primitive("int"), _) => value.as_integer::<i32>().is_some(),
        (Kind::Primitive("long"), _) => value.as_integer::<i64>().is_some(),
        (Kind::Primitive("null"), Json::Null)
        | (Kind::Primitive("boolean"), Json::Bool(_))
        | (Kind::Primitive("float" | "double"), Json::Integer(_) | Json::Decimal(_))
        | (
            Kind::Primitive("string" | "bytes") | Kind::Enum { .. } | Kind::Fixed(_),
            Json::Text(_),
        )
        | (Kind::Pending { is_enclosing: false, .. }, Json::Object(_)) => true,
        (Kind::Pending { name, .. }, Json::Object(_)) => {
            return Err(SchemaError::new(format!("a default in {name} cannot be such a record")));
        }
        (Kind::Array(items), Json::Array(elements)) => {
            are_valid(nodes, elements.iter().map(|it| (*items, Some(it))), budget)?
        }
        (Kind::Map(values), Json::Object(members)) => {
            are_valid(nodes, members.iter().map(|(_, it)| (*values, Some(it))), budget)?
        }
        (Kind::Record { fields, .. }, Json::Object(members)) => {
            budget.spend(fields.len() * members.len() / 16)?;
            let values =
                fields.iter().map(|it| (it.node, value.get(&it.name).or(it.default.as_ref())));
            are_valid(nodes, values, budget)?
        }
        (Kind::Union(branches), _) => {
            let mut verdicts = branches.iter().map(|it| is_valid(nodes, *it, value, budget));
            verdicts.find(|verdict| *verdict != Ok(false)).unwrap_or(Ok(false))?
        }
        _ => false,
    };
    budget.leave();
    Ok(is_valid)
}

fn are_valid<'a>(
    nodes: &[Node],
    values: impl Iterator<Item = (NodeId, Option<&'a Json>)>,
    budget: &mut Budget,
) -> Result<bool> {
    let mut verdicts =
        values.map(|(id, value)| value.map_or(Ok(false), |it| is_valid(nodes, id, it, budget)));
    verdicts.find(|verdict| *verdict != Ok(true)).unwrap_or(Ok(true))
}
