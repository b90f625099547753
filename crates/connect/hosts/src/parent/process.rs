//! Starts a child, and determines the cause of its exit.
//!
//! A child leads its own process group. A terminal's Ctrl-C therefore reaches only the worker,
//! which then stops the jobs in order, and a kill also ends the processes that a plugin started.

use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use connect_tasks::host::OffsetStore;
use rustix::process::{Pid, Signal, kill_process_group};
use tempfile::TempPath;
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

use super::link::Link;
use crate::wire::{Channel, Setup, ToChild};

/// A process that a plugin has started may keep the output open after the child's exit.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(1);

/// The command and the first message of a child.
pub(crate) struct Launch {
    pub(crate) command: Command,
    pub(crate) setup: Setup,
    /// Files that the child opens before its first heartbeat. They are deleted after it.
    pub(crate) startup_files: Vec<TempPath>,
}

pub(super) struct Process {
    pub(super) link: Arc<Link>,
    pub(super) child: Child,
    pub(super) startup_files: Vec<TempPath>,
    last_output: JoinHandle<Vec<String>>,
}

impl Process {
    pub(super) fn spawn(launch: Launch, offsets: Arc<dyn OffsetStore>) -> io::Result<Self> {
        let Launch { mut command, setup, startup_files } = launch;
        let (socket, child_socket) = UnixStream::pair()?;
        let (output, child_output) = io::pipe()?;
        let output = pipe::Receiver::from_owned_fd(output.into())?;
        command.stdin(OwnedFd::from(child_socket));
        command.stdout(child_output.try_clone()?).stderr(child_output);
        let child = command.process_group(0).kill_on_drop(true).spawn()?;
        let pid = child.id().expect("the child has not been awaited");

        let link = Arc::new(Link::new(pid, Channel::new(&socket)?, offsets));
        link.channel.notify(ToChild::Setup(setup));
        spawn_reader(Arc::clone(&link), socket)?;
        let logged = Arc::clone(&link);
        let last_output = tokio::spawn(async move { logged.log.copy_output(output).await });
        Ok(Self { link, child, startup_files, last_output })
    }

    /// Kills the child unless it has exited, and describes its end.
    pub(super) async fn end(mut self) -> String {
        // There is no id once the child is reaped, when another process could have it.
        if let Some(group) = self.child.id().and_then(|id| Pid::from_raw(id.cast_signed())) {
            _ = kill_process_group(group, Signal::KILL);
        }
        let status = self.child.wait().await;
        if let Some(reason) = self.link.kill_reason.get() {
            return format!("was killed because {reason}");
        }
        let status = status.map_or_else(|error| error.to_string(), |status| status.to_string());
        match tokio::time::timeout(OUTPUT_TIMEOUT, self.last_output).await {
            Ok(Ok(lines)) if !lines.is_empty() => {
                format!("exited with {status}; its last output:\n{}", lines.join("\n"))
            }
            _ => format!("exited with {status}"),
        }
    }
}

fn spawn_reader(link: Arc<Link>, socket: UnixStream) -> io::Result<()> {
    let runtime = Handle::current();
    let read = move || {
        let _context = runtime.enter();
        let result = link.channel.receive(socket, |request, reply| link.handle(request, reply));
        // Any other error means that the child has exited, and its status says more.
        if let Some(error) = result.err().filter(|it| it.kind() == io::ErrorKind::InvalidData) {
            _ = link.kill_reason.set(format!("it sent an {error}"));
        }
    };
    thread::Builder::new().name("host-reader".into()).spawn(read).map(drop)
}
