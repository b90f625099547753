//! A blocking ZooKeeper client. Its session runs on a thread of its own, so it stays alive while
//! the shell waits for input or for a pager.
//!
//! Invariants:
//! - A request is sent at most once. After a connection loss its outcome is unknown.
//! - An expired session is never replaced silently.

mod connect_string;
mod connection;
mod error;
mod notice;
mod operations;
mod session;
mod watches;

use std::marker::PhantomData;
use std::sync::Arc;

use anyhow::Context;
use tokio::sync::{Notify, mpsc, oneshot};
use znode::wire::{ErrorCode, Jute, Request};

use connect_string::ConnectString;
use notice::Notifier;
use session::{Job, Response, Session};

pub(crate) use connection::{Login, Settings};
pub(crate) use error::{Error, validate_path};
pub(crate) use notice::{Event, KeeperState, Notice};
pub(crate) use operations::{ANY_VERSION, WithStat, child_path};
pub(crate) use watches::{WatchMode, WatcherType};

#[derive(Clone)]
pub(crate) struct Client {
    /// Empty if there is none.
    chroot: String,
    jobs: mpsc::UnboundedSender<Job>,
    notifier: Arc<Notifier>,
    stop: Arc<Notify>,
}

/// A submitted request whose response is a `T`. Several pending requests are pipelined.
#[must_use]
pub(crate) struct Pending<T> {
    /// The path that an error names.
    path: String,
    response: Result<oneshot::Receiver<Response>, Error>,
    notifier: Arc<Notifier>,
    body: PhantomData<T>,
}

impl Client {
    /// Starts to connect. Requests may be submitted at once.
    pub(crate) fn start(
        target: ConnectString,
        settings: Arc<Settings>,
        notify: Box<dyn Fn(Notice) + Send + Sync>,
    ) -> anyhow::Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.context("start runtime")?;
        let (jobs, queue) = mpsc::unbounded_channel();
        let notifier = Arc::new(Notifier::new(target.chroot.clone(), notify));
        let session = Session::new(target.servers, settings, queue, Arc::clone(&notifier));
        let client = Self { chroot: target.chroot, jobs, notifier, stop: Arc::default() };
        let stop = Arc::clone(&client.stop);
        std::thread::spawn(move || {
            runtime.block_on(async {
                tokio::select! {
                    biased;
                    () = stop.notified() => {}
                    () = session.run() => {}
                }
            });
        });
        Ok(client)
    }

    /// Closes the session. Without a connection it is left to expire.
    pub(crate) fn close(&self) {
        if self.state().is_connected() {
            _ = self.submit::<()>("", Request::CloseSession(())).wait();
        }
        self.notifier.set_state(KeeperState::Closed);
        self.stop.notify_one();
    }

    pub(crate) fn state(&self) -> KeeperState {
        self.notifier.state()
    }

    /// Submits a request about `path`. `request` is given the path on the server.
    pub(crate) fn request<T>(
        &self,
        path: &str,
        request: impl FnOnce(String) -> Request,
    ) -> Pending<T> {
        self.enqueue(path, self.server_path(path).map(request), false)
    }

    /// Submits a request as it is, without the chroot. An error names `path`.
    pub(crate) fn submit<T>(&self, path: &str, request: Request) -> Pending<T> {
        self.enqueue(path, Ok(request), false)
    }

    fn enqueue<T>(
        &self,
        path: &str,
        request: Result<Request, Error>,
        removes_locally: bool,
    ) -> Pending<T> {
        let response = request.map(|request| {
            let (caller, response) = oneshot::channel();
            _ = self.jobs.send(Job { request, removes_locally, caller: Some(caller) });
            response
        });
        let notifier = Arc::clone(&self.notifier);
        Pending { path: path.to_owned(), response, notifier, body: PhantomData }
    }

    fn server_path(&self, path: &str) -> Result<String, Error> {
        validate_path(path)?;
        let is_chroot = path == "/" && !self.chroot.is_empty();
        Ok(if is_chroot { self.chroot.clone() } else { format!("{}{path}", self.chroot) })
    }
}

impl<T: Jute> Pending<T> {
    pub(crate) fn wait(self) -> Result<T, Error> {
        // A session drops its jobs when it ends.
        let ended = |_| match self.notifier.state() {
            KeeperState::AuthFailed => Err(ErrorCode::AUTH_FAILED),
            _ => Err(ErrorCode::SESSION_EXPIRED),
        };
        let body = self.response?.blocking_recv().unwrap_or_else(ended);
        let decode = |body: Vec<u8>| T::decode(&mut &*body).or(Err(ErrorCode::MARSHALLING_ERROR));
        body.and_then(decode).map_err(|code| Error::Code(code, self.path))
    }

    /// Returns `None` instead of the error `tolerated`.
    pub(crate) fn wait_unless(self, tolerated: ErrorCode) -> Result<Option<T>, Error> {
        match self.wait() {
            Err(Error::Code(code, _)) if code == tolerated => Ok(None),
            result => result.map(Some),
        }
    }
}
