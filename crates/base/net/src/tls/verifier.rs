//! Connects rustls to the certificate checks of `security`, for both sides and both TLS versions.
//!
//! Invariant: a peer proves that it holds the key of its certificate. The handshake signature is
//! verified with the bare public key, because webpki cannot parse every accepted certificate.

use super::machine_roots::machine_roots;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, OtherError, SignatureScheme};
use security::tls::{
    Certificate, CertificateError, ClientAuth, Purpose, Rejection, Timestamp, TrustStore,
};
use std::cell::Cell;
use std::sync::Arc;

/// The most bytes of CA names in a certificate request; Java limits the message to 32 KiB.
const HINT_BYTES_MAX: usize = 16 << 10;

tokio::task_local! {
    /// The reason why the current handshake rejected a certificate. The errors of rustls select
    /// the alert for the peer, but have no room for the subject and the issuer.
    static REJECTION: Cell<Option<CertificateError>>;
}

#[derive(Debug)]
pub(super) struct Verifier {
    trust: TrustStore,
    algorithms: WebPkiSupportedAlgorithms,
    verifies_host_name: bool,
    client_auth: ClientAuth,
    /// The names of the trusted certificates, by which a Java client chooses its own.
    hints: Vec<DistinguishedName>,
}

/// Runs a handshake, and also returns the reason if it rejected the peer's certificate.
pub(super) async fn with_rejection<T>(
    handshake: impl Future<Output = T>,
) -> (T, Option<CertificateError>) {
    REJECTION.scope(Cell::new(None), async { (handshake.await, REJECTION.with(Cell::take)) }).await
}

impl Verifier {
    pub(super) fn of_servers(
        trust: &TrustStore,
        provider: &CryptoProvider,
        verifies_host_name: bool,
    ) -> Self {
        Self {
            trust: trust.clone().with_default_roots(machine_roots),
            algorithms: provider.signature_verification_algorithms,
            verifies_host_name,
            client_auth: ClientAuth::None,
            hints: Vec::new(),
        }
    }

    pub(super) fn of_clients(
        trust: &TrustStore,
        provider: &CryptoProvider,
        client_auth: ClientAuth,
    ) -> Self {
        let names = trust.certificates().iter().map(|certificate| &certificate.subject_der);
        // Without hints a client sends any certificate that it has.
        let fits = names.clone().map(Vec::len).sum::<usize>() <= HINT_BYTES_MAX;
        let hints = names.filter(|_| fits).map(|name| name.clone().into()).collect();
        Self { client_auth, hints, ..Self::of_servers(trust, provider, false) }
    }

    fn verify(
        &self,
        peer: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        purpose: Purpose,
        host: Option<&ServerName<'_>>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let now = Timestamp(now.as_secs() as i64);
        let Err(error) = self.trust.verify(peer, intermediates, purpose, host, now) else {
            return Ok(());
        };
        let _ = REJECTION.try_with(|rejection| rejection.set(Some(error.clone())));
        Err(Error::InvalidCertificate(match error.rejection {
            Rejection::Expired(_) => rustls::CertificateError::Expired,
            Rejection::NotYetValid(_) => rustls::CertificateError::NotValidYet,
            Rejection::UnknownIssuer(_) => rustls::CertificateError::UnknownIssuer,
            Rejection::WrongPurpose(_) => rustls::CertificateError::InvalidPurpose,
            Rejection::WrongHost { .. } => rustls::CertificateError::NotValidForName,
            _ => rustls::CertificateError::Other(OtherError(Arc::new(error))),
        }))
    }

    /// A scheme of TLS 1.2 does not name the curve, so it stands for several algorithms.
    fn verify_tls12(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let schemes = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let algorithms = schemes.flat_map(|(_, algorithms)| *algorithms);
        if parse(certificate)?.has_signed(message, signed.signature(), algorithms) {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(rustls::CertificateError::BadSignature.into())
    }

    fn verify_tls13(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = parse(certificate)?.public_key;
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }
}

fn parse(der: &CertificateDer<'_>) -> Result<Certificate, Error> {
    Ok(Certificate::parse(der).ok_or(rustls::CertificateError::BadEncoding)?)
}

/// The methods that both verifier traits have.
macro_rules! signature_methods {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signed: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            self.verify_tls12(message, certificate, signed)
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signed: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            self.verify_tls13(message, certificate, signed)
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            self.algorithms.supported_schemes()
        }
    };
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        peer: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let host = self.verifies_host_name.then_some(host);
        self.verify(peer, intermediates, Purpose::Server, host, now)?;
        Ok(ServerCertVerified::assertion())
    }

    signature_methods!();
}

impl ClientCertVerifier for Verifier {
    fn offer_client_auth(&self) -> bool {
        self.client_auth != ClientAuth::None
    }

    fn client_auth_mandatory(&self) -> bool {
        self.client_auth == ClientAuth::Required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.hints
    }

    fn verify_client_cert(
        &self,
        peer: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(peer, intermediates, Purpose::Client, None, now)?;
        Ok(ClientCertVerified::assertion())
    }

    signature_methods!();
}
