//! Removes the values of masked and excluded fields from [`EXTRA_FIELD`], where a converter has put
//! their exact form.

use std::collections::BTreeMap;

use connect_api::data::{EXTRA_FIELD, Struct, Value};
use serde_json::value::RawValue;

/// The struct without the extra values at or below the fields of these names.
pub(super) fn without<'a>(source: Struct, names: impl Iterator<Item = &'a str> + Clone) -> Struct {
    let Some(index) = source.schema().field_index(EXTRA_FIELD) else { return source };
    let (schema, mut values) = (source.schema().clone(), source.into_values());
    let parsed = values[index].as_str().map(serde_json::from_str::<BTreeMap<String, &RawValue>>);
    if let Some(Ok(mut entries)) = parsed {
        entries.retain(|pointer, _| !names.clone().any(|name| is_within(pointer, name)));
        let text = serde_json::to_string(&entries).ok().filter(|_| !entries.is_empty());
        values[index] = Value::from(text);
    }
    Struct::new(schema, values)
}

/// `Flatten` joins names with any delimiter, so a separator in the pointer matches any character.
fn is_within(pointer: &str, name: &str) -> bool {
    let path = pointer.replace("~1", "/").replace("~0", "~");
    let mut path = path.chars().skip(1);
    name.chars().all(|wanted| path.next().is_some_and(|it| it == wanted || it == '/'))
        && path.next().is_none_or(|it| it == '/')
}

#[cfg(test)]
mod tests {
    use connect_api::data::{Field, Schema, Type};

    use super::*;

    #[test]
    fn the_extra_values_of_a_hidden_field_are_removed() {
        let field = Field::new(EXTRA_FIELD, Schema::optional(Type::String));
        let schema = Schema::required(Type::Struct(vec![field]));
        let all = r#"{"/card":1,"/cards":2,"/pay/sum/0":3,"/user/password":4}"#;
        let left = |names: &[&str]| {
            let source = Struct::new(schema.clone(), vec![all.into()]);
            without(source, names.iter().copied()).into_values().remove(0)
        };
        assert_eq!(left(&["card", "pay", "user.password"]), r#"{"/cards":2}"#.into());
        assert_eq!(left(&["card", "cards", "pay", "user"]), Value::Null);
        assert_eq!(left(&["car", "cardinal"]), all.into());
    }
}
