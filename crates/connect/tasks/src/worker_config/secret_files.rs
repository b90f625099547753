//! The files that connectors must not open: those with the worker's credentials, and those whose
//! change would alter what the worker trusts or remembers.

use std::path::{Path, PathBuf};
use std::{env, fs};

use connect_api::FileAccess;
use java::text_file::decode_lossy;
use security::jaas::{JaasFile, LoginContext};
use security::java_options::{JavaOptions, KRB5_FILE};

use super::WorkerConfig;

/// The ends of the keys that name such a file, for any client or listener.
const KEYS: [&str; 8] = [
    "klamm.rest.password.file",
    "klamm.worker.file",
    "offset.storage.file.filename",
    "sasl.oauthbearer.assertion.file",
    "sasl.oauthbearer.assertion.private.key.file",
    "sasl.oauthbearer.assertion.template.file",
    "ssl.keystore.location",
    "ssl.truststore.location",
];
const JAVA_PROPERTIES: [&str; 3] =
    ["javax.net.ssl.keyStore", "javax.net.ssl.trustStore", KRB5_FILE];
const JAAS_OPTIONS: [&str; 3] = ["file", "keyTab", "ticketCache"];
const VARIABLES: [&str; 7] = [
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
    "AWS_SHARED_CREDENTIALS_FILE",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "KRB5CCNAME",
    "KRB5_CLIENT_KTNAME",
    "KRB5_CONFIG",
    "KRB5_KTNAME",
];
/// Docker and Kubernetes mount secrets here.
const DIRECTORIES: [&str; 2] = ["/run/secrets", "/var/run/secrets"];

impl WorkerConfig {
    /// The rules for the files that connectors name. Reads the JAAS file, so it may block.
    pub fn file_access(&self) -> FileAccess {
        self.file_access_in(|name| env::var(name).ok())
    }

    fn file_access_in(&self, variable: impl Fn(&str) -> Option<String>) -> FileAccess {
        let options = JavaOptions::of_environment(&variable);
        let mut secrets = Vec::from(DIRECTORIES.map(PathBuf::from));
        secrets.extend(self.originals().iter().flat_map(|(key, value)| of_key(key, value.trim())));
        secrets.extend(self.unresolved().values().flat_map(|value| of_providers(value)));
        secrets.extend(JAVA_PROPERTIES.iter().filter_map(|it| options.get(it)).map(PathBuf::from));
        secrets.extend(of_jaas_file(&options));
        let named = VARIABLES.into_iter().filter_map(&variable);
        secrets.extend(named.map(|it| PathBuf::from(it.trim_start_matches("FILE:"))));
        let allowed = match self.list("klamm.file.allowed.paths") {
            [] => None,
            [only] if only == "none" => Some(Vec::new()),
            paths => Some(paths.iter().map(PathBuf::from).collect()),
        };
        FileAccess::new(allowed, secrets)
    }
}

fn of_key(key: &str, value: &str) -> Vec<PathBuf> {
    if KEYS.iter().any(|end| key.ends_with(end)) {
        vec![value.into()]
    } else if key.starts_with("config.providers.") && key.ends_with(".param.allowed.paths") {
        value.split(',').map(|path| path.trim().into()).collect()
    } else if key.ends_with("sasl.oauthbearer.token.endpoint.url") {
        value.strip_prefix("file:").into_iter().map(PathBuf::from).collect()
    } else if key.ends_with("sasl.jaas.config") {
        LoginContext::parse(value).iter().flat_map(of_login).collect()
    } else {
        Vec::new()
    }
}

/// The files that the variables `${provider:path:key}` in a value read.
fn of_providers(value: &str) -> Vec<PathBuf> {
    let file = |text: &str| {
        let (_, rest) = text.split_once('}')?.0.split_once(':')?;
        let (path, key) = rest.split_once(':')?;
        let path = Path::new(path);
        Some(if path.is_dir() { path.join(key) } else { path.to_owned() })
    };
    value.split("${").skip(1).filter_map(file).collect()
}

/// The JAAS file, and the files that it names.
fn of_jaas_file(options: &JavaOptions) -> Vec<PathBuf> {
    let Some(path) = options.jaas_file() else { return Vec::new() };
    let bytes = fs::read(path).unwrap_or_default();
    let mut files = vec![path.to_owned()];
    if let Ok(text) = decode_lossy(&bytes)
        && let Ok(jaas) = JaasFile::parse(&text, options)
    {
        let sections = ["KafkaClient", "KafkaConnect"].map(|name| jaas.section(name));
        files.extend(sections.into_iter().flatten().flat_map(of_login));
    }
    files
}

fn of_login(login: &LoginContext) -> Vec<PathBuf> {
    let options = login.modules().flat_map(|(_, options)| options);
    let files = options.filter(|(name, _)| JAAS_OPTIONS.contains(&name.as_str()));
    files.map(|(_, path)| PathBuf::from(path.reveal())).collect()
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::ErrorKind;
    use std::os::unix::fs::symlink;

    use tempfile::TempDir;

    use super::super::tests::distributed;
    use super::*;

    const ALLOWED: &str = "klamm.file.allowed.paths";

    /// A directory, for which `~` stands in settings.
    struct Folder(TempDir);

    impl Folder {
        fn new(files: &[&str], links: &[(&str, &str)]) -> Self {
            let folder = Self(tempfile::tempdir().unwrap());
            for path in files.iter().map(|name| folder.path(name)) {
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, "key=value").unwrap();
            }
            links.iter().for_each(|(link, target)| symlink(target, folder.path(link)).unwrap());
            folder
        }

        fn path(&self, name: &str) -> PathBuf {
            self.0.path().join(name)
        }

        fn access(&self, entries: &[(&str, &str)], java_options: &str) -> FileAccess {
            let expand = |text: &str| text.replace('~', self.0.path().to_str().unwrap());
            let values = Vec::from_iter(entries.iter().map(|(key, value)| (*key, expand(value))));
            let entries = Vec::from_iter(values.iter().map(|(key, value)| (*key, value.as_str())));
            let config = distributed(&entries).unwrap();
            config.file_access_in(|name| (name == "KAFKA_OPTS").then(|| expand(java_options)))
        }

        fn check(&self, access: &FileAccess, allowed: &str, denied: &str) {
            let open = |name: &str| {
                let opened =
                    access.open(&self.path(name), File::options().create(true).append(true));
                opened.err().map(|error| error.kind())
            };
            for name in allowed.split_whitespace() {
                assert_eq!(open(name), None, "{name}");
            }
            for name in denied.split_whitespace() {
                assert_eq!(open(name), Some(ErrorKind::PermissionDenied), "{name}");
            }
        }
    }

    #[test]
    fn every_file_that_the_worker_names_is_secret() {
        let folder = Folder::new(&["provided", "mounted/key"], &[]);
        let jaas = format!("KafkaConnect {{ a.B required file={:?}; }};", folder.path("logins"));
        fs::write(folder.path("jaas"), jaas).unwrap();
        let entries = [
            ("klamm.worker.file", "~/worker"),
            ("klamm.rest.password.file", "~/users"),
            ("listeners.https.ssl.keystore.location", "~/store"),
            ("producer.sasl.jaas.config", "a.B required keyTab=\"~/keytab\";"),
            ("consumer.sasl.oauthbearer.token.endpoint.url", "file:~/token"),
            ("admin.ssl.key.password", "${file:~/provided:key}${directory:~/mounted:key}"),
        ];
        let access = folder.access(&entries, "-Djava.security.auth.login.config=~/jaas");
        let denied = "worker users store keytab token provided mounted/key jaas logins";
        folder.check(&access, "data mounted/data /dev/null", denied);
        folder.check(&access, "", "/proc/self/environ /proc/thread-self/cmdline");
    }

    /// Opening a file there would depend on the machine, so this reads the rules.
    #[test]
    fn the_mounted_secrets_of_a_container_need_no_setting() {
        let rules = format!("{:?}", distributed(&[]).unwrap().file_access_in(|_| None));
        assert!(rules.contains(r#"secrets: ["/run/secrets", "/var/run/secrets""#), "{rules}");
    }

    #[test]
    fn no_link_leads_to_a_secret() {
        let links =
            [("soft", "users"), ("here", "."), ("dangling", "store"), ("vault/db", "../db")];
        let folder = Folder::new(&["users", "db", "vault/inner/key"], &links);
        fs::hard_link(folder.path("users"), folder.path("hard")).unwrap();
        let entries = [
            ("klamm.rest.password.file", "~/here/users"),
            ("ssl.truststore.location", "~/store"),
            ("config.providers.file.param.allowed.paths", "~/vault"),
        ];
        let denied =
            "users soft hard here/soft vault/../users dangling vault/db db vault/inner/key";
        folder.check(&folder.access(&entries, ""), "here/data", denied);
        assert!(!folder.path("store").exists());
    }

    #[test]
    fn the_allowed_paths_confine_or_disable() {
        let links = [("in/out", ".."), ("in/dangling", "../new"), ("alias", "in")];
        let folder = Folder::new(&["in/users", "in2/data"], &links);
        let entries = [
            (ALLOWED, "~/alias"),
            ("klamm.rest.password.file", "~/in/users"),
            ("config.providers.file.param.allowed.paths", "~"),
        ];
        let denied = "in/users in2/data in/../data in/out/data in/dangling /dev/null";
        folder.check(&folder.access(&entries, ""), "in/data alias/data", denied);
        let disabled = folder.access(&[(ALLOWED, "none")], "");
        assert!(disabled.check_enabled().is_err());
        for value in ["", "relative", "none,/a"] {
            assert!(distributed(&[(ALLOWED, value)]).is_err(), "{value}");
        }
    }
}
