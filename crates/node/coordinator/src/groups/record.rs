//! Records of `__consumer_offsets`: key and value as bytes, in the versions that Apache Kafka 4.3.1
//! writes.

use protocol::generated::group::{
    GroupKey, GroupMetadataKey, GroupMetadataValue, GroupValue, OffsetCommitKey, OffsetCommitValue,
};
use protocol::wire::{EncodeError, Writer};

use crate::groups::replicated::offsets::OffsetKey;
use crate::names::GroupId;
use crate::record::Record;

impl Record {
    const GROUP_METADATA_VERSION: i16 = 3;
    const OFFSET_COMMIT_VERSION: i16 = 4;
    /// The only version with an expiry time.
    const OFFSET_COMMIT_VERSION_WITH_EXPIRY: i16 = 1;

    pub(crate) fn group_metadata(
        group: &GroupId,
        value: GroupMetadataValue,
    ) -> Result<Self, EncodeError> {
        let value = GroupValue::GroupMetadata(value);
        Self::of_group(&group_key(group), Some((&value, Self::GROUP_METADATA_VERSION)))
    }

    pub(crate) fn group_tombstone(group: &GroupId) -> Result<Self, EncodeError> {
        Self::of_group(&group_key(group), None)
    }

    pub(crate) fn offset_commit(
        key: &OffsetKey,
        value: OffsetCommitValue,
    ) -> Result<Self, EncodeError> {
        let version = match value.expire_timestamp {
            -1 => Self::OFFSET_COMMIT_VERSION,
            _ => Self::OFFSET_COMMIT_VERSION_WITH_EXPIRY,
        };
        let value = GroupValue::OffsetCommit(value);
        Self::of_group(&offset_key(key), Some((&value, version)))
    }

    pub(crate) fn offset_tombstone(key: &OffsetKey) -> Result<Self, EncodeError> {
        Self::of_group(&offset_key(key), None)
    }

    /// A record of a consumer, share or streams group; none is a tombstone. Each has one version.
    pub(crate) fn of_modern_group(
        key: &GroupKey,
        value: Option<&GroupValue>,
    ) -> Result<Self, EncodeError> {
        Self::of_group(key, value.map(|value| (value, 0)))
    }

    fn of_group(key: &GroupKey, value: Option<(&GroupValue, i16)>) -> Result<Self, EncodeError> {
        Self::encode(
            |writer| key.encode(writer),
            value.map(|(value, version)| move |writer: &mut Writer| value.encode(writer, version)),
        )
    }
}

fn group_key(group: &GroupId) -> GroupKey {
    GroupKey::GroupMetadata(GroupMetadataKey { group: group.as_str().to_owned() })
}

fn offset_key(key: &OffsetKey) -> GroupKey {
    GroupKey::OffsetCommit(OffsetCommitKey {
        group: key.group.as_str().to_owned(),
        topic: key.topic.as_str().to_owned(),
        partition: key.partition,
    })
}
