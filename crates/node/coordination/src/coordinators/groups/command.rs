//! The commands for the coordinator of a partition, in the order in which they were sent.

use std::fmt;
use std::sync::Arc;

use coordinator::{Coordinator, DeletedTopic, Effects, Response, WaiterId};
use metadata::image::TopicsImage;
use protocol::time::Now;
use storage::producer_state::TransactionGuard;
use tokio::sync::oneshot;

use super::followed_metadata::FollowedChange;

/// Passes a request to a coordinator, with the id of its waiter. Owns the request's data.
pub(super) type Request = Box<dyn FnOnce(&mut Coordinator, Now, WaiterId) -> Effects + Send>;

/// Reads from a coordinator and sends the result.
pub(super) type Look = Box<dyn FnOnce(&Coordinator) + Send>;

pub(super) enum Command {
    /// A request that may change something, or wait.
    Ask {
        request: Request,
        answer: oneshot::Sender<Response>,
        /// The transaction that the request's records belong to.
        guard: Option<TransactionGuard>,
    },
    /// A request that is answered from committed state.
    Look(Look),
    /// The topics at the start of the leadership: offsets of all others are deleted.
    KeepOffsetsOf(TopicsImage),
    /// Topics that were deleted.
    ForgetTopics(Arc<[DeletedTopic]>),
    /// A change of the metadata that consumer groups depend on.
    Follow(FollowedChange),
}

impl fmt::Debug for Command {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Ask { .. } => "Ask",
            Self::Look(_) => "Look",
            Self::KeepOffsetsOf(_) => "KeepOffsetsOf",
            Self::ForgetTopics(_) => "ForgetTopics",
            Self::Follow(_) => "Follow",
        })
    }
}
