//! Extra values behind the built-in transforms.

use connect_api::{Converter, Factory};
use connect_plugins::JsonConverter;

use super::*;

/// `born` and `sum` are approximations, `id` and `card` are too large for their fields, and the
/// other properties are undeclared.
const RECORD: &str = "{'schema':{'type':'struct','fields':[
    {'field':'user','type':'struct','fields':[
        {'field':'born','type':'int64','name':'org.apache.kafka.connect.data.Timestamp'},
        {'field':'id','type':'int64','optional':true}]},
    {'field':'sum','type':'struct','name':'io.confluent.connect.json.OneOf','fields':[
        {'field':'0','type':'string','optional':true},
        {'field':'1','type':'double','optional':true}]},
    {'field':'card','type':'struct','optional':true,'fields':[{'field':'n','type':'int64'}]},
    {'field':'_klamm_extra','type':'string','optional':true}]},
    'payload':{'user':{'born':5},'sum':{'1':0.5},'_klamm_extra':EXTRA}}";
const EXTRA: &str = "{'/user/born':'v1','/user/id':'v2','/sum':'v3','/card':{'n':'v4'},\
    '/a~1b':{'pin':'v5','tip':['v6']},'/':'v7'}";

fn record() -> Record {
    let extra = serde_json::Value::from(EXTRA.replace('\'', "\"")).to_string();
    let text = RECORD.replace('\'', "\"").replace("EXTRA", &extra);
    let mut converter = JsonConverter::new(&connect_api::ConfigMap::default()).unwrap();
    Record::new("t", converter.decode("t", Some(&text.into())).unwrap())
}

/// Applies transforms that are separated by bars, each with its class and its settings.
fn transformed(chain: &str) -> Record {
    let mut record = record();
    let extra = ExtraValues::take(&mut record);
    for mut words in chain.split('|').map(str::split_whitespace) {
        let class = format!("{}$Value", words.next().unwrap());
        let plugin = connect_plugins::plugins().into_iter().find(|it| it.class.ends_with(&class));
        let Factory::Transformation(new) = plugin.unwrap().factory else { panic!("{class}") };
        let mut transform = new(&words.filter_map(|it| it.split_once('=')).collect()).unwrap();
        record = transform.apply(record, None).unwrap().unwrap();
    }
    extra.restore(&mut record);
    record.value.schema.as_ref().unwrap().validate(&record.value.value).unwrap();
    record
}

#[test]
fn a_record_that_no_transform_changes_stays_the_same() {
    assert_eq!(transformed("MaskField fields=other"), record());
}

#[test]
fn exactly_the_values_of_hidden_fields_are_removed() {
    for (chain, kept) in [
        ("Flatten delimiter=__ | MaskField fields=user__born,user__id,sum__1", "4567"),
        ("Flatten | MaskField fields=card.n,a/b.pin", "12367"),
        ("MaskField fields=card,a/b", "1237"),
        ("HoistField field=h | Flatten | ReplaceField exclude=h.user.id,h.a/b.tip", "13457"),
        ("ReplaceField renames=card:c,_klamm_extra:e | MaskField fields=c", "123567"),
        ("ReplaceField include=user,_klamm_extra", "12"),
        ("ReplaceField exclude=_klamm_extra", "24"),
        ("MaskField fields=_klamm_extra", ""),
        ("HeaderFrom fields=user headers=h operation=move", "34567"),
        ("HoistField field=h | ExtractField field=h", "1234567"),
        ("ExtractField field=user", "2"),
    ] {
        let text = transformed(chain).value.value.to_string();
        let found = ('1'..='7').filter(|digit| text.contains(&format!("v{digit}")));
        assert_eq!(String::from_iter(found), kept, "{chain}: {text}");
    }
}

#[test]
fn the_pointers_follow_the_fields() {
    let record =
        transformed("Flatten | ReplaceField renames=user.id:id include=user.id,_klamm_extra");
    assert_eq!(record.value.value.to_string(), r#"Struct{_klamm_extra={"/id":"v2"}}"#);
    assert_eq!(record.value.schema.unwrap().fields()[0].schema, Schema::optional(Type::Int64));
}
