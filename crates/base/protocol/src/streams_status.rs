//! The codes of statuses in StreamsGroupHeartbeat (KIP-1071), and of topology descriptions in
//! StreamsGroupDescribe (KIP-1331).

/// The member's topology is older than the group's.
pub const STALE_TOPOLOGY: i8 = 0;
/// A source topic does not exist.
pub const MISSING_SOURCE_TOPICS: i8 = 1;
/// Topics that need equal partition counts have different ones.
pub const INCORRECTLY_PARTITIONED_TOPICS: i8 = 2;
/// An internal topic has not been created yet.
pub const MISSING_INTERNAL_TOPICS: i8 = 3;
/// A member has requested that all instances stop.
pub const SHUTDOWN_APPLICATION: i8 = 4;
/// The coordinator waits before it computes the next assignment.
pub const ASSIGNMENT_DELAYED: i8 = 5;
/// The member lacks a tag that the group requires.
pub const MISSING_CLIENT_TAGS: i8 = 6;

/// The coordinator has no description of the topology.
pub const DESCRIPTION_NOT_STORED: i8 = 1;
/// The response has the description.
pub const DESCRIPTION_AVAILABLE: i8 = 3;

/// The type of a node that reads topics.
pub const SOURCE_NODE: i8 = 1;
/// The type of a node that processes records.
pub const PROCESSOR_NODE: i8 = 2;
/// The type of a node that writes to a topic.
pub const SINK_NODE: i8 = 3;
