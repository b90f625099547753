//! The settings of profiles, without a cluster.

use super::*;

fn profile() -> Profile {
    let settings = [
        (SERVERS, "a:1,b:2"),
        ("sasl.jaas.config", "hush"),
        ("schema.registry.url", "https://r:1,https://r:2"),
        ("schema.registry.ssl.truststore.location", "/ca.pem"),
        ("basic.auth.user.info", "u:hush"),
    ];
    Profile { name: "prod".into(), settings: settings.into_iter().collect(), ..Profile::default() }
}

#[test]
fn each_service_gets_only_its_own_credentials() {
    let profile = profile();
    assert!(profile.client_settings().keys().eq(["sasl.jaas.config"]));
    let registry = profile.endpoint(Service::Registry).unwrap();
    assert_eq!(registry.url, "https://r:1");
    assert_eq!(registry.user.unwrap().reveal(), "u:hush");
    assert_eq!(registry.tls.get("ssl.truststore.location"), Some("/ca.pem"));
    assert!(profile.endpoint(Service::Connect).is_none());
}

#[test]
fn a_file_may_add_settings_but_no_other_address_or_credential() {
    let add = |key: &str, value: &str| {
        let added = profile().add_file("f", [(key.to_owned(), value.to_owned())].into());
        added.map_err(|error| error.to_string())
    };
    assert_eq!(add("linger.ms", "5"), Ok(()));
    assert_eq!(add(SERVERS, "b:2"), Ok(()));
    assert_eq!(add("sasl.jaas.config", "hush"), Ok(()));
    assert!(add(SERVERS, "b:2,c:3").unwrap_err().contains("the profile prod has a:1,b:2"));
    for key in ["sasl.jaas.config", "ssl.keystore.location", "schema.registry.url"] {
        let refusal = add(key, "other").unwrap_err();
        assert!(refusal.contains(key) && !refusal.contains("hush"), "{refusal}");
    }
}

#[test]
fn a_damaged_or_newer_file_is_refused_without_quoting_it() {
    let refusal = |text| format!("{:#}", Store::parse(text).err().unwrap());
    assert!(refusal(r#"{"version":2,"profiles":{}}"#).contains("needs a newer Klamm"));
    for text in [r#"{"version":1,"profiles":{"a":{"settings":"hush"}}}"#, r#"{"a":hush"#, "[]"] {
        assert!(!refusal(text).contains("hush"));
    }
}

#[test]
fn removing_the_current_profile_leaves_none_current() {
    let mut store = Store::empty();
    store.insert(&profile());
    assert!(store.current().is_none());
    let refusal = store.set_current(Some("prud")).unwrap_err().to_string();
    assert_eq!(refusal, "the profile prud does not exist; did you mean prod?");
    store.set_current(Some("prod")).unwrap();
    store.remove("prod").unwrap();
    assert!(store.current().is_none() && store.all().next().is_none());
}
