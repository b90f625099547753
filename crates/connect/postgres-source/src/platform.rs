//! The socket option that fails a connection to an unreachable server.

use std::io;

use connect_postgres::ConnectionSettings;
use socket2::Socket;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub(crate) fn limit_silence(socket: &Socket) -> io::Result<()> {
    socket.set_tcp_user_timeout(Some(ConnectionSettings::TCP_USER_TIMEOUT))
}

/// Keepalive probes give an idle connection the same timeout. Unacknowledged data is subject to the
/// system's retransmission timeout.
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub(crate) fn limit_silence(socket: &Socket) -> io::Result<()> {
    let probing = ConnectionSettings::TCP_USER_TIMEOUT - ConnectionSettings::KEEPALIVE_IDLE;
    let count = probing.div_duration_f32(ConnectionSettings::KEEPALIVE_INTERVAL) as u32;
    socket.set_tcp_keepalive(&socket2::TcpKeepalive::new().with_retries(count))
}
