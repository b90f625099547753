//! The messages of error codes, as Kafka's clients and tools print them.
//!
//! Left out: errors that no tool meets.

use crate::error_code::ErrorCode;

impl ErrorCode {
    /// Kafka's message of the code, which stands for one that a response lacks.
    pub fn message(self) -> Option<&'static str> {
        let row = MESSAGES.iter().find(|(code, _)| *code == self.0);
        row.map(|(_, message)| *message)
    }
}

/// By code (Apache Kafka 4.4.0, `Errors`): scripts look for them in the output of Kafka's tools.
const MESSAGES: &[(i16, &str)] = &[
    (1, "The requested offset is not within the range of offsets maintained by the server."),
    (
        2,
        "This message has failed its CRC checksum, exceeds the valid size, has a null key for a \
         compacted topic, or is otherwise corrupt.",
    ),
    (3, "This server does not host this topic-partition."),
    (7, "The request timed out."),
    (10, "The request included a message larger than the max message size the server will accept."),
    (14, "The coordinator is loading and hence can't process requests."),
    (15, "The coordinator is not available."),
    (16, "This is not the correct coordinator."),
    (17, "The request attempted to perform an operation on an invalid topic."),
    (
        18,
        "The request included message batch larger than the configured segment size on the server.",
    ),
    (19, "Messages are rejected since there are fewer in-sync replicas than required."),
    (20, "Messages are written to the log, but to fewer in-sync replicas than required."),
    (24, "The group id is invalid."),
    (25, "The coordinator is not aware of this member."),
    (27, "The group is rebalancing, so a rejoin is needed."),
    (29, "Topic authorization failed."),
    (30, "Group authorization failed."),
    (31, "Cluster authorization failed."),
    (32, "The timestamp of the message is out of acceptable range."),
    (35, "The version of API is not supported."),
    (
        42,
        "This most likely occurs because of a request being malformed by the client library or the \
         message was sent to an incompatible broker. See the broker logs for more details.",
    ),
    (53, "Transactional Id authorization failed."),
    (54, "Security features are disabled."),
    (56, "Disk error when trying to access log file on the disk."),
    (61, "Delegation Token feature is not enabled."),
    (62, "Delegation Token is not found on server."),
    (63, "Specified Principal is not valid Owner/Renewer."),
    (
        64,
        "Delegation Token requests are not allowed on PLAINTEXT/1-way SSL channels and on \
         delegation token authenticated channels.",
    ),
    (65, "Delegation Token authorization failed."),
    (66, "Delegation Token is expired."),
    (67, "Supplied principalType is not supported."),
    (68, "The group is not empty."),
    (69, "The group id does not exist."),
    (
        86,
        "Deleting offsets of a topic is forbidden while the consumer group is actively \
          subscribed to it.",
    ),
    (87, "This record has failed the validation on broker and hence will be rejected."),
    (88, "There are unstable offsets that need to be cleared."),
];
