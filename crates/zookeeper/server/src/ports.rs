//! Binds the client ports and the ports of `server.N`.
//!
//! Invariant: a failure is retried only for the host name of this server's `server.N`. In
//! Kubernetes, that name is at first unknown, or has the address of the previous pod.

use std::io::ErrorKind;
use std::net::IpAddr;
use std::time::Duration;

use net::transport::{Acceptor, Address, Binding};
use tokio::time::sleep;
use tracing::warn;

use crate::error::Error;
use crate::node::Node;

const RETRY_BACKOFF: Duration = Duration::from_secs(1);
const RETRIES_PER_WARNING: u32 = 30;

/// Each port is `None` for a standalone server, and once it is served.
#[derive(Default)]
pub(crate) struct MemberPorts {
    pub(crate) quorum: Option<Box<dyn Binding>>,
    pub(crate) election: Option<Box<dyn Acceptor>>,
    /// Whether the ports are not bound yet, because of the host name.
    pub(crate) are_pending: bool,
}

impl MemberPorts {
    /// Does not wait, because a pod may get its name only after it has responded to a probe.
    pub(crate) async fn bind_or_defer(node: &Node) -> Result<Self, Error> {
        match Self::bind(node).await {
            Err(error) if is_retriable(node, &error) => {
                Ok(Self { are_pending: true, ..Self::default() })
            }
            bound => bound,
        }
    }

    pub(crate) async fn bind_pending(&mut self, node: &Node) -> Result<(), Error> {
        if self.are_pending {
            *self = retry(node, || Self::bind(node)).await?;
        }
        Ok(())
    }

    /// Claims the quorum port again after it has been served for a while.
    pub(crate) async fn rebind_quorum(&mut self, node: &Node) -> Result<(), Error> {
        if let Some(member) = node.member(node.config.server_id) {
            self.quorum = Some(retry(node, || bind_as_member(node, &member.quorum)).await?);
        }
        Ok(())
    }

    async fn bind(node: &Node) -> Result<Self, Error> {
        let config = &node.config;
        let Some(member) = config.members.get(&config.server_id) else {
            return Ok(Self::default());
        };
        let quorum = bind_as_member(node, &member.quorum).await?;
        let election = listen(bind_as_member(node, &member.election).await?)?;
        // Debian's /etc/hosts maps the name of the machine to 127.0.1.1.
        let (host, ip) = (&member.quorum.host, quorum.local_address().ip());
        if ip.is_loopback() && is_name(host) && config.peers().any(|it| it.1.quorum.host != *host) {
            warn!(
                "{host} resolves to {ip}, which other machines cannot reach; correct /etc/hosts, \
                 or set quorumListenOnAllIPs=true"
            );
        }
        Ok(Self { quorum: Some(quorum), election: Some(election), are_pending: false })
    }
}

pub(crate) async fn open_client_port(
    node: &Node,
    address: Option<&Address>,
) -> Result<Option<Box<dyn Acceptor>>, Error> {
    let Some(address) = address else { return Ok(None) };
    let open = || async {
        let opened = node.environment.transport.listen(address).await;
        opened.map_err(|source| Error::Listen { address: address.clone(), source })
    };
    retry(node, open).await.map(Some)
}

pub(crate) fn listen(binding: Box<dyn Binding>) -> Result<Box<dyn Acceptor>, Error> {
    let local = binding.local_address();
    let address = Address::new(local.ip().to_string(), local.port());
    binding.listen().map_err(|source| Error::Listen { address, source })
}

async fn bind_as_member(node: &Node, address: &Address) -> Result<Box<dyn Binding>, Error> {
    let (id, is_wildcard) = (node.config.server_id, node.config.listens_on_all_addresses);
    let address = if is_wildcard { Address::new("", address.port) } else { address.clone() };
    let bound = node.environment.transport.bind(&address).await;
    bound.map_err(|source| Error::ListenAsMember { id, address, source })
}

async fn retry<T, F: Future<Output = Result<T, Error>>>(
    node: &Node,
    bind: impl Fn() -> F,
) -> Result<T, Error> {
    for count in 0..node.config.bind_retries_max {
        match bind().await {
            Err(error) if is_retriable(node, &error) => {
                if count.is_multiple_of(RETRIES_PER_WARNING) {
                    warn!("{error}; retrying in case DNS is not up to date");
                }
            }
            bound => return bound,
        }
        sleep(RETRY_BACKOFF).await;
    }
    bind().await
}

fn is_retriable(node: &Node, error: &Error) -> bool {
    let (Error::Listen { address, source } | Error::ListenAsMember { address, source, .. }) = error
    else {
        return false;
    };
    let own = node.config.members.get(&node.config.server_id);
    // A failed lookup has no error kind of its own.
    own.is_some_and(|own| own.quorum.host == address.host && is_name(&address.host))
        && !matches!(source.kind(), ErrorKind::AddrInUse | ErrorKind::PermissionDenied)
}

fn is_name(host: &str) -> bool {
    host.parse::<IpAddr>().is_err()
}
