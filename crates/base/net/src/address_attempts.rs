//! Connects to a host by name: resolves the name, then tries each of its IP addresses.
//!
//! Invariants:
//! - The DNS lookup does not count towards the connect timeout; the transport limits it.
//! - An unresponsive address delays the next one by at most [`ATTEMPT_DELAY`], and its own attempt
//!   continues meanwhile (RFC 8305).
//! - "Connection refused" is reported only if no address may have a live process, because callers
//!   take it as proof that the node is down.

use crate::timers::Timers;
use crate::transport::{Address, Transport};
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// The failure of an attempt at one address.
pub(crate) trait AttemptError {
    /// The I/O error, if the attempt failed before there was a connection.
    fn connect_error(&self) -> Option<&io::Error>;
}

/// The IP addresses of a host, each with the port; at least one.
pub(crate) async fn resolve(
    transport: &dyn Transport,
    address: &Address,
) -> io::Result<Vec<Address>> {
    // An IPv6 address would lose its zone (`%eth0`).
    if address.host.contains('%') || address.host.parse::<IpAddr>().is_ok() {
        return Ok(vec![address.clone()]);
    }
    let resolved = transport.resolve(&address.host).await?;
    Ok(resolved.iter().map(|ip| Address::new(ip.to_string(), address.port)).collect())
}

/// Runs `attempt` for the candidates in order, and returns the first success or the most
/// significant error.
pub(crate) async fn first_success<T, E: AttemptError, F: Future<Output = Result<T, E>>>(
    candidates: Vec<Address>,
    timers: &Timers,
    attempt: impl Fn(Address) -> F,
) -> Result<T, E> {
    let mut untried = candidates.into_iter();
    let mut running = Vec::new();
    let mut errors = Vec::new();
    loop {
        running.extend(untried.next().map(|candidate| Box::pin(attempt(candidate))));
        if running.is_empty() {
            let error = errors.into_iter().max_by_key(significance);
            return Err(error.expect("a host resolves to at least one address"));
        }
        tokio::select! {
            biased;
            result = next_result(&mut running) => match result {
                Ok(connected) => return Ok(connected),
                Err(error) => errors.push(error),
            },
            () = async { timers.sleep(ATTEMPT_DELAY).await }, if untried.len() > 0 => {}
        }
    }
}

/// Waits for one of the futures and removes it.
pub async fn next_result<F: Future + ?Sized>(running: &mut Vec<Pin<Box<F>>>) -> F::Output {
    poll_fn(|context| {
        for index in 0..running.len() {
            if let Poll::Ready(result) = running[index].as_mut().poll(context) {
                drop(running.remove(index));
                return Poll::Ready(result);
            }
        }
        Poll::Pending
    })
    .await
}

fn significance(error: &impl AttemptError) -> u8 {
    match error.connect_error().map(io::Error::kind) {
        None => 4,
        Some(ErrorKind::TimedOut | ErrorKind::HostUnreachable) => 3,
        Some(ErrorKind::ConnectionRefused) => 2,
        // For example an IPv6 address on a machine without IPv6.
        Some(_) => 1,
    }
}
