//! One HTTP/1.1 request on a connection of its own (RFC 9112), over the node's or client's
//! transport and with its certificate checks.
//!
//! Invariant: memory grows with the bytes received, never by a length in the response.

use super::{CONTENT_BYTES_MAX, Fault};
use crate::address_attempts::first_success;
use crate::request_connection::{RequestConnection, RequestError};
use crate::timers::Timers;
use crate::tls::TlsError;
use crate::transport::{Address, Connection, Transport};
use security::sasl::oauth::{HttpLocation, TokenRequest};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader, Take};

/// The largest response, with room for headers and the sizes of chunks.
const RESPONSE_BYTES_MAX: u64 = CONTENT_BYTES_MAX as u64 + (64 << 10);
/// For one of a host's addresses. The caller limits the whole request.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(60);

struct Response<'a>(Take<BufReader<&'a mut (dyn AsyncRead + Send + Unpin)>>);

struct Head {
    status: u16,
    length: Option<u64>,
    is_chunked: bool,
}

/// Connects to the location or its proxy. For TLS, the proxy opens a tunnel.
pub(super) async fn connect(
    transport: &dyn Transport,
    location: &HttpLocation,
    timers: &Timers,
) -> Result<Connection, Fault> {
    let (host, port) =
        location.proxy.clone().unwrap_or_else(|| (location.host.clone(), location.port));
    let address = &Address::new(host, port);
    let candidates = RequestConnection::resolve(transport, address).await?;
    let attempt = |resolved| {
        RequestConnection::connect(transport, address, resolved, CONNECT_TIMEOUT, timers)
    };
    let mut connection = first_success(candidates, timers, attempt).await?;
    if location.proxy.is_some() && location.tls.is_some() {
        let target = Address::new(location.host.as_str(), location.port);
        let request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n\r\n");
        let mut response = Response::to(&mut connection, &request).await?;
        // The client sends first in TLS, so the buffer holds nothing of the tunnel.
        match response.head().await?.status {
            200..=299 => {}
            status => return Err(Fault::Proxy(status)),
        }
    }
    Ok(connection)
}

/// Sends a GET, or a POST for a token, and returns the body of a successful response.
pub(super) async fn exchange(
    mut connection: Connection,
    HttpLocation { authority, target, proxy, tls, .. }: &HttpLocation,
    request: Option<&TokenRequest>,
) -> Result<Vec<u8>, Fault> {
    let is_for_proxy = proxy.is_some() && tls.is_none();
    let origin = if is_for_proxy { format!("http://{authority}") } else { String::new() };
    let start = format!(
        "{origin}{target} HTTP/1.1\r\nHost: {authority}\r\nUser-Agent: klamm\r\n\
         Accept: application/json\r\nCache-Control: no-cache\r\nConnection: close\r\n"
    );
    let text = match request {
        None => format!("GET {start}\r\n"),
        Some(TokenRequest { authorization, form }) => format!(
            "POST {start}Authorization: {}\r\nContent-Type: application/x-www-form-urlencoded\r\n\
             Content-Length: {}\r\n\r\n{form}",
            authorization.reveal(),
            form.len()
        ),
    };
    let mut response = Response::to(&mut connection, &text).await?;
    match response.read().await {
        _ if response.0.limit() == 0 => Err(Fault::TooLarge),
        Ok((200 | 201, body)) => Ok(body),
        Ok((status @ 300..=399, _)) => Err(Fault::Redirect(status)),
        Ok((status, body)) => Err(Fault::Status { status, code: TokenRequest::error_code(&body) }),
        Err(fault) => Err(fault),
    }
}

impl<'a> Response<'a> {
    /// Sends the request.
    async fn to(connection: &'a mut Connection, request: &str) -> Result<Self, Fault> {
        connection.writer.write_all(request.as_bytes()).await?;
        connection.writer.flush().await?;
        let reader: &mut (dyn AsyncRead + Send + Unpin) = &mut *connection.reader;
        Ok(Self(BufReader::new(reader).take(RESPONSE_BYTES_MAX)))
    }

    async fn head(&mut self) -> Result<Head, Fault> {
        let line = self.line().await?;
        let status = line.strip_prefix("http/1.").and_then(|it| it.split(' ').nth(1)?.parse().ok());
        let status = status.ok_or(Fault::Malformed)?;
        let (mut length, mut is_chunked) = (None, false);
        while let Some((name, value)) = self.line().await?.split_once(':') {
            match name {
                "content-length" => length = Some(number(value, 10)?),
                "transfer-encoding" => is_chunked = value.trim() == "chunked",
                _ => {}
            }
        }
        Ok(Head { status, length, is_chunked })
    }

    /// The status and the body.
    async fn read(&mut self) -> Result<(u16, Vec<u8>), Fault> {
        let Head { status, length, is_chunked } = self.head().await?;
        let mut body = Vec::new();
        match length {
            _ if is_chunked => self.append_chunks(&mut body).await?,
            Some(length) => self.append(length, &mut body).await?,
            None => _ = self.0.read_to_end(&mut body).await?,
        }
        Ok((status, body))
    }

    async fn append_chunks(&mut self, body: &mut Vec<u8>) -> Result<(), Fault> {
        loop {
            let size = number(self.line().await?.split(';').next().unwrap_or_default(), 16)?;
            if size == 0 {
                return Ok(());
            }
            self.append(size, body).await?;
            self.line().await?;
        }
    }

    async fn append(&mut self, length: u64, body: &mut Vec<u8>) -> Result<(), Fault> {
        let count = (&mut self.0).take(length).read_to_end(body).await?;
        (count as u64 == length).then_some(()).ok_or_else(cut_off)
    }

    /// The next line, in lower case and without its end.
    async fn line(&mut self) -> Result<String, Fault> {
        let mut line = Vec::new();
        self.0.read_until(b'\n', &mut line).await?;
        let line = line.strip_suffix(b"\n").ok_or_else(cut_off)?;
        Ok(String::from_utf8_lossy(line).trim_end().to_ascii_lowercase())
    }
}

fn number(text: &str, radix: u32) -> Result<u64, Fault> {
    u64::from_str_radix(text.trim(), radix).map_err(|_| Fault::Malformed)
}

fn cut_off() -> Fault {
    Fault::Network("the connection was closed before the end of the response".to_owned())
}

impl From<io::Error> for Fault {
    fn from(error: io::Error) -> Self {
        Self::Network(error.to_string())
    }
}

impl From<RequestError> for Fault {
    fn from(error: RequestError) -> Self {
        Self::Network(error.to_string())
    }
}

impl From<TlsError> for Fault {
    fn from(error: TlsError) -> Self {
        let text = error.to_string();
        if error.is_network_error() { Self::Network(text) } else { Self::Tls(text) }
    }
}
