//! The text forms of arrays, vectors and `hstore`.

use connect_api::data::{Schema, Text, Type, Value};

type Entry = (Text, Option<Text>);

/// The elements of `{a,"b c",NULL}`, `[0:1]={a,b}` or `[1,2]`. `None` for more than one dimension.
pub(super) fn array(text: &Text) -> Option<Vec<Option<Text>>> {
    let mut rest = match text.strip_suffix('}') {
        Some(array) => array.split_once('{')?.1,
        None => text.strip_prefix('[')?.strip_suffix(']')?,
    };
    if rest.starts_with('{') {
        return None;
    }
    let mut items = Vec::new();
    while !rest.is_empty() {
        items.push(take_item(text, &mut rest)?);
        rest = rest.strip_prefix(',').unwrap_or(rest);
    }
    Some(items)
}

/// The entries of `"a"=>"1", "b"=>NULL`.
pub(super) fn hstore(text: &Text) -> Option<Vec<Entry>> {
    let mut rest = text.as_str();
    let mut entries = Vec::new();
    while !rest.is_empty() {
        let key = take_item(text, &mut rest)??;
        rest = rest.strip_prefix("=>")?;
        entries.push((key, take_item(text, &mut rest)?));
        rest = rest.strip_prefix(", ").unwrap_or(rest);
    }
    Some(entries)
}

/// A map or a JSON object, in the order of Java's `HashMap`.
pub(super) fn hstore_value(mut entries: Vec<Entry>, schema: &Schema) -> Value {
    java::hash::sort(&mut entries, |entry| java::hash::string(&entry.0));
    if schema.kind != Type::String {
        return Value::Map(
            entries.into_iter().map(|(key, value)| (key.into(), value.into())).collect(),
        );
    }
    let json = |text: Option<&str>| serde_json::Value::from(text);
    let member = |(key, value): &Entry| format!("{}:{}", json(Some(key)), json(value.as_deref()));
    format!("{{{}}}", entries.iter().map(member).collect::<Vec<_>>().join(",")).into()
}

/// Takes a quoted string, or the text before a comma, from `rest`, which is a part of `text`.
fn take_item(text: &Text, rest: &mut &str) -> Option<Option<Text>> {
    let Some(quoted) = rest.strip_prefix('"') else {
        let (item, tail) = rest.split_at(rest.find(',').unwrap_or(rest.len()));
        *rest = tail;
        return Some((item != "NULL").then(|| text.slice_ref(item)));
    };
    let mut characters = quoted.chars();
    let mut item = String::new();
    loop {
        match characters.next()? {
            '"' => break,
            '\\' => item.push(characters.next()?),
            character => item.push(character),
        }
    }
    *rest = characters.as_str();
    Some(Some(item.into()))
}
