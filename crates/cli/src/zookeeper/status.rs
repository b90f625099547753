//! `klamm zookeeper status` sends the command `srvr`, so it also works with Apache ZooKeeper.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use net::transport::tcp::{TcpOptions, TcpTransport};
use net::transport::{Address, Transport};
use process::{Control, RunningZooKeeper};
use protocol::Collect;
use security::java_options::JavaOptions;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use zookeeper::Config;

use super::configuration::Configuration;

pub(crate) const CONTROL: Control = Control {
    about: "Shows the ZooKeeper server that FILE describes, or else those that this user runs on \
            this machine. Succeeds if they accept sessions. For a server that has only a TLS \
            port, set the zookeeper.ssl.* properties in CLIENT_JVMFLAGS.",
    options: &[OptionSpec::HELP],
    operand: "[FILE]",
};

const TIMEOUT: Duration = Duration::from_secs(5);
const RESPONSE_BYTES_MAX: u64 = 64 << 10;

pub(super) struct ClientPort {
    pub(super) address: Address,
    pub(super) uses_tls: bool,
}

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, files)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let configuration = Configuration::of_arguments(files.first(), &values)?;
    let mut ports = Vec::new();
    if files.is_empty() {
        for server in RunningZooKeeper::find()? {
            let starting =
                || format!("the ZooKeeper server (process {}) is starting", server.pid());
            ports.push(ClientPort::new(server.client_port().with_context(starting)?));
        }
        ensure!(!ports.is_empty(), "no ZooKeeper server is running");
    } else {
        ports.push(ClientPort::of_config(&configuration.load()?.0)?);
    }
    let mut code = ExitCode::SUCCESS;
    for port in ports {
        let row = Object::new().with("address", port.address.to_string());
        let (row, text) = match port.query(&configuration) {
            Ok(fields) => describe(row, &fields),
            Err(error) => {
                code = ExitCode::FAILURE;
                (row.with("error", format!("{error:#}")), format!("{error:#}"))
            }
        };
        out.rows([row], || format!("{}: {text}\n", port.address))?;
    }
    Ok(code)
}

fn describe(row: Object, fields: &BTreeMap<String, String>) -> (Object, String) {
    let field = |name: &str| fields.get(name).map_or("", String::as_str);
    let [mode, zxid, znodes] = ["Mode", "Zxid", "Node count"].map(field);
    let row = row.with("mode", mode).with("zxid", zxid).with("znodes", znodes.parse::<u64>().ok());
    (row, format!("{mode}, zxid {zxid}, {znodes} znodes"))
}

impl ClientPort {
    pub(super) fn of_config(config: &Config) -> Result<Self> {
        let secure = config.secure_client_address.clone().map(|address| (address, true));
        let port = config.client_address.clone().map(|address| (address, false)).or(secure);
        port.map(Self::new).context("the server has no client port")
    }

    fn new((mut address, uses_tls): (Address, bool)) -> Self {
        if address.host.is_empty()
            || address.host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified())
        {
            address.host = "localhost".to_owned();
        }
        Self { address, uses_tls }
    }

    /// The fields of `srvr`, which include `Mode`.
    pub(super) fn query(&self, configuration: &Configuration) -> Result<BTreeMap<String, String>> {
        let response =
            process::runtime::run(async { Ok(timeout(TIMEOUT, self.send(configuration)).await) })?;
        let response = response.ok().context("no response in time")??;
        let fields = response.lines().filter_map(|line| line.split_once(": "));
        let fields = fields.map(|it| (it.0.to_owned(), it.1.to_owned())).collect_map();
        ensure!(
            !response.contains("not currently serving"),
            "running, but not serving: it needs a majority, is catching up, or has a full disk"
        );
        ensure!(fields.contains_key("Mode"), "the response to srvr has no mode");
        Ok(fields)
    }

    async fn send(&self, configuration: &Configuration) -> Result<String> {
        let mut socket = TcpTransport::new(TcpOptions::default()).connect(&self.address).await?;
        if self.uses_tls {
            let names = ["CLIENT_JVMFLAGS", "SERVER_JVMFLAGS", "JVMFLAGS"];
            let options = JavaOptions::of_variables(&names, |name| {
                configuration.variable(name).map(str::to_owned)
            });
            let lookup = |key: &str| options.get(&format!("zookeeper.{key}")).map(str::to_owned);
            let secured = zookeeper::client_tls(&lookup)?.connect(socket, &self.address.host).await;
            socket = secured.context("connect with the TLS settings of CLIENT_JVMFLAGS")?;
        }
        socket.writer.write_all(b"srvr").await?;
        socket.writer.flush().await?;
        let mut response = String::new();
        socket.reader.take(RESPONSE_BYTES_MAX).read_to_string(&mut response).await?;
        Ok(response)
    }
}
