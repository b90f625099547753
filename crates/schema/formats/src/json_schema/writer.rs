//! A set of values that a writer may produce, as a conjunction of subschemas.
//!
//! Invariant: a constraint may be left out, but never added. So the set may be too large, which can
//! only make a proof fail.

use std::collections::HashSet;
use std::rc::Rc;

use serde_json::Value;

use super::index::{Index, Key, key};

/// The types of JSON, with numbers divided so that `integer` is one of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Type {
    Object,
    Array,
    String,
    Integer,
    Fraction,
    Boolean,
    Null,
}

#[derive(Clone)]
pub(super) struct Writer<'a> {
    pub(super) types: Vec<Type>,
    /// Each value satisfies the keywords of all of these. They include each other's parts.
    pub(super) schemas: Vec<&'a Value>,
    /// No value satisfies any of these.
    pub(super) excluded: Vec<&'a Value>,
    /// Each value is in a case of each of these.
    pub(super) choices: Vec<Choice<'a>>,
}

#[derive(Clone)]
pub(super) enum Choice<'a> {
    AnyOf(Rc<[&'a Value]>),
    OneOf(&'a [Value]),
    /// The subschema that has the `if`.
    If(&'a Value),
}

/// Equal for writers that were built from the same subschemas.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct WriterKey(Vec<Type>, [Vec<Key>; 3]);

impl Type {
    const ALL: [Self; 7] = [
        Self::Object,
        Self::Array,
        Self::String,
        Self::Integer,
        Self::Fraction,
        Self::Boolean,
        Self::Null,
    ];

    pub(super) fn of(value: &Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(_) => Self::Boolean,
            Value::Number(number) if number.as_f64().is_some_and(|it| it.fract() == 0.0) => {
                Self::Integer
            }
            Value::Number(_) => Self::Fraction,
            Value::String(_) => Self::String,
            Value::Array(_) => Self::Array,
            Value::Object(_) => Self::Object,
        }
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Object => "object",
            Self::Array => "array",
            Self::String => "string",
            Self::Integer => "integer",
            Self::Fraction => "number",
            Self::Boolean => "boolean",
            Self::Null => "null",
        }
    }

    /// Whether the subschema's own `type` allows it.
    pub(super) fn is_allowed_by<'a>(self, index: &Index<'a>, schema: &'a Value) -> bool {
        let is_named =
            |name: &Value| *name == self.name() || self == Self::Integer && *name == "number";
        match index.get(schema, "type") {
            Some(Value::Array(names)) => names.iter().any(is_named),
            Some(name) => is_named(name),
            None => *schema != false,
        }
    }
}

impl<'a> Writer<'a> {
    /// The values that satisfy all of these.
    pub(super) fn of(index: &Index<'a>, schemas: impl IntoIterator<Item = &'a Value>) -> Self {
        let types = Type::ALL.to_vec();
        Self { types, schemas: Vec::new(), excluded: Vec::new(), choices: Vec::new() }
            .and(index, schemas)
    }

    pub(super) fn and(
        mut self,
        index: &Index<'a>,
        schemas: impl IntoIterator<Item = &'a Value>,
    ) -> Self {
        let mut seen: HashSet<Key> = self.schemas.iter().map(|it| key(it)).collect();
        for schema in schemas.into_iter().flat_map(|it| index.closure(it)) {
            if !seen.insert(key(schema)) {
                continue;
            }
            self.types.retain(|it| it.is_allowed_by(index, schema));
            self.schemas.push(schema);
            self.excluded.extend(index.get(schema, "not"));
            let (any, one) = (index.list(schema, "anyOf"), index.list(schema, "oneOf"));
            self.choices.extend((!any.is_empty()).then(|| Choice::AnyOf(any.iter().collect())));
            self.choices.extend((!one.is_empty()).then_some(Choice::OneOf(one)));
            self.choices.extend(index.get(schema, "if").map(|_| Choice::If(schema)));
        }
        self
    }

    pub(super) fn but_not(mut self, schemas: impl IntoIterator<Item = &'a Value>) -> Self {
        self.excluded.extend(schemas);
        self
    }

    pub(super) fn of_type(&self, kind: Type) -> Self {
        Self {
            types: self.types.iter().copied().filter(|it| *it == kind).collect(),
            ..self.clone()
        }
    }

    /// The values of a keyword in all its subschemas.
    pub(super) fn all<'b>(
        &'b self,
        index: &'b Index<'a>,
        keyword: &'b str,
    ) -> impl Iterator<Item = &'a Value> + use<'a, 'b> {
        self.schemas.iter().filter_map(move |schema| index.get(schema, keyword))
    }

    /// The cases of the first choice, which together have all its values.
    pub(super) fn cases(&self, index: &Index<'a>) -> Option<impl Iterator<Item = Self>> {
        let count = match self.choices.first()? {
            Choice::AnyOf(branches) => branches.len(),
            Choice::OneOf(branches) => branches.len(),
            Choice::If(_) => 2,
        };
        Some((0..count).map(move |case| self.case(index, 0, case)))
    }

    /// The values in one case of the choice at this position.
    pub(super) fn case(&self, index: &Index<'a>, choice: usize, case: usize) -> Self {
        let mut base = self.clone();
        match base.choices.remove(choice) {
            Choice::AnyOf(branches) => base.and(index, [branches[case]]),
            Choice::OneOf(branches) => {
                let others = branches[..case].iter().chain(&branches[case + 1..]);
                base.and(index, [&branches[case]]).but_not(others)
            }
            Choice::If(schema) => {
                let [condition, then, otherwise] =
                    ["if", "then", "else"].map(|it| index.get(schema, it));
                match case {
                    0 => base.and(index, condition.into_iter().chain(then)),
                    _ => base.and(index, otherwise).but_not(condition),
                }
            }
        }
    }

    pub(super) fn key(&self) -> WriterKey {
        let keys = |schemas: &[&Value]| schemas.iter().map(|it| key(it)).collect();
        let choices = self.choices.iter().flat_map(|choice| match choice {
            Choice::AnyOf(branches) => [keys(branches), vec![std::ptr::null()]].concat(),
            Choice::OneOf(branches) => vec![branches.as_ptr()],
            Choice::If(schema) => vec![key(schema); 2],
        });
        WriterKey(
            self.types.clone(),
            [keys(&self.schemas), keys(&self.excluded), choices.collect()],
        )
    }
}

impl WriterKey {
    /// The cost of building and storing it.
    pub(super) fn size(&self) -> usize {
        self.1.iter().map(Vec::len).sum()
    }
}
