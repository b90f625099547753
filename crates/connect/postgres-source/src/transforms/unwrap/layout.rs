//! The positions and schemas that `ExtractNewRecordState` derives once for each envelope schema.

use connect_api::data::{Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value};
use connect_api::{Error, Header, Result};

use super::options::{Deletes, Options, Reference};

pub(super) struct Layout {
    pub(super) envelope: Schema,
    pub(super) before: usize,
    pub(super) after: usize,
    /// The schemas for the rows in `after` and `before`, which differ if one has extra values.
    pub(super) flattened: [Schema; 2],
    pub(super) fields: Vec<Metadata>,
    pub(super) headers: Vec<Metadata>,
}

/// A resolved [`Reference`].
pub(super) struct Metadata {
    parent: Option<usize>,
    index: usize,
    output: Field,
}

impl Layout {
    pub(super) fn new(envelope: &Schema, options: &Options) -> Result<Self> {
        let resolve = |references: &[Reference]| -> Result<Vec<_>> {
            references.iter().map(|reference| Metadata::new(envelope, reference)).collect()
        };
        let (fields, headers) = (resolve(&options.fields)?, resolve(&options.headers)?);
        let ((before, old_row), (after, row)) =
            (find(envelope, "before")?, find(envelope, "after")?);
        let deleted = Field::new("__deleted", Schema::optional(Type::String));
        let deleted = (options.deletes == Deletes::Rewritten).then_some(deleted);
        // A converter may give the two fields different parameters, such as their Protobuf tags.
        let flatten = |kind: &Type| {
            let Type::Struct(all) = kind else {
                return Err(Error::data("before and after must be structs"));
            };
            let mut all = all.clone();
            for field in deleted.iter().chain(fields.iter().map(|it| &it.output)) {
                if all.iter().any(|it| it.name == field.name) {
                    return Err(Error::data(format!(
                        "add field {}: it exists already",
                        field.name
                    )));
                }
                all.push(field.clone());
            }
            let kind = Type::Struct(all);
            Ok(SchemaBuilder { kind, is_optional: false, ..row.to_builder() }.build())
        };
        let flattened = [flatten(&row.kind)?, flatten(&old_row.kind)?];
        Ok(Self { envelope: envelope.clone(), before, after, flattened, fields, headers })
    }
}

impl Metadata {
    fn new(envelope: &Schema, reference: &Reference) -> Result<Self> {
        let (parent, container) =
            reference.parent.as_ref().map(|name| find(envelope, name)).transpose()?.unzip();
        let (index, schema) = find(container.unwrap_or(envelope), &reference.field)?;
        let schema = schema.to_builder().optional().default_value(Value::Null).build();
        Ok(Self { parent, index, output: Field::new(reference.new_name.clone(), schema) })
    }

    pub(super) fn value(&self, envelope: &[Value]) -> Value {
        let values = match self.parent.map(|index| &envelope[index]) {
            None => envelope,
            Some(Value::Struct(parent)) => parent.values(),
            Some(_) => &[],
        };
        match values.get(self.index) {
            Some(Value::Struct(value)) => {
                Struct::new(self.output.schema.clone(), value.values().to_vec()).into()
            }
            value => value.cloned().unwrap_or_default(),
        }
    }

    pub(super) fn header(&self, envelope: &[Value]) -> Header {
        let value = SchemaAndValue::new(self.output.schema.clone(), self.value(envelope));
        Header { key: self.output.name.clone(), value }
    }
}

fn find<'a>(schema: &'a Schema, name: &str) -> Result<(usize, &'a Schema)> {
    let index = schema.field_index(name).ok_or_else(|| {
        Error::data(format!(
            "{} has no field {name}",
            schema.name.as_deref().unwrap_or("the event")
        ))
    })?;
    Ok((index, &schema.fields()[index].schema))
}
