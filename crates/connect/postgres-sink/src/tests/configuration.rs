//! URLs, table names and rejected configurations.

use connect_api::config::KeyError;
use connect_postgres::SslMode;

use crate::config::SinkConfig;
use crate::sql::Names;

/// Parses `key=value` pairs between spaces.
pub(super) fn config(settings: &str) -> Result<SinkConfig, KeyError> {
    let text = format!("connection.url=jdbc:postgresql:d connection.user=u {settings}");
    SinkConfig::parse(&text.split(' ').filter_map(|pair| pair.split_once('=')).collect())
}

#[test]
fn a_url_has_servers_a_database_and_properties() {
    let url = "jdbc:postgresql://a,[::1]:7/my%20db?user=v&password=p%26+q&ssl&stringtype=x";
    let target =
        config(&format!("connection.url={url} connection.currentSchema=s")).unwrap().target;
    let settings = target.settings;
    assert_eq!(settings.servers, [("a".to_owned(), 5432), ("::1".to_owned(), 7)]);
    assert_eq!([&settings.database, &settings.user], ["my db", "v"]);
    assert_eq!(settings.password.unwrap().reveal(), "p& q");
    assert_eq!(settings.tls.mode, SslMode::VerifyFull);
    assert_eq!(target.search_path.unwrap(), "s");
}

#[test]
fn an_invalid_value_is_rejected_by_its_key_without_the_password() {
    for settings in [
        "connection.url=jdbc:mysql://h/d?password=hunter2",
        "connection.url=jdbc:postgresql://u:hunter2@h:1/d",
        "connection.url=jdbc:postgresql://h/d?password=a&hunter2",
        "connection.pasword=hunter2",
        "connection.sslmode=maybe",
        "dialect.name=MySqlDatabaseDialect",
        "pk.mode=none insert.mode=upsert",
        "pk.mode=kafka delete.enabled=true",
        "pk.fields=a,b pk.mode=kafka",
        "table.name.format=\"a",
        "db.timezone=Mars",
    ] {
        let error = config(settings).err().expect(settings);
        assert!(
            settings.starts_with(&error.key) && !error.message.contains("hunter2"),
            "{error:?}"
        );
    }
}

#[test]
fn dots_qualify_a_table_unless_the_format_quotes_them() {
    let table = |format, topic| Names { folds_case: true }.table(format, topic).ok();
    assert_eq!(table("${topic}", "S.a \"b\"/c").unwrap(), r#""s"."a ""b""/c""#);
    assert_eq!(table(r#"s."""${topic}""#, "A.b").unwrap(), r#""s"."""A.b""#);
}

#[test]
fn a_long_name_is_not_blamed_on_the_record() {
    let error = Names { folds_case: false }.table("${topic}", &"x".repeat(64)).unwrap_err();
    assert_ne!(error.kind, connect_api::ErrorKind::Data);
}
