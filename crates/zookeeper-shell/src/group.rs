//! ZooKeeper's group membership recipe: one ephemeral znode per member, below a common parent.

use std::convert::Infallible;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use anyhow::Result;
use net::transport::tcp::{TcpOptions, TcpTransport};
use znode::acl;
use znode::wire::{CreateMode, CreateRequest, ErrorCode};

use crate::client::{Client, Error, Settings, child_path};

const SESSION_TIMEOUT: Duration = Duration::from_secs(18);

/// Joins the group at `path` without TLS or a login, and calls `report` with the sorted members
/// whenever they change. Blocks, and joins again after its session has expired.
///
/// # Errors
/// When `servers` is malformed, or a server rejects a request.
pub fn watch_group(
    servers: &str,
    path: &str,
    member: &str,
    report: &dyn Fn(&[String]),
) -> Result<Infallible> {
    let settings = Arc::new(Settings {
        transport: Arc::new(TcpTransport::new(TcpOptions::default())),
        session_timeout: SESSION_TIMEOUT,
        allows_read_only: false,
        tls: None,
        login: None,
    });
    let mut reported = Vec::new();
    loop {
        let (sender, notices) = mpsc::sync_channel(1);
        let notify = Box::new(move |_| _ = sender.try_send(()));
        let client = Client::start(servers.parse()?, Arc::clone(&settings), notify)?;
        while notices.recv().is_ok() && !client.state().is_final() {
            match join(&client, path, member) {
                Ok(members) if members != reported => {
                    report(&members);
                    reported = members;
                }
                Ok(_)
                | Err(Error::Code(ErrorCode::CONNECTION_LOSS | ErrorCode::SESSION_EXPIRED, _)) => {}
                Err(error) => {
                    client.close();
                    return Err(error.into());
                }
            }
        }
        client.close();
        std::thread::sleep(SESSION_TIMEOUT);
    }
}

/// Returns the members, and sets a watch on them.
fn join(client: &Client, path: &str, member: &str) -> Result<Vec<String>, Error> {
    let parent = (path.to_owned(), CreateMode::PERSISTENT);
    for (path, mode) in [parent, (child_path(path, member), CreateMode::EPHEMERAL)] {
        let request = CreateRequest { path, data: None, acl: acl::world(acl::ALL), mode };
        match client.create(request, None) {
            Ok(_) | Err(Error::Code(ErrorCode::NODE_EXISTS, _)) => {}
            Err(error) => return Err(error),
        }
    }
    let mut members = client.children(path, true).wait()?;
    members.sort_unstable();
    Ok(members)
}
