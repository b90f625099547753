//! Requests of the crate protocol over krafka's connections, with the security that these have.
//!
//! krafka shows its connections only behind its feature `internal`, which may change with any
//! version; outside of this file it is used to find brokers.
//!
//! Not the job of this module: which broker is asked, and what follows from an error code.

use std::marker::PhantomData;
use std::time::Duration;

use bytes::Bytes;
use krafka::__private::network::BrokerConnection;
use krafka::__private::protocol::ApiKey as KrafkaApiKey;
use krafka::{KrafkaError, ProtocolErrorKind};
use protocol::api_key::Request;
use protocol::wire::{Message, Reader, Writer};

/// The bytes of a response.
pub(crate) struct Answer<R> {
    pub(crate) bytes: Bytes,
    version: i16,
    request: PhantomData<R>,
}

impl<R> Answer<R> {
    /// Decodes the response.
    ///
    /// # Errors
    /// When it is malformed.
    pub(crate) fn decode<'a, 'r>(&'r self) -> Result<R::Response<'r>, KrafkaError>
    where
        R: Request<'a>,
    {
        let decoded = R::Response::decode(&mut Reader::new(&self.bytes), self.version);
        decoded.map_err(|error| malformed(&error))
    }
}

/// Sends a request in the newest version up to `version_max` that both know. The answer may take
/// `timeout` or the request timeout of the connection, whichever is longer.
pub(crate) async fn ask<'a, R: Request<'a>>(
    connection: &BrokerConnection,
    request: &R,
    version_max: i16,
    timeout: Duration,
) -> Result<Answer<R>, KrafkaError> {
    let (key, version, body) = encode(connection, request, version_max)?;
    let sent = connection.send_request_with_timeout(key, version, timeout, |buffer| {
        buffer.extend_from_slice(body.buffer());
        Ok(())
    });
    Ok(Answer { bytes: sent.await?, version, request: PhantomData })
}

fn encode<'a, R: Request<'a>>(
    connection: &BrokerConnection,
    request: &R,
    version_max: i16,
) -> Result<(KrafkaApiKey, i16, Writer), KrafkaError> {
    let key = KrafkaApiKey::from_i16(R::KEY.id());
    let version = connection.negotiate_api_version(key, version_max, *R::VERSIONS.start());
    let Some(version) = version else {
        let what = format!("broker does not support {}", R::NAME);
        return Err(KrafkaError::protocol_kind(ProtocolErrorKind::UnknownApiVersion, what));
    };
    let mut writer = Writer::new();
    let encoded = request.encode(&mut writer, version);
    encoded.map_err(|error| malformed(&error))?;
    Ok((key, version, writer))
}

/// The error for bytes that are not what they should be.
pub(crate) fn malformed(error: &dyn std::error::Error) -> KrafkaError {
    KrafkaError::protocol_kind(ProtocolErrorKind::Malformed, error.to_string())
}
