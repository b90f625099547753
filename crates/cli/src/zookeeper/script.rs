//! `zkServer.sh`: the verbs, messages and exit codes of ZooKeeper's script.
//!
//! Unlike that script, `stop` waits for the exit and never signals a process that has merely reused
//! the pid, `start` shows the reason for a failure, and an unknown verb is an error.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::{env, fs};

use anyhow::{Context, Result, bail};
use net::transport::Transport;
use net::transport::tcp::{TcpOptions, TcpTransport};
use process::{Control, Launch, RunningZooKeeper, Starter, ZOOKEEPER_PROCESS_NAME, platform};
use rustix::process::Pid;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;
use terminal::words::quote;

use super::configuration::Configuration;
use super::status::ClientPort;
use super::{installation, start};

const CONFIG: OptionSpec = OptionSpec::optional(
    "config",
    "DIRECTORY",
    "The directory of zoo.cfg and java.env. Default: $ZOOCFGDIR, or else ../conf from the link.",
);

pub(crate) const CONTROL: Control = Control {
    about: "Controls a ZooKeeper server as zkServer.sh does. The first argument is start, \
            start-foreground, stop, restart, status, version or print-cmd. The second may name \
            the configuration file.",
    options: &[CONFIG, OptionSpec::HELP],
    operand: "[ARGUMENT]...",
};

struct Script {
    configuration: Configuration,
    /// The command line of this process, with the verb `start-foreground`.
    foreground: Vec<String>,
}

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, operands)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let verb = operands.first().map_or("", String::as_str);
    let file = operands.get(1).map(String::as_str);
    let configuration = installation::configuration(values.last(CONFIG.long), file)?;
    let starter = Starter::recognize(&configuration.variables)?;
    if let (Some(file), None) = (&configuration.file, &starter) {
        let _ = writeln!(io::stderr(), "Using config: {}", file.display());
    }
    let foreground = env::args().map(|it| if it == verb { "start-foreground".into() } else { it });
    let script = Script { configuration, foreground: foreground.collect() };
    match verb {
        "start" => return script.start(out),
        "start-foreground" => {
            // The property is applied again, because `zookeeper-env.sh` or `java.env` may set it.
            crate::apply_krb5_property(&script.configuration.variables);
            return start::run_server(&script.configuration, starter, out);
        }
        "restart" => return script.stop(out).and_then(|()| script.start(out)),
        "status" => return script.status(out),
        "stop" => script.stop(out)?,
        "version" => {
            writeln!(
                out,
                "Apache ZooKeeper, version {}",
                zookeeper::VERSION.replace(", built on", "")
            )?;
        }
        "print-cmd" => {
            writeln!(
                out,
                "{}",
                Vec::from_iter(script.foreground.iter().map(|it| quote(it))).join(" ")
            )?;
        }
        _ => bail!(
            "Usage: {} [--config <conf-dir>] \
             {{start|start-foreground|stop|version|restart|status|print-cmd}}",
            call.program
        ),
    }
    Ok(ExitCode::SUCCESS)
}

impl Script {
    fn start(&self, out: &mut dyn Output) -> Result<ExitCode> {
        if let Some(pid) = self.recorded_pid() {
            writeln!(out, "Starting zookeeper ... already running as process {pid}.")?;
            return Ok(ExitCode::FAILURE);
        }
        let launched = self.launch();
        let has_started = matches!(launched, Ok(true));
        let result = if has_started { "STARTED" } else { "FAILED TO START" };
        writeln!(out, "Starting zookeeper ... {result}")?;
        launched.map(|_| ExitCode::from(u8::from(!has_started)))
    }

    /// Returns false if the server has failed to start. The reason has then been printed.
    fn launch(&self) -> Result<bool> {
        let pid_file = self.pid_file()?;
        let directory = self.configuration.variable("ZOO_LOG_DIR").map(PathBuf::from);
        let directory = directory.unwrap_or_else(|| installation::home().join("logs"));
        let user = self.configuration.variable("USER").unwrap_or_default();
        let host = TcpTransport::new(TcpOptions::default()).host_name();
        let name = format!("zookeeper-{user}-server-{host}.out");
        let arguments = self.foreground.iter().map(Into::into).collect();
        let mut launch = Launch::of_arguments("server", arguments, &name)?;
        launch.log_file = directory.join(name);
        let Ok(pid) = launch.run_until_ready(&mut Vec::new())? else { return Ok(false) };
        let (pid, created) =
            (pid.as_raw_pid(), pid_file.parent().map_or(Ok(()), fs::create_dir_all));
        let written = created.and_then(|()| fs::write(&pid_file, pid.to_string()));
        if written.is_err() {
            let servers = RunningZooKeeper::find()?;
            servers.iter().filter(|it| it.pid() == pid).try_for_each(RunningZooKeeper::stop)?;
        }
        written.map(|()| true).with_context(|| format!("write {}", pid_file.display()))
    }

    fn stop(&self, out: &mut dyn Output) -> Result<()> {
        let (recorded, file) = (self.recorded_pid(), self.configuration.file.as_deref());
        let mut servers = RunningZooKeeper::find()?;
        servers.retain(|server| {
            Some(server.pid()) == recorded || file.is_some_and(|file| server.has_file(file))
        });
        if let Some(pid) = recorded.filter(|_| servers.is_empty()) {
            bail!("stop process {pid}: it is not Klamm, or belongs to another user");
        }
        servers.iter().try_for_each(RunningZooKeeper::stop)?;
        let pid_file = self.pid_file();
        let is_removed = pid_file.as_ref().is_ok_and(|file| fs::remove_file(file).is_ok());
        let result = if is_removed || !servers.is_empty() {
            "STOPPED".to_owned()
        } else {
            format!("no zookeeper to stop (could not find file {})", pid_file?.display())
        };
        Ok(writeln!(out, "Stopping zookeeper ... {result}")?)
    }

    fn status(&self, out: &mut dyn Output) -> Result<ExitCode> {
        let port = ClientPort::of_config(&self.configuration.load()?.0)?;
        let ClientPort { address, uses_tls } = &port;
        writeln!(
            out,
            "Client port found: {}. Client address: {}. Client SSL: {uses_tls}.",
            address.port, address.host
        )?;
        let fields = port.query(&self.configuration);
        match &fields {
            Ok(fields) => writeln!(out, "Mode: {}", fields["Mode"])?,
            Err(_) => writeln!(out, "Error contacting service. It is probably not running.")?,
        }
        fields.map(|_| ExitCode::SUCCESS)
    }

    /// Returns the pid in the pid file, if that process is a server of Klamm or Apache ZooKeeper.
    fn recorded_pid(&self) -> Option<i32> {
        let number = fs::read_to_string(self.pid_file().ok()?).ok()?.trim().parse().ok();
        let pid = Pid::from_raw(number.filter(|number| *number > 0)?)?;
        let arguments = platform::arguments(pid).ok()?;
        // A zombie has a name, but no arguments.
        let is_klamm = platform::has_name(pid, ZOOKEEPER_PROCESS_NAME) && !arguments.is_empty();
        let is_java = arguments.iter().any(|it| it.to_string_lossy().contains("QuorumPeerMain"));
        number.filter(|_| is_klamm || is_java)
    }

    fn pid_file(&self) -> Result<PathBuf> {
        match self.configuration.variable("ZOOPIDFILE") {
            Some(path) => Ok(path.into()),
            None => Ok(self.configuration.load()?.0.data_dir.join("zookeeper_server.pid")),
        }
    }
}
