//! A connection to one server: TLS, the handshake, SASL, and packets.
//!
//! Not the job of this module: timeouts.
//!
//! Invariant: reading continues while a write is blocked, so pipelined requests cannot deadlock.

use std::future::pending;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow, bail, ensure};
use net::frame_budget::FrameBudget;
use net::framing::{Frame, FrameError, FrameReader, Progress};
use net::kerberos::TicketSource;
use net::tls::TlsConnector;
use net::transport::{Address, Transport, WriteHalf};
use security::Secret;
use tokio::io::{AsyncRead, AsyncWriteExt};
use tokio::time::Instant;
use znode::digest_md5::{self, Service};
use znode::wire::{
    Buffer, ConnectRequest, ConnectResponse, ErrorCode, Jute, ReplyHeader, Request, RequestHeader,
    frame,
};

/// Far above the Java client's 1 MiB, so that a znode with too many children can be cleaned up.
const RESPONSE_BYTES_MAX: usize = 1 << 30;
const TICKET_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Settings {
    pub(crate) transport: Arc<dyn Transport>,
    /// The requested timeout. The server grants the nearest one that it allows.
    pub(crate) session_timeout: Duration,
    pub(crate) allows_read_only: bool,
    pub(crate) tls: Option<TlsConnector>,
    pub(crate) login: Option<Login>,
}

pub(crate) enum Login {
    DigestMd5(digest_md5::Login),
    Kerberos(TicketSource),
}

pub(super) struct Connection {
    pub(super) address: Address,
    /// The time of the last bytes of an incomplete packet.
    pub(super) last_progress: Instant,
    reader: FrameReader<Box<dyn AsyncRead + Send + Unpin>>,
    writer: Box<dyn WriteHalf>,
    unsent: Vec<u8>,
}

/// A failure of SASL that another connection would not fix.
#[derive(Debug, thiserror::Error)]
#[error("SASL authentication failed: {0}")]
pub(super) struct LoginError(String);

impl Connection {
    pub(super) async fn open(
        settings: &Settings,
        address: &Address,
        request: &ConnectRequest,
    ) -> Result<(Self, ConnectResponse)> {
        let mut socket = settings.transport.connect(address).await?;
        if let Some(tls) = &settings.tls {
            let secured = tls.connect(socket, &address.host).await;
            socket = secured.map_err(|it| anyhow!(zookeeper::with_zookeeper_keys("ssl.", it)))?;
        }
        let budget = FrameBudget::new(RESPONSE_BYTES_MAX);
        let mut connection = Self {
            address: address.clone(),
            last_progress: Instant::now(),
            reader: FrameReader::new(socket.reader, RESPONSE_BYTES_MAX, budget),
            writer: socket.writer,
            unsent: Vec::new(),
        };
        frame(&mut connection.unsent, |out| request.encode(out));
        let packet = connection.receive().await.map_err(|error| explain(&error))?;
        Ok((connection, ConnectResponse::decode(&mut packet.bytes())?))
    }

    /// Authenticates before any other request.
    pub(super) async fn log_in(&mut self, login: &Login) -> Result<()> {
        match login {
            Login::DigestMd5(login) => self.log_in_with_password(login).await,
            Login::Kerberos(tickets) => self.log_in_with_ticket(tickets).await,
        }
    }

    async fn log_in_with_ticket(&mut self, tickets: &TicketSource) -> Result<()> {
        let started = tickets.start_login(&self.address.host, TICKET_TIMEOUT).await;
        let (mut login, mut token) = started.map_err(|error| match error.is_transient {
            true => anyhow!(error),
            false => LoginError(error.message).into(),
        })?;
        // The server's proof and its offer of security layers. Its last response has no token.
        for _ in 0..2 {
            let next = login.respond(&self.exchange_token(token).await?);
            token = next.map_err(|error| LoginError(error.to_string()))?.unwrap_or_default();
        }
        self.send_token(token).await.map(drop)
    }

    async fn log_in_with_password(&mut self, login: &digest_md5::Login) -> Result<()> {
        let challenge = self.exchange_token(Vec::new()).await?;
        let response = login.respond(Service::CLIENTS, &challenge, &net::nonce());
        let (token, proof) = response.map_err(|error| LoginError(error.to_string()))?;
        let verified = proof.verify(&self.exchange_token(token).await?);
        Ok(verified.map_err(|error| LoginError(error.to_string()))?)
    }

    async fn exchange_token(&mut self, token: Vec<u8>) -> Result<Vec<u8>> {
        let no_token = || LoginError("the server sent no token; it may not use SASL".to_owned());
        Ok(self.send_token(token).await?.ok_or_else(no_token)?)
    }

    async fn send_token(&mut self, token: Vec<u8>) -> Result<Buffer> {
        self.queue(0, &Request::Sasl(Secret::new(token)));
        let packet = self.receive().await?;
        let mut body = packet.bytes();
        let is_accepted = ReplyHeader::decode(&mut body)?.error == ErrorCode::OK;
        ensure!(is_accepted, LoginError("the server rejected the credentials".to_owned()));
        Ok(Buffer::decode(&mut body)?)
    }

    /// Queues a request for [`Self::receive`] to send, and returns its size.
    pub(super) fn queue(&mut self, xid: i32, request: &Request) -> usize {
        let start = self.unsent.len() + size_of::<i32>();
        frame(&mut self.unsent, |out| {
            RequestHeader { xid, opcode: request.opcode() }.encode(out);
            request.encode(out);
        });
        self.unsent.len() - start
    }

    /// Sends the queued requests until the next packet has arrived. Cancel safe.
    pub(super) async fn receive(&mut self) -> Result<Frame> {
        loop {
            self.reader.charge().await;
            let progress = tokio::select! {
                biased;
                progress = self.reader.read() => progress,
                Err(error) = send(&mut *self.writer, &mut self.unsent) => Err(error.into()),
            };
            match progress {
                Ok(Progress::Bytes(_)) => self.last_progress = Instant::now(),
                Ok(Progress::Frame(packet)) => return Ok(packet),
                Ok(Progress::Closed) => bail!("the server closed the connection"),
                Err(FrameError::Tls) => bail!("the server uses TLS; set zookeeper.client.secure"),
                Err(FrameError::Io(error)) => bail!(error),
                Err(error) => bail!(error),
            }
        }
    }
}

/// Adds the likely causes to a failure of the handshake, unless it names one.
fn explain(error: &anyhow::Error) -> anyhow::Error {
    let message = zookeeper::with_zookeeper_keys("ssl.", error);
    let hint = "check the port, the TLS settings, and that a majority of the servers is running";
    if message.contains("TLS") { anyhow!(message) } else { anyhow!("{message}; {hint}") }
}

/// Returns only on a failure. Cancel safe.
async fn send(writer: &mut dyn WriteHalf, unsent: &mut Vec<u8>) -> io::Result<()> {
    while !unsent.is_empty() {
        match writer.write(unsent).await? {
            0 => return Err(io::ErrorKind::WriteZero.into()),
            count => _ = unsent.drain(..count),
        }
    }
    writer.flush().await?;
    pending().await
}
