//! Group membership: Java's classic `stream` protocol, as a member and as the leader, and streams
//! groups (KIP-1071), whose coordinator does the leader's work.
//!
//! The classic protocol is cooperative: a member keeps its tasks during a rebalance, releases the
//! tasks that its new assignment lacks, and must then rejoin. Only version 11 (Kafka 3.2 and later)
//! is supported.
//!
//! `assignment` chooses the assignment, and `runtime` runs the tasks.

mod leader;
mod member_assignment;
mod settings;
pub(crate) mod streams_group;
mod streams_protocol;
mod subscription;
mod topics;
mod wire;

pub(crate) use member_assignment::{Hosts, MemberAssignment};
pub(crate) use settings::GroupSettings;
pub(crate) use streams_protocol::{LeaderError, LocalTasks, StreamsProtocol};

pub(crate) use crate::assignment::OffsetSum;
