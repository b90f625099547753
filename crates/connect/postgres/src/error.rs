//! Errors of the server and the driver, classified by what can resolve them.

use std::error::Error as _;
use std::{fmt, io, iter};

use connect_api::Error;

/// A failed connection attempt or statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseError {
    pub cause: Cause,
    /// The SQLSTATE, if the server sent the error.
    pub code: Option<String>,
    /// The server's message without its detail, which can quote a whole row.
    pub message: String,
}

/// The reason why a connection attempt or a statement failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The server is down, full, read-only or busy. The same statement can succeed later.
    Unavailable,
    /// A row has an invalid value, or a constraint or a trigger rejects it.
    Row,
    /// A table, column, type or index is not as the statement expects.
    Schema,
    /// The login, a certificate or a privilege is rejected, or the database does not exist.
    Access,
    Other,
}

impl Cause {
    /// Classifies an SQLSTATE; see "PostgreSQL Error Codes" in the manual.
    pub fn of_code(code: &str) -> Self {
        match (code.get(..2).unwrap_or_default(), code) {
            (_, "42501") | ("28" | "3D", _) => Self::Access,
            (_, "25006" | "25P03" | "25P04" | "55006" | "55P03")
            | ("08" | "40" | "53" | "57" | "58", _) => Self::Unavailable,
            // 54000 is a row or an index entry that is too large, but also the refusal of all
            // writes before a transaction id wraparound, so the code alone cannot blame the row.
            (_, "P0001" | "54001") | ("21" | "22" | "23" | "44", _) => Self::Row,
            ("42" | "3F", _) => Self::Schema,
            _ => Self::Other,
        }
    }
}

impl DatabaseError {
    /// An error that the server did not send.
    pub fn new(cause: Cause, message: impl Into<String>) -> Self {
        Self { cause, code: None, message: message.into() }
    }

    /// An error response of the server.
    pub fn of_server(code: &str, message: &str) -> Self {
        Self { code: Some(code.to_owned()), ..Self::new(Cause::of_code(code), message) }
    }

    /// Prefixes the message with what failed, such as `write to table orders`.
    #[must_use]
    pub fn context(self, action: impl fmt::Display) -> Self {
        Self { message: format!("{action}: {}", self.message), ..self }
    }
}

impl From<tokio_postgres::Error> for DatabaseError {
    fn from(error: tokio_postgres::Error) -> Self {
        if let Some(response) = error.as_db_error() {
            let mut error = Self::of_server(response.code().code(), response.message());
            let is_wraparound =
                response.routine().is_some_and(|routine| routine.starts_with("GetNew"));
            if response.code().code() == "54000" {
                error.cause = if is_wraparound { Cause::Unavailable } else { Cause::Row };
            }
            return error;
        }
        let cause = match error.source().and_then(|source| source.downcast_ref::<io::Error>()) {
            Some(source) if source.get_ref().is_some_and(|inner| inner.is::<rustls::Error>()) => {
                Cause::Access
            }
            Some(source) if source.kind() == io::ErrorKind::InvalidInput => Cause::Other,
            Some(_) => Cause::Unavailable,
            None if error.is_closed() => Cause::Unavailable,
            None => Cause::Other,
        };
        let sources = iter::successors(error.source(), |&source| source.source());
        Self::new(
            cause,
            sources.fold(error.to_string(), |text, source| format!("{text}: {source}")),
        )
    }
}

/// Never a configuration error: an operator can fix any cause on the server, so the task restarts.
impl From<DatabaseError> for Error {
    fn from(error: DatabaseError) -> Self {
        match error.cause {
            Cause::Unavailable => Self::retriable(error.to_string()),
            _ => Self::failed(error.to_string()),
        }
    }
}

impl fmt::Display for DatabaseError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)?;
        self.code.as_ref().map_or(Ok(()), |code| write!(formatter, " (SQLSTATE {code})"))
    }
}

impl std::error::Error for DatabaseError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_fault_of_the_row_is_blamed_on_the_row() {
        for (codes, cause) in [
            ("53100 25006 57P01 40P01 08006 55006", Cause::Unavailable),
            ("22001 22P02 23505 23502 P0001", Cause::Row),
            ("42P01 42703 42P10 3F000", Cause::Schema),
            ("28P01 42501 3D000", Cause::Access),
            ("XX001 54000 0A000 € ", Cause::Other),
        ] {
            codes.split(' ').for_each(|code| assert_eq!(Cause::of_code(code), cause, "{code}"));
        }
    }
}
