//! The metadata and the rules of a new version. They are stored, and never run.

use protocol::Collect;
use serde_json::Value;

use crate::store::{Content, Object};

/// Completes them: a version without its own has those of the `latest` one, and the subject's
/// configuration adds defaults and overrides.
pub(super) fn complete(content: &mut Content, latest: Option<&Content>, config: &Object) {
    let complete = |own: Option<Value>, inherited: Option<&Value>, noun: &str| {
        let [default, overriding] =
            ["default", "override"].map(|it| config.get(&format!("{it}{noun}")).cloned());
        [default, own.or_else(|| inherited.cloned()), overriding]
            .into_iter()
            .flatten()
            .reduce(merge)
    };
    content.metadata =
        complete(content.metadata.take(), latest.and_then(|it| it.metadata.as_ref()), "Metadata");
    content.rule_set =
        complete(content.rule_set.take(), latest.and_then(|it| it.rule_set.as_ref()), "RuleSet");
}

/// Objects are merged by key. Lists are joined, and a later rule replaces one of the same name.
fn merge(earlier: Value, later: Value) -> Value {
    match (earlier, later) {
        (Value::Object(mut all), Value::Object(later)) => {
            for (name, value) in later {
                let merged = merge(all.remove(&name).unwrap_or_default(), value);
                all.insert(name, merged);
            }
            all.into()
        }
        (Value::Array(mut all), Value::Array(later)) => {
            let identity = |item: &Value| item.get("name").unwrap_or(item).to_string();
            let replaced = later.iter().map(identity).collect_set();
            all.retain(|item| !replaced.contains(&identity(item)));
            [all, later].concat().into()
        }
        (earlier, Value::Null) => earlier,
        (_, later) => later,
    }
}
