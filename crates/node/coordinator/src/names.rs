//! Names of groups, members, topics and transactional producers. Cheap to clone, since timers, maps
//! and pending appends all hold them.

use std::borrow::Borrow;
use std::fmt;
use std::sync::Arc;

macro_rules! name {
    ($($(#[$doc:meta])* $name:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(Arc<str>);

        impl $name {
            #[must_use]
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                Self(text.into())
            }
        }

        impl Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.write_str(&self.0)
            }
        }
    )*};
}

name! {
    /// The name of a group; may be empty for consumers of the first versions that only commit.
    GroupId;
    /// The id that the coordinator gave a member: client id or instance id, a hyphen and a UUID.
    MemberId;
    TopicName;
    /// The id of a part of a streams group's topology.
    SubtopologyId;
    /// The name that a producer keeps over restarts, `transactional.id`; never empty.
    TransactionalId;
}
