//! Providers, against files of a directory of their own.

use super::*;

const CLASSES: &str = "org.apache.kafka.common.config.provider.";

/// Returns a directory with secrets, and its path.
fn scratch() -> (tempfile::TempDir, String) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().display().to_string();
    fs::create_dir(format!("{path}/inner")).unwrap();
    fs::write(format!("{path}/secrets"), "password=hunter2\nuser = me\n").unwrap();
    fs::write(format!("{path}/inner/token"), "abc\n").unwrap();
    (directory, path)
}

fn environment() -> Vec<(String, String)> {
    let pairs = [("DB_USER", "scott"), ("DB_PASSWORD", "tiger"), ("HOME", "/root")];
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).into()
}

/// Resolves `value` with a provider `p` of this class and these parameters.
fn resolved(class: &str, params: &[(&str, &str)], value: &str) -> Result<String, ProviderError> {
    let mut values = BTreeMap::from([
        ("config.providers".to_owned(), "p".to_owned()),
        ("config.providers.p.class".to_owned(), format!("{CLASSES}{class}")),
        ("key".to_owned(), value.to_owned()),
    ]);
    for (param, value) in params {
        values.insert(format!("config.providers.p.param.{param}"), (*value).to_owned());
    }
    resolve(&mut values, &environment())?;
    Ok(values.remove("key").unwrap())
}

fn check(class: &str, params: &[(&str, &str)], value: &str, expected: &str) {
    assert_eq!(resolved(class, params, value).unwrap(), expected, "{value}");
}

#[test]
fn variables_have_a_provider_perhaps_a_path_and_a_key() {
    let variable = |text| Variable::at_begin(text).map(|(it, _)| (it.provider, it.path, it.key));
    assert_eq!(variable("${a:b:c}d}"), Some(("a", "b", "c")));
    assert_eq!(variable("${a:c}"), Some(("a", "", "c")));
    assert_eq!(variable("${a:b:c:d}"), Some(("a", "b", "c:d")));
    assert_eq!(variable("${::}"), Some(("", "", "")));
    for none in ["${a}", "${a:b", "$a:b}", "", "${"] {
        assert_eq!(variable(none), None, "{none}");
    }
}

#[test]
fn the_value_of_a_properties_file_takes_the_place_of_its_variable() {
    let (_directory, path) = scratch();
    let file = format!("{path}/secrets");
    let class = "FileConfigProvider";
    let both = format!("${{p:{file}:user}}/${{p:{file}:password}}!");
    check(class, &[], &both, "me/hunter2!");
    for kept in [
        format!("${{p:{file}:missing}}"),
        format!("${{other:{file}:user}}"),
        "${p:user}".to_owned(),
        "${user}".to_owned(),
        "${p:open".to_owned(),
    ] {
        check(class, &[], &kept, &kept);
    }
    check(class, &[], &format!("${{x${{p:{file}:user}}"), &format!("${{x${{p:{file}:user}}"));
    check(class, &[], &format!("${{x}}${{p:{file}:user}}"), "${x}me");
    let error = resolved(class, &[], "${p:/no/such/file:key}").unwrap_err();
    assert_eq!(error.to_string(), "Could not read properties from file /no/such/file");
}

#[test]
fn files_beside_the_allowed_paths_are_not_read() {
    let (_directory, path) = scratch();
    let class = "FileConfigProvider";
    let inner = format!("{path}/inner");
    let secret = format!("${{p:{path}/secrets:user}}");
    check(class, &[("allowed.paths", &path)], &secret, "me");
    check(class, &[("allowed.paths", &inner)], &secret, &secret);
    let both = format!("{inner},{path}");
    check(class, &[("allowed.paths", &both)], &secret, "me");
    let around = format!("${{p:{inner}/../secrets:user}}");
    check(class, &[("allowed.paths", &inner)], &around, &around);
    let wrong = resolved(class, &[("allowed.paths", "relative")], "").unwrap_err();
    assert_eq!(wrong.to_string(), "Path relative is not absolute");
    let gone = resolved(class, &[("allowed.paths", "/no/such")], "").unwrap_err();
    assert_eq!(gone.to_string(), "Path /no/such does not exist");
}

#[test]
fn a_directory_has_a_file_for_each_value() {
    let (_directory, path) = scratch();
    let class = "DirectoryConfigProvider";
    check(class, &[], &format!("${{p:{path}/inner:token}}"), "abc\n");
    for kept in [
        format!("${{p:{path}:inner}}"),
        format!("${{p:{path}:inner/token}}"),
        format!("${{p:{path}/inner:../secrets}}"),
        format!("${{p:{path}/nowhere:token}}"),
    ] {
        check(class, &[], &kept, &kept);
    }
    let token = format!("${{p:{path}/inner:token}}");
    let elsewhere = std::env::temp_dir().join("..").display().to_string();
    check(class, &[("allowed.paths", &elsewhere)], &token, "abc\n");
}

#[test]
fn environment_variables_are_given_as_far_as_the_pattern_allows() {
    let class = "EnvVarConfigProvider";
    check(class, &[], "${p:DB_USER}@${p:HOME}", "scott@/root");
    let users = [("allowlist.pattern", r"\QDB_US\E.*|OTHER")];
    check(class, &users, "${p:DB_USER}/${p:DB_PASSWORD}", "scott/${p:DB_PASSWORD}");
    let part = [("allowlist.pattern", "USER")];
    check(class, &part, "${p:DB_USER}", "${p:DB_USER}");
    assert!(resolved(class, &[("allowlist.pattern", "(")], "").is_err());
    let error = resolved(class, &[], "${p:/path:DB_USER}").unwrap_err();
    assert!(error.to_string().contains("invalid value '/path'"), "{error}");
}

#[test]
fn providers_that_are_not_there_or_not_allowed_refuse() {
    let error = resolved("VaultConfigProvider", &[], "").unwrap_err();
    assert!(error.to_string().contains("Could not load config provider class"));
    let named = |environment: &[(String, String)]| {
        let class = format!("{CLASSES}EnvVarConfigProvider");
        let mut values = BTreeMap::from([
            ("config.providers".to_owned(), "p".to_owned()),
            ("config.providers.p.class".to_owned(), class),
        ]);
        resolve(&mut values, environment).map(drop)
    };
    let options = |classes: &str| {
        let options = format!("-Xmx1g -D{AUTOMATIC}={classes} -Da=b");
        named(&[("KAFKA_OPTS".to_owned(), options)])
    };
    assert_eq!(named(&[]), Ok(()));
    assert!(named(&[("JAVA_TOOL_OPTIONS".to_owned(), format!("-D{AUTOMATIC}=none"))]).is_err());
    assert_eq!(options(&format!("x,{CLASSES}EnvVarConfigProvider")), Ok(()));
    let error = options("none").unwrap_err().to_string();
    assert!(error.ends_with("EnvVarConfigProvider"), "{error}");
    assert!(error.contains("'org.apache.kafka.automatic.config.providers'"), "{error}");
    let mut nothing = BTreeMap::from([("config.providers".to_owned(), "p".to_owned())]);
    assert!(resolve(&mut nothing, &[]).is_err());
}

/// The keys that define the provider `name`, followed by `more`.
fn definition(name: &str, class: &str, more: &[(&str, &str)]) -> BTreeMap<String, String> {
    let mut values = BTreeMap::from([
        (PROVIDERS.to_owned(), name.to_owned()),
        (format!("{PROVIDERS}.{name}.class"), format!("{CLASSES}{class}")),
    ]);
    values.extend(more.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())));
    values
}

#[test]
fn a_client_reaches_only_the_files_that_the_static_configuration_allows() {
    let (_directory, path) = scratch();
    let class = "FileConfigProvider";
    let [user, password] = ["user", "password"].map(|key| format!("${{p:{path}/secrets:{key}}}"));
    let limit = "config.providers.p.param.allowed.paths";
    let (inner, other) = (format!("{path}/inner"), format!("${{p:{path}/inner/token:abc}}"));
    let dynamic = definition("p", class, &[(limit, &path)]);
    for (values, is_allowed, is_reachable) in [
        (BTreeMap::new(), false, true),
        (definition("p", class, &[]), false, true),
        (definition("p", class, &[("key", &other)]), false, true),
        (definition("p", class, &[("key", &user)]), true, true),
        (definition("p", class, &[(limit, &path)]), true, true),
        (definition("p", class, &[(limit, &inner)]), false, false),
    ] {
        let resolver = DynamicResolver::new(&values, &[]);
        for (reach, is_resolved) in [(Reach::Allowed, is_allowed), (Reach::Any, is_reachable)] {
            let resolved = resolver.resolve(&password, &dynamic, reach).ok();
            assert_eq!(resolved.as_deref(), is_resolved.then_some("hunter2"), "{values:?}");
        }
    }
}

#[test]
fn a_clients_variable_is_resolved_or_is_an_error() {
    let values = definition("p", "EnvVarConfigProvider", &[("key", "${p:DB_USER}${p:UNSET}")]);
    let resolver = DynamicResolver::new(&values, &environment());
    let dynamic = definition("own", "FileConfigProvider", &[]);
    let resolve = |text, reach| resolver.resolve(text, &dynamic, reach);
    assert_eq!(resolve("${a} ${p:DB_USER}", Reach::Allowed).unwrap(), "${a} scott");
    for (text, reach, expected) in [
        ("${p:DB_PASSWORD}", Reach::Allowed, "with config.providers.p.param.allowlist.pattern"),
        ("${p:UNSET}", Reach::Allowed, "no value for ${p:UNSET}"),
        ("${other:DB_USER}", Reach::Any, "provider is not in config.providers"),
        ("${own:/dev/null:key}", Reach::Any, "no value"),
    ] {
        let error = resolve(text, reach).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    assert!(!format!("{resolver:?}").contains("tiger"));
}
