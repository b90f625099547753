//! The context that a server passes to a handler with each request: the client, the connection, the
//! API and its version.
//!
//! The context carries the authenticated principal, but the handler authorizes the request.

use protocol::ApiKey;
use protocol::generated::RequestHeader;
use protocol::wire::{DecodeError, Message, Reader};
use std::any::Any;
use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use thiserror::Error;
use tokio::time::Instant;

pub use security::Principal;

/// The id of a connection. A running node never reuses an id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnectionId(pub u64);

/// The name of a listener, as configured in the `listeners` setting.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ListenerName(Arc<str>);

/// The name and version of the client library, as the client reports them in ApiVersions (KIP-511).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientSoftware {
    pub name: String,
    pub version: String,
}

/// The context that all requests on a connection share.
#[derive(Debug)]
pub struct ConnectionContext {
    pub id: ConnectionId,
    pub listener: ListenerName,
    /// The IP address and port of the client.
    pub peer: SocketAddr,
    pub principal: Principal,
    /// The client's software, which is set by the first ApiVersions request that reports it.
    pub software: OnceLock<ClientSoftware>,
    pub slot: ServiceSlot,
}

/// A slot in which the service that handles requests can keep its own state for a connection. The
/// state is dropped once the connection has closed and its last request has finished.
#[derive(Debug, Clone, Default)]
pub struct ServiceSlot(Arc<OnceLock<Box<dyn Any + Send + Sync>>>);

/// The context of one request.
#[derive(Debug, Clone)]
pub struct RequestContext {
    pub connection: Arc<ConnectionContext>,
    pub api_key: ApiKey,
    /// The API version in the request header. The version is not validated here, so the server may
    /// not support it (KIP-511).
    pub api_version: i16,
    /// The id that the response repeats, so that the client can match the response to this request.
    pub correlation_id: i32,
    /// The client id in the request header, which is used in logs and for quotas.
    pub client_id: Option<Arc<str>>,
    /// The time at which the last byte of the request was received.
    pub received_at: Instant,
}

/// An error while decoding a request header. The server must close the connection, because without
/// a valid header it cannot know the format of the response.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum HeaderError {
    #[error("read request header: there is no api key {0}")]
    UnknownApiKey(i16),
    #[error("read request header: {0}")]
    Malformed(#[from] DecodeError),
}

impl ListenerName {
    pub fn new(name: &str) -> Self {
        Self(name.into())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl ServiceSlot {
    /// Returns the state in the slot. The first call creates the state with `T::default()`.
    ///
    /// # Panics
    /// Panics if an earlier call used a different type `T`.
    pub fn state<T: Any + Default + Send + Sync>(&self) -> &T {
        let state = self.0.get_or_init(|| Box::new(T::default()));
        state.downcast_ref().expect("a service has one type of state")
    }
}

impl ConnectionContext {
    /// Returns a copy of the context with the principal as which the client has authenticated.
    pub(crate) fn with_principal(&self, principal: Principal) -> Arc<Self> {
        Arc::new(Self {
            id: self.id,
            listener: self.listener.clone(),
            peer: self.peer,
            principal,
            software: self.software.clone(),
            slot: self.slot.clone(),
        })
    }
}

impl RequestContext {
    /// Creates the context for a raw SASL token, which a client sends without a request header
    /// after SaslHandshake version 0. Metrics count the token as a SaslAuthenticate request.
    pub(crate) fn of_bare_token(connection: &Arc<ConnectionContext>, received_at: Instant) -> Self {
        Self {
            connection: Arc::clone(connection),
            api_key: ApiKey::SaslAuthenticate,
            api_version: 0,
            correlation_id: 0,
            client_id: None,
            received_at,
        }
    }

    /// Decodes the request header in `frame`. Returns the context, and the position at which the
    /// request body starts. `client_id` holds the id of the connection's previous request, which is
    /// reused if the client sends the same id again.
    ///
    /// # Errors
    /// Fails if the header is malformed or has an unknown API key.
    pub(crate) fn read(
        connection: &Arc<ConnectionContext>,
        client_id: &mut Option<Arc<str>>,
        frame: &[u8],
        received_at: Instant,
    ) -> Result<(Self, usize), HeaderError> {
        let mut front = Reader::new(frame);
        let (id, api_version) = (front.i16()?, front.i16()?);
        let api_key = ApiKey::from_id(id).ok_or(HeaderError::UnknownApiKey(id))?;
        let mut reader = Reader::new(frame);
        let header_version = api_key.request_header_version(api_version);
        let header = RequestHeader::decode(&mut reader, header_version)?;
        if client_id.as_deref() != header.client_id.as_deref() {
            *client_id = header.client_id.as_deref().map(Arc::from);
        }
        let context = Self {
            connection: Arc::clone(connection),
            api_key,
            api_version,
            correlation_id: header.correlation_id,
            client_id: client_id.clone(),
            received_at,
        };
        Ok((context, frame.len() - reader.remaining()))
    }
}

impl fmt::Display for ConnectionId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl fmt::Display for ListenerName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::wire::Writer;

    fn connection() -> Arc<ConnectionContext> {
        Arc::new(ConnectionContext {
            id: ConnectionId(7),
            listener: ListenerName::new("PLAINTEXT"),
            peer: "10.0.0.1:5000".parse().unwrap(),
            principal: Principal::anonymous(),
            software: OnceLock::new(),
            slot: ServiceSlot::default(),
        })
    }

    fn read(frame: &[u8]) -> Result<(RequestContext, usize), HeaderError> {
        RequestContext::read(&connection(), &mut Some("earlier".into()), frame, Instant::now())
    }

    fn header(key: i16, version: i16, header_version: i16) -> Vec<u8> {
        let mut writer = Writer::new();
        let header = RequestHeader {
            request_api_key: key,
            request_api_version: version,
            correlation_id: 42,
            client_id: Some("me".into()),
        };
        header.encode(&mut writer, header_version).unwrap();
        writer.into_parts().0
    }

    #[test]
    fn headers_of_both_versions_are_read_up_to_the_body() {
        for (version, header_version) in [(11, 1), (12, 2)] {
            let mut frame = header(ApiKey::Fetch.id(), version, header_version);
            let header_size = frame.len();
            frame.extend([1, 2, 3]);
            let (context, body) = read(&frame).unwrap();
            assert_eq!((context.api_key, context.api_version), (ApiKey::Fetch, version));
            assert_eq!((context.correlation_id, body), (42, header_size));
            assert_eq!(context.client_id.as_deref(), Some("me"));
            assert_eq!(context.connection.principal.to_string(), "User:ANONYMOUS");
        }
    }

    #[test]
    fn a_version_of_api_versions_that_nobody_knows_still_has_a_header() {
        let (context, _) = read(&header(ApiKey::ApiVersions.id(), 999, 2)).unwrap();
        assert_eq!(context.api_version, 999);
    }

    #[test]
    fn unknown_keys_and_cut_headers_are_errors() {
        assert_eq!(read(&header(4, 0, 1)).unwrap_err(), HeaderError::UnknownApiKey(4));
        let whole = header(ApiKey::Fetch.id(), 12, 2);
        for length in 0..whole.len() {
            assert!(matches!(read(&whole[..length]), Err(HeaderError::Malformed(_))));
        }
    }
}
