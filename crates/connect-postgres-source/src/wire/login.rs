//! Opens a connection: TCP, TLS, the session's settings, and authentication.

use std::io;
use std::sync::Arc;

use bytes::BytesMut;
use connect_postgres::{Cause, ConnectionSettings, DatabaseError, SslMode, TlsSettings};
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};
use postgres_protocol::message::frontend;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;

use super::connection::{Connection, Socket, unavailable};
use super::reader::{DatabaseResult, Reader, malformed};
use crate::config::Settings;

const AUTHENTICATED: u32 = 0x00;
const CLEARTEXT: u32 = 0x03;
const MD5: u32 = 0x05;
const SASL: u32 = 0x0a;

/// Overrides the defaults of the server, database and role, so that text forms are predictable and
/// a snapshot is neither cancelled nor silently filtered.
const SESSION: [(&str, &str); 12] = [
    ("client_encoding", "UTF8"),
    ("client_min_messages", "warning"),
    ("DateStyle", "ISO"),
    ("IntervalStyle", "iso_8601"),
    ("TimeZone", "UTC"),
    ("bytea_output", "hex"),
    ("extra_float_digits", "3"),
    ("standard_conforming_strings", "on"),
    ("statement_timeout", "0"),
    ("idle_in_transaction_session_timeout", "0"),
    ("row_security", "off"),
    // The planner overestimates the recursive catalog queries, and would compile them.
    ("jit", "off"),
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Queries,
    /// Queries and replication commands.
    Replication,
}

pub(crate) async fn connect(settings: &Settings, purpose: Purpose) -> DatabaseResult<Connection> {
    let login = &settings.connection;
    let (host, port) = &login.servers[0];
    let attempt = async {
        let socket = open_socket(host, *port).await.map_err(unavailable)?;
        let socket = negotiate_tls(socket, host, &login.tls).await?;
        let mut connection = Connection::new(socket, settings.response_timeout);
        let mut parameters = SESSION.to_vec();
        parameters.extend([("user", &*login.user), ("database", &login.database)]);
        parameters.push(("application_name", &login.application_name));
        parameters.extend((purpose == Purpose::Replication).then_some(("replication", "database")));
        connection.send(|output| frontend::startup_message(parameters, output)).await?;
        authenticate(&mut connection, login).await?;
        connection.finish_response().await?;
        Ok(connection)
    };
    let result = tokio::time::timeout(login.connect_timeout, attempt).await;
    let result = result.unwrap_or_else(|_| Err(unavailable("timed out")));
    result.map_err(|error| error.context(format_args!("connect to PostgreSQL at {host}:{port}")))
}

async fn open_socket(host: &str, port: u16) -> io::Result<TcpStream> {
    let socket = TcpStream::connect((host, port)).await?;
    socket.set_nodelay(true)?;
    let keepalive = TcpKeepalive::new()
        .with_time(ConnectionSettings::KEEPALIVE_IDLE)
        .with_interval(ConnectionSettings::KEEPALIVE_INTERVAL);
    SockRef::from(&socket).set_tcp_keepalive(&keepalive)?;
    crate::platform::limit_silence(&SockRef::from(&socket))?;
    Ok(socket)
}

async fn negotiate_tls(
    mut socket: TcpStream,
    host: &str,
    tls: &TlsSettings,
) -> DatabaseResult<Box<dyn Socket>> {
    if tls.mode == SslMode::Disable {
        return Ok(Box::new(socket));
    }
    let mut request = BytesMut::new();
    frontend::ssl_request(&mut request);
    socket.write_all(&request).await.map_err(unavailable)?;
    // Only one byte is read, so that no plaintext is mistaken for a part of the TLS session.
    match socket.read_u8().await.map_err(unavailable)? {
        b'S' => {
            let name = ServerName::try_from(host.to_owned()).map_err(denied)?;
            let handshake =
                TlsConnector::from(Arc::new(tls.client_config()?)).connect(name, socket);
            Ok(Box::new(handshake.await.map_err(|error| denied(error).context("TLS handshake"))?))
        }
        b'N' if tls.mode == SslMode::Prefer => Ok(Box::new(socket)),
        b'N' => Err(denied("the server does not offer TLS, which database.sslmode requires")),
        _ => Err(malformed()),
    }
}

async fn authenticate(
    connection: &mut Connection,
    login: &ConnectionSettings,
) -> DatabaseResult<()> {
    let password = login.password.as_ref().map(|password| password.reveal().as_bytes());
    let password = || password.ok_or_else(|| denied("the server requires database.password"));
    loop {
        let response = match authentication_request(connection).await? {
            (AUTHENTICATED, _) => return Ok(()),
            (CLEARTEXT, _) => password()?.to_vec(),
            (MD5, mut salt) => {
                md5_hash(login.user.as_bytes(), password()?, salt.u32()?.to_be_bytes()).into()
            }
            (SASL, _) => {
                exchange_scram(connection, password()?).await?;
                continue;
            }
            _ => return Err(denied("only passwords and certificates are supported for the login")),
        };
        connection.send(|output| frontend::password_message(&response, output)).await?;
    }
}

async fn exchange_scram(connection: &mut Connection, password: &[u8]) -> DatabaseResult<()> {
    let mut scram = ScramSha256::new(password, ChannelBinding::unsupported());
    let first = scram.message();
    connection.send(|output| frontend::sasl_initial_response(SCRAM_SHA_256, first, output)).await?;
    let (_, challenge) = authentication_request(connection).await?;
    scram.update(&challenge.0).map_err(denied)?;
    connection.send(|output| frontend::sasl_response(scram.message(), output)).await?;
    let (_, signature) = authentication_request(connection).await?;
    scram.finish(&signature.0).map_err(denied)
}

async fn authentication_request(connection: &mut Connection) -> DatabaseResult<(u32, Reader)> {
    let (b'R', mut body) = connection.receive().await? else { return Err(malformed()) };
    Ok((body.u32()?, body))
}

fn denied(reason: impl ToString) -> DatabaseError {
    DatabaseError::new(Cause::Access, reason.to_string())
}
