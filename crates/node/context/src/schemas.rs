//! The interface to a schema registry, for topics that validate their records. The program that
//! starts the node implements it, so the broker depends on no schema format.

use std::fmt;

use config::SchemaValidation;
use net::BoxFuture;
use protocol::records::StoredRecords;

/// A record that its topic refuses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchemaViolation {
    pub batch_index: i32,
    pub message: String,
}

/// The invalid records of a batch, or the reason why the registry cannot tell.
pub type Verdict = Result<Vec<SchemaViolation>, String>;

/// Checks records against the schemas of a registry.
pub trait SchemaValidator: fmt::Debug + Send + Sync {
    /// Completes at once if all schemas are cached. The future may be dropped at any time.
    fn validate<'a>(
        &'a self,
        topic: &'a str,
        rules: SchemaValidation,
        records: StoredRecords<'a>,
    ) -> BoxFuture<'a, Verdict>;
}
