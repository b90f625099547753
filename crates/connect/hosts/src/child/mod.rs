//! The child process for isolated Rust plugins, which serves a `LocalHost` to its worker.
//!
//! Invariant: the process exits at once, without committing, when its worker has exited or has been
//! silent for most of its session, because another worker takes over the tasks then.

mod log;
mod proxies;
mod server;

use std::env;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use connect_api::{Plugins, Result};
use connect_tasks::host::{Host, OffsetStore};
use connect_tasks::variables::Resolved;
use connect_tasks::{LocalHost, WorkerConfig, WorkerMode};
use rustix::process::{Signal, getpid, kill_process};
use tokio::process::Command;
use tokio::sync::mpsc;

use crate::platform;
use crate::wire::{Channel, Reply, Setup, ToChild, ToWorker};

const ARGUMENT: &str = "--connect-host";
/// A paused worker does not read its children's output, which blocks a print.
const PRINT_TIMEOUT: Duration = Duration::from_millis(500);

/// In a child of a worker, runs `plugins` and never returns. Otherwise does nothing.
///
/// A program that runs a worker calls this before it parses arguments or sets up logging.
pub fn run_if_child(plugins: impl FnOnce() -> Plugins) {
    if is_child() {
        let plugins = plugins();
        run(move |setup, offsets| local_host(setup, plugins, offsets));
    }
}

pub(crate) fn is_child() -> bool {
    env::args_os().nth(1).is_some_and(|argument| argument == ARGUMENT)
}

/// Runs the current program as a child. `label` identifies it in a list of processes.
pub(crate) fn command(label: &str) -> io::Result<Command> {
    let mut command = Command::new(platform::own_program()?);
    command.arg0(env::args_os().next().unwrap_or_default()).args([ARGUMENT, label]);
    Ok(command)
}

/// The environment variables that are valid Unicode, which a child inherits from its worker.
pub(crate) fn environment() -> impl Iterator<Item = (String, String)> {
    env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()))
}

/// Creates the host of a child.
pub(crate) trait NewHost:
    FnOnce(Setup, Arc<dyn OffsetStore>) -> Result<Arc<dyn Host>> + Send + 'static
{
}

impl<F> NewHost for F where
    F: FnOnce(Setup, Arc<dyn OffsetStore>) -> Result<Arc<dyn Host>> + Send + 'static
{
}

pub(crate) fn run(new_host: impl NewHost) -> ! {
    match serve(new_host) {
        Ok(()) => exit("the worker has exited"),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            exit("the worker did not respond, and its session is about to expire")
        }
        Err(error) => exit(&format!("communicate with the worker: {error}")),
    }
}

fn serve(new_host: impl NewHost) -> io::Result<()> {
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    // Fails for a terminal or a file: only a worker starts this mode.
    socket.peer_addr()?;
    rustix::stdio::dup2_stdin(File::open("/dev/null")?)?;
    let channel = Arc::new(Channel::new(&socket)?);
    log::install(Arc::clone(&channel));
    let requests = spawn_server(Arc::clone(&channel), new_host)?;
    channel.receive(socket.try_clone()?, |request, reply| {
        if let ToChild::Setup(setup) = &request {
            let timeout = setup.session_timeout_ms.map(Duration::from_millis);
            // macOS refuses options on a socket whose peer has closed it.
            if let Err(error) = socket.set_read_timeout(timeout) {
                exit(&format!("communicate with the worker: {error}"));
            }
        }
        _ = requests.send((request, reply));
    })
}

/// The server has its own thread, because the caller may be inside another runtime.
fn spawn_server(
    channel: Arc<Channel<ToWorker>>,
    new_host: impl NewHost,
) -> io::Result<mpsc::UnboundedSender<(ToChild, Reply)>> {
    let (sender, mut requests) = mpsc::unbounded_channel();
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder.worker_threads(2).enable_all().build()?;
    log::report_provided_values(Arc::clone(&channel), runtime.handle().clone());
    let server = async move {
        let Some((ToChild::Setup(setup), _)) = requests.recv().await else { return };
        let offsets = Arc::new(proxies::RemoteOffsets(Arc::clone(&channel)));
        let host = new_host(setup, offsets).unwrap_or_else(|error| exit(&error.message));
        match server::serve(host, channel, requests).await {
            Ok(()) => exit("stopped by SIGTERM"),
            Err(error) => exit(&format!("handle SIGTERM: {error}")),
        }
    };
    thread::Builder::new().name("host-server".into()).spawn(move || runtime.block_on(server))?;
    Ok(sender)
}

fn local_host(
    setup: Setup,
    plugins: Plugins,
    offsets: Arc<dyn OffsetStore>,
) -> Result<Arc<dyn Host>> {
    let mode = match setup.session_timeout_ms {
        Some(_) => WorkerMode::Distributed,
        None => WorkerMode::Standalone,
    };
    let environment: Vec<_> = environment().collect();
    let config = WorkerConfig::new(mode, setup.properties.0, &environment)?;
    // Reports the provided values of the worker's own keys.
    Resolved::new(config.unresolved(), config.providers())?;
    Ok(Arc::new(LocalHost::new(config, plugins, offsets)?))
}

/// The worker puts `cause` into the statuses of the runs.
fn exit(cause: &str) -> ! {
    _ = thread::Builder::new().spawn(|| {
        thread::sleep(PRINT_TIMEOUT);
        kill_process(getpid(), Signal::KILL)
    });
    _ = writeln!(io::stderr(), "{cause}");
    std::process::exit(1)
}
