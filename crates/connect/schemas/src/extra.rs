//! The values of a record that its Connect schema cannot hold, such as an undeclared property or
//! the microseconds of a time. They reach the sink in [`EXTRA_FIELD`]. An array or a scalar
//! cannot have that field, so the whole record reaches the sink as JSON text.
//!
//! Invariant: a record without such values keeps its schema.

use connect_api::data::{
    EXTRA_FIELD, Field, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Struct, Type, Value,
};
use schema::Opened;
use schema::formats::{DataError, Json, Notation};

use crate::json_text::free_form;

#[derive(Default)]
pub(crate) struct Extra {
    /// Each value with its JSON pointer, relative to the value that is being read.
    values: Vec<(String, Json)>,
    /// Whether a field of the outermost struct is null although its schema does not allow that.
    pub(crate) needs_optional_fields: bool,
    /// Whether the reader has returned null, because the record does not fit its Connect schema.
    needs_text: bool,
}

/// The schemas with the added field, so that later stages see the same schema for similar records.
#[derive(Default)]
pub(crate) struct ExtendedSchemas {
    plain: SchemaCache<Schema>,
    with_optional_fields: SchemaCache<Schema>,
}

impl Extra {
    /// Keeps the exact form of the value that is being read.
    pub(crate) fn keep(&mut self, json: Json) {
        self.values.push((String::new(), json));
    }

    /// Notes that the whole record must become JSON text, and returns a placeholder for its value.
    pub(crate) const fn keep_whole_record(&mut self) -> Value {
        self.needs_text = true;
        Value::Null
    }

    /// Reads the member or element `step` of the current value.
    pub(crate) fn within<T>(
        &mut self,
        step: impl ToString,
        read: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let before = self.len();
        let result = read(self);
        self.prefix(before, step);
        result
    }

    /// Marks the values from index `first` on as parts of the member or element `step`.
    pub(crate) fn prefix(&mut self, first: usize, step: impl ToString) {
        if self.len() > first {
            let step = format!("/{}", step.to_string().replace('~', "~0").replace('/', "~1"));
            self.values[first..].iter_mut().for_each(|(pointer, _)| pointer.insert_str(0, &step));
        }
    }

    pub(crate) const fn len(&self) -> usize {
        self.values.len()
    }

    /// Forgets the values of a failed attempt.
    pub(crate) fn truncate(&mut self, len: usize) {
        self.values.truncate(len);
    }
}

impl ExtendedSchemas {
    pub(crate) fn attach(
        &mut self,
        data: SchemaAndValue,
        extra: Extra,
        record: &Opened<'_>,
    ) -> Result<SchemaAndValue, DataError> {
        if extra.values.is_empty() && !extra.needs_optional_fields && !extra.needs_text {
            return Ok(data);
        }
        let Value::Struct(fields) = data.value else {
            let text = record.schema().to_json(&record.payload, Notation::Plain)?;
            return Ok(SchemaAndValue::new(free_form("any").build(), text));
        };
        let is_relaxed = extra.needs_optional_fields;
        let cache = if is_relaxed { &mut self.with_optional_fields } else { &mut self.plain };
        let schema = fields.schema();
        let schema = cache.get_or_derive(schema, || Ok(extended(schema, is_relaxed)));
        let schema = schema.map_err(DataError::new)?.clone();
        let mut values = fields.into_values();
        values.extend(
            (!extra.values.is_empty()).then(|| Json::Object(extra.values).to_string().into()),
        );
        Ok(SchemaAndValue::new(schema.clone(), Struct::new(schema, values)))
    }
}

fn extended(schema: &Schema, is_relaxed: bool) -> Schema {
    let mut fields = schema.fields().to_vec();
    for field in fields.iter_mut().filter(|_| is_relaxed) {
        // A sink may replace null with the default, which is not the record's value.
        let builder = SchemaBuilder { default: Value::Null, ..field.schema.to_builder() };
        field.schema = builder.optional().build();
    }
    let mut name = EXTRA_FIELD.to_owned();
    while schema.field(&name).is_some() {
        name.push('_');
    }
    fields.push(Field::new(
        name,
        free_form("object").optional().parameter(EXTRA_FIELD, "true").build(),
    ));
    SchemaBuilder { kind: Type::Struct(fields), default: Value::Null, ..schema.to_builder() }
        .build()
}
