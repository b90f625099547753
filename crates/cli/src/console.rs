//! Runs the web console for `klamm console`.
//!
//! Invariant: the access token is printed only for the person who starts the console. It is never
//! written to a log.

use std::process::ExitCode;
use std::sync::Mutex;
use std::{io, thread};

use anyhow::{Context, Result, ensure};
use client::Address;
use client::properties::librdkafka_hint;
use console::{ConnectCluster, Lookup, Settings};
use daemon::log_levels;
use process::{CONSOLE_PROCESS_NAME, Control, Presence, Starter, console_url, environment};
use protocol::sync::lock;
use rest::https_acceptor;
use security::{ConfigMap, Secret};
use target::https::read_settings;
use target::profiles::{Endpoint, Service};
use target::services::{self, Given};
use target::{Target, local};
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::output::Output;

pub(crate) const CONTROL: Control = Control {
    about: "Serves a web console for a Klamm or Apache Kafka cluster, and prints its address. The \
            address contains an access token. If the output is a log, it names a private file with \
            that address instead.",
    options: &[
        BOOTSTRAP_SERVER,
        OptionSpec::COMMAND_CONFIG,
        SHARED_LOGIN,
        CONNECT,
        CONNECT_CONFIG,
        REGISTRY,
        REGISTRY_CONFIG,
        READ_ONLY,
        NO_RECORDS,
        HOST,
        PORT,
        TLS_CONFIG,
        PUBLIC_URL,
        TOKEN_FILE,
        STOP_ON_EOF,
        OptionSpec::HELP,
    ],
    operand: "",
};

const BOOTSTRAP_SERVER: OptionSpec =
    OptionSpec::optional("bootstrap-server", "HOST:PORT", local::SERVERS_OPTION.help);
const SHARED_LOGIN: OptionSpec = OptionSpec::flag(
    "shared-login",
    "Give everyone the SASL login of --command-config. By default, people sign in with their own \
     credentials.",
);
const CONNECT: OptionSpec = OptionSpec::optional(
    "connect",
    "URL",
    "The REST API of a Connect worker. $KLAMM_CONNECT_USER may hold its USER:PASSWORD. Default, \
     without --host and --public-url: a worker on this machine that uses the same local brokers.",
);
const CONNECT_CONFIG: OptionSpec = OptionSpec::optional(
    "connect-config",
    "FILE",
    "A properties file with ssl.* keys for HTTPS to the Connect worker.",
);
const REGISTRY: OptionSpec = OptionSpec::optional(
    "schema-registry",
    "URL",
    "A schema registry, with which records are decoded. $KLAMM_SCHEMA_REGISTRY_USER may hold its \
     USER:PASSWORD. The default is found as for --connect.",
);
const REGISTRY_CONFIG: OptionSpec = OptionSpec::optional(
    "schema-registry-config",
    "FILE",
    "A properties file with ssl.* keys for HTTPS to the schema registry.",
);
const READ_ONLY: OptionSpec = OptionSpec::flag("read-only", "Reject all changes.");
const NO_RECORDS: OptionSpec =
    OptionSpec::flag("no-records", "Reject all access to the content of records.");
const HOST: OptionSpec = OptionSpec::optional(
    "host",
    "HOST",
    "The address to listen on. Any but a loopback address needs --tls-config or --public-url. \
     Default: 127.0.0.1.",
);
const PORT: OptionSpec = OptionSpec::optional(
    "port",
    "PORT",
    "The port to listen on; 0 picks a free one. Default: 9080.",
);
const TLS_CONFIG: OptionSpec = OptionSpec::optional(
    "tls-config",
    "FILE",
    "Serve HTTPS with the ssl.* keys of this properties file.",
);
const PUBLIC_URL: OptionSpec = OptionSpec::optional(
    "public-url",
    "URL",
    "The address that browsers use: https://HOST[:PORT][/PATH] of a proxy that terminates TLS, or \
     http://localhost:PORT for the published port of a container.",
);
const TOKEN_FILE: OptionSpec = OptionSpec::optional(
    "token-file",
    "FILE",
    "Read the access token from a file, and do not print it. Default: a new random token.",
);
const STOP_ON_EOF: OptionSpec =
    OptionSpec::flag("stop-on-eof", "Stop when standard input is closed.");

const TOKEN_LENGTH_MIN: usize = 22;
const THREAD_COUNT_MAX: usize = 4;

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, _)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    process::c_library::conserve_memory();
    let variables = environment::variables();
    let starter = Starter::recognize(&variables)?;
    log_levels::install(&variables, out.objects().is_some())?;
    process::raise_descriptor_limit();
    // `klamm cluster stop` must not find a console that somebody started separately.
    let _presence =
        starter.is_some().then(|| Presence::begin(CONSOLE_PROCESS_NAME, None, &variables));
    let target = Target::choose_brokers(&values)?;
    tracing::info!("showing {}", target.name());
    target.check_cluster()?;
    let thread_count = thread::available_parallelism().map_or(1, usize::from).min(THREAD_COUNT_MAX);
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(thread_count).enable_all().build();
    let runtime = runtime.context("start runtime")?;
    let result = runtime.block_on(serve(&values, target, starter, out));
    // A thread may be waiting for input.
    runtime.shutdown_background();
    result
}

async fn serve(
    values: &Values,
    target: Target,
    starter: Option<Starter>,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    let mut signals = process::catch_signals(starter.as_ref())?;
    let server = console::bind(settings(values, target)?).await.context("start console")?;
    let url = match values.has(TOKEN_FILE.long) {
        true => server.url(),
        false => server.url_with_token().reveal().clone(),
    };
    match starter {
        Some(starter) => starter.release(&url)?,
        None => console_url::log_url(&url, out)?,
    }
    let end_of_input =
        async { tokio::task::spawn_blocking(|| io::copy(&mut io::stdin(), &mut io::sink())).await };
    tokio::select! {
        never = server.run() => match never {},
        signal = signals.next() => Ok(signal.exit_code().into()),
        _ = end_of_input, if values.has(STOP_ON_EOF.long) => Ok(ExitCode::SUCCESS),
    }
}

fn settings(values: &Values, target: Target) -> Result<Settings> {
    let text = |option: OptionSpec| values.last(option.long).map(str::to_owned);
    // An application's file has many properties that the console has no use for.
    for name in target.properties.unread() {
        if let Some(hint) = librdkafka_hint(name) {
            tracing::warn!("unknown property {name}{hint}");
        }
    }
    let connect = lookup(values, Service::Connect, &target, connect_cluster)?;
    let schema_registry = lookup(values, Service::Registry, &target, schema_registry)?;
    let host = values.last(HOST.long).unwrap_or("127.0.0.1").trim_matches(['[', ']']);
    let tls = file(values, TLS_CONFIG.long)?.as_ref().map(https_acceptor).transpose()?;
    Ok(Settings {
        listen: Address::new(host, console_url::port(values, PORT.long)?),
        tls: tls.map(|(acceptor, _)| acceptor),
        public_url: text(PUBLIC_URL),
        token: token(values.last(TOKEN_FILE.long))?,
        bootstrap_servers: target.servers().to_owned(),
        connection_options: target.options(),
        client_properties: target.properties,
        shares_login: values.has(SHARED_LOGIN.long),
        connect,
        schema_registry,
        allows_changes: !values.has(READ_ONLY.long),
        allows_records: !values.has(NO_RECORDS.long),
    })
}

fn token(path: Option<&str>) -> Result<Secret> {
    let Some(path) = path else {
        return Ok(Secret::new(net::nonce()));
    };
    let text = terminal::text_file::read(path)?;
    let token = text.trim();
    ensure!(
        token.len() >= TOKEN_LENGTH_MIN
            && token.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it)),
        "read {path}: a token has at least {TOKEN_LENGTH_MIN} letters, digits, - or _; `klamm \
         storage random-uuid` generates one"
    );
    Ok(Secret::new(token))
}

/// Returns a lookup for the service that the options or the profile name. If they name none, a
/// private console uses its cluster's service on this machine, which may start or stop at any time.
fn lookup<T: Clone + Send + Sync + 'static>(
    values: &Values,
    service: Service,
    target: &Target,
    open: fn(Endpoint) -> Result<T>,
) -> Result<Lookup<T>> {
    let tls = file(values, &format!("{}-config", service.option()))?.unwrap_or_default();
    let given = Given { url: values.last(service.option()), user: None, tls };
    if let Some(endpoint) = services::named(target, service, &given)? {
        let opened = open(endpoint)?;
        return Ok(Box::new(move || Some(opened.clone())));
    }
    // A console that other people use shows only the services that it is given.
    if values.has(HOST.long) || values.has(PUBLIC_URL.long) {
        return Ok(Box::new(|| None));
    }
    let (servers, tls) = (target.servers().to_owned(), given.tls);
    // The client is reused, because a registry's client has a cache. It also stays in use while
    // the service or the brokers are stopped, so that pages report an error and not an absence.
    let last = Mutex::new(None::<(String, T)>);
    let find = move || {
        let mut last = lock(&last);
        let running = local::broker(&servers).and_then(|broker| {
            if service == Service::Connect { broker.worker_url } else { broker.registry_url }
        });
        let Some(url) = running else {
            return last.as_ref().map(|(_, opened)| opened.clone());
        };
        if last.as_ref().is_none_or(|(known, _)| *known != url) {
            tracing::info!("using the {} at {url}", service.name());
            let given = Given { tls: tls.clone(), ..Given::default() };
            *last = open(services::at(service, &url, &given)).ok().map(|opened| (url, opened));
        }
        last.as_ref().map(|(_, opened)| opened.clone())
    };
    // This logs the service that is already running.
    find();
    Ok(Box::new(find))
}

fn connect_cluster(endpoint: Endpoint) -> Result<ConnectCluster> {
    // The console's pages show the URL, so the URL must not contain a password.
    ensure!(
        !endpoint.url.contains('@'),
        "--connect takes no credentials; set KLAMM_CONNECT_USER instead"
    );
    Ok(ConnectCluster { client: services::client(&endpoint), url: endpoint.url })
}

fn schema_registry(Endpoint { url, user, tls }: Endpoint) -> Result<schema::Registry> {
    let tls = tls.iter().map(|(key, value)| (format!("schema.registry.{key}"), value));
    let mut settings = ConfigMap::from_iter(tls);
    settings.set("schema.registry.url", url);
    settings.extend(user.map(|user| ("basic.auth.user.info".to_owned(), user.reveal().clone())));
    // The console must not register schemas, and caches the latest version only for seconds.
    settings.set("auto.register.schemas", "false");
    settings.set("use.latest.version", "true");
    settings.set("latest.cache.ttl.sec", "2");
    schema::Registry::new(settings.iter()).context("read --schema-registry")
}

fn file(values: &Values, option: &str) -> Result<Option<ConfigMap>> {
    values.last(option).map(read_settings).transpose()
}
