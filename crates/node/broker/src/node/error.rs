//! Errors for which a node does not start.

use super::admission::AdmissionError;
use super::connection_limits::UnknownHost;
use super::directories::DirectoriesError;
use crate::listener_security::SecurityError;
use context::fatal::FatalError;
use context::metadata_records::MetadataLogError;
use controller::lifecycle::LifeIsOver;
use net::transport::Address;
use quorum::OpenError;
use std::io;
use storage::directories::LoadError;
use thiserror::Error;

/// An error for which a node does not start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The configuration asks for what there is not yet.
    #[error("{0}")]
    Unsupported(&'static str),
    /// An address cannot be had.
    #[error("listen on {address} for listener {name}: {source}")]
    Listen {
        /// The listener.
        name: String,
        address: Address,
        source: io::Error,
    },
    /// A host with a limit of connections cannot be found.
    #[error("{0}")]
    Limits(#[from] UnknownHost),
    /// The key store or the trust store of a listener cannot be used.
    #[error("{0}")]
    Security(SecurityError),
    /// The log directories are not this node's to use.
    #[error(transparent)]
    Directories(#[from] DirectoriesError),
    /// The log directory of the metadata does not work.
    #[error("open metadata log: its log directory is offline")]
    MetadataDirectoryOffline,
    /// The metadata log cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The bootstrap records of a new cluster cannot be read.
    #[error(transparent)]
    Metadata(#[from] MetadataLogError),
    /// The broker must not register.
    #[error(transparent)]
    Admission(#[from] AdmissionError),
    /// The logs cannot be loaded.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// A part of the node failed while it started.
    #[error(transparent)]
    Failed(#[from] FatalError),
    /// The metadata show the broker as fenced or shutting down after the controller unfenced it.
    #[error("the controller unfenced the broker, but the metadata do not show it as active")]
    NotUsed,
    /// The log directories belong to another cluster than the controller.
    #[error(
        "the controller at {controller} belongs to a different cluster than the log directories, \
         whose meta.properties have cluster.id={cluster_id}; if they have the data of this broker, \
         controller.quorum.voters or controller.quorum.bootstrap.servers has to name a controller \
         of their cluster; if they are new and were formatted with a wrong id, delete them and \
         format them again with the id (--cluster-id, or CLUSTER_ID in a container) that `klamm \
         cluster cluster-id --bootstrap-server HOST:PORT` prints for a broker of the cluster"
    )]
    OtherCluster { controller: Address, cluster_id: String },
    /// The controller did not let the broker in.
    #[error(transparent)]
    NotLetIn(#[from] LifeIsOver),
}
