//! The sender of a request that has a session.

use std::ops::Deref;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use client::admin::AclOperation;
use record_text::Subjects;

use super::Peer;
use crate::connectors::ConnectCluster;
use crate::error::{ApiError, Result};
use crate::identity::Identity;
use crate::settings::Settings;

/// A handler's only way to the cluster.
#[derive(Clone)]
pub(crate) struct Caller {
    pub identity: Arc<Identity>,
    pub settings: Arc<Settings>,
    pub peer: Peer,
}

impl Caller {
    /// The Connect cluster. It has no ACLs of its own, so a person who has signed in needs
    /// `operation` on the Kafka cluster.
    pub(crate) async fn connect(&self, operation: AclOperation) -> Result<ConnectCluster> {
        let absent = || ApiError::not_found("the console was started without --connect");
        let connect = (self.settings.connect)().ok_or_else(absent)?;
        self.require(operation).await.map(|()| connect)
    }

    /// The schema registry for its own pages and changes, under the same rule as [`Self::connect`].
    pub(crate) async fn registry_for(&self, operation: AclOperation) -> Result<schema::Registry> {
        let registry = self.schema_registry()?;
        self.require(operation).await.map(|()| registry)
    }

    /// The schema registry for decoding and encoding records, which their own ACLs protect.
    pub(crate) fn schema_registry(&self) -> Result<schema::Registry> {
        let absent = || ApiError::not_found("the console was started without --schema-registry");
        (self.settings.schema_registry)().ok_or_else(absent)
    }

    /// The schemas for one pass over the records of a topic, if the console has a registry.
    pub(crate) fn subjects(&self) -> Option<Subjects> {
        (self.settings.schema_registry)().as_ref().map(Subjects::of)
    }

    async fn require(&self, operation: AclOperation) -> Result<()> {
        if self.user.is_some() { self.clients.require(operation).await } else { Ok(()) }
    }
}

impl Deref for Caller {
    type Target = Identity;

    fn deref(&self) -> &Identity {
        &self.identity
    }
}

impl<S: Sync> FromRequestParts<S> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        parts.extensions.get().cloned().ok_or_else(|| ApiError::unauthorized("sign in first"))
    }
}
