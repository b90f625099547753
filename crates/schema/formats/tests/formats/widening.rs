//! Generated schemas that are widened to read an earlier version.

use schema_formats::{Format, Schema};

/// Whether `new` reads the data of `old` before and after it is widened.
fn reads(format: Format, new: &str, old: &str) -> (bool, Option<bool>) {
    let [new, old] =
        [new, old].map(|it| Schema::parse(format, &it.replace('\'', "\""), &[]).unwrap());
    let reads = |reader: &Schema| reader.incompatibilities_with(&old).is_empty();
    (reads(&new), new.widened(&old).as_ref().map(reads))
}

#[test]
fn an_avro_field_stays_nullable_but_no_new_field_becomes_so() {
    let row = |field: &str| {
        let row = format!("{{'type':'record','name':'V','fields':[{field}]}}");
        let after = format!("{{'name':'after','type':['null',{row}],'default':null}}");
        format!("{{'type':'record','name':'E','fields':[{after}]}}")
    };
    let old = row("{'name':'a','type':['null','int'],'default':null}");
    for (field, expected) in [
        ("{'name':'a','type':'long'}", Some(true)),
        ("{'name':'a','type':'int','default':1}", Some(true)),
        ("{'name':'a','type':'string'}", Some(false)),
        ("{'name':'b','type':'int'}", None),
    ] {
        assert_eq!(reads(Format::Avro, &row(field), &old), (false, expected), "{field}");
    }
}

#[test]
fn a_closed_json_object_keeps_a_dropped_or_nullable_property() {
    let row = |it: &str| {
        format!("{{'type':'object','additionalProperties':false,'properties':{{{it}}}}}")
    };
    let required = row("'a':{'type':'string','default':'x','connect.index':0}");
    let nullable = row("'a':{'connect.index':0,'oneOf':[{'type':'null'},{'type':'string'}]}");
    for (new, old) in [(&row(""), &required), (&row(""), &nullable), (&required, &nullable)] {
        assert_eq!(reads(Format::Json, new, old), (false, Some(true)), "{new} {old}");
    }
}
