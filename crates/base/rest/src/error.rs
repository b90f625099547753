//! The failures of TLS settings and of requests.

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A setting or a URL is invalid.
    #[error("{0}")]
    Config(String),
    /// A request has no response. Another attempt may succeed.
    #[error("{0}")]
    Request(String),
}
