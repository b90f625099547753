//! The errors of the REST API, with Confluent's codes. The first three digits of a code are its
//! HTTP status.

use std::fmt::Display;

use serde_json::json;

use crate::store::Subject;

pub(crate) const BAD_REQUEST: u32 = 400;
pub(crate) const NOT_FOUND: u32 = 404;
pub(crate) const METHOD_NOT_ALLOWED: u32 = 405;
pub(crate) const INCOMPATIBLE_SCHEMA: u32 = 409;
pub(crate) const OPERATION_DENIED: u32 = 40301;
pub(crate) const SUBJECT_NOT_FOUND: u32 = 40401;
pub(crate) const VERSION_NOT_FOUND: u32 = 40402;
pub(crate) const SCHEMA_NOT_FOUND: u32 = 40403;
pub(crate) const SUBJECT_SOFT_DELETED: u32 = 40404;
pub(crate) const SUBJECT_NOT_SOFT_DELETED: u32 = 40405;
pub(crate) const VERSION_SOFT_DELETED: u32 = 40406;
pub(crate) const VERSION_NOT_SOFT_DELETED: u32 = 40407;
pub(crate) const CONFIG_NOT_SET: u32 = 40408;
pub(crate) const MODE_NOT_SET: u32 = 40409;
pub(crate) const INVALID_SCHEMA: u32 = 42201;
pub(crate) const INVALID_VERSION: u32 = 42202;
pub(crate) const INVALID_COMPATIBILITY_LEVEL: u32 = 42203;
pub(crate) const INVALID_MODE: u32 = 42204;
pub(crate) const OPERATION_NOT_PERMITTED: u32 = 42205;
pub(crate) const REFERENCE_EXISTS: u32 = 42206;
pub(crate) const ID_DOES_NOT_MATCH: u32 = 42207;
pub(crate) const INVALID_SUBJECT: u32 = 42208;
pub(crate) const SCHEMA_TOO_LARGE: u32 = 42209;
pub(crate) const CONTEXT_NOT_EMPTY: u32 = 42211;
pub(crate) const STORE_ERROR: u32 = 50001;
pub(crate) const OPERATION_TIMEOUT: u32 = 50002;
pub(crate) const FORWARDING_FAILED: u32 = 50003;
pub(crate) const UNKNOWN_LEADER: u32 = 50004;

/// A message may quote the request.
const MESSAGE_LENGTH_MAX: usize = 16_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ApiError {
    pub(crate) code: u32,
    pub(crate) message: String,
}

pub(crate) type ApiResult<T> = Result<T, ApiError>;

impl ApiError {
    pub(crate) fn new(code: u32, message: impl Display) -> Self {
        Self { code, message: message.to_string().chars().take(MESSAGE_LENGTH_MAX).collect() }
    }

    pub(super) fn subject_not_found(subject: &Subject) -> Self {
        Self::new(SUBJECT_NOT_FOUND, format!("Subject '{subject}' not found."))
    }

    pub(super) fn invalid_schema(cause: impl Display) -> Self {
        Self::new(INVALID_SCHEMA, format!("Invalid schema: {cause}"))
    }

    pub(crate) const fn status(&self) -> u16 {
        (if self.code < 1000 { self.code } else { self.code / 100 }) as u16
    }

    pub(crate) fn body(&self) -> String {
        json!({"error_code": self.code, "message": self.message}).to_string()
    }
}
