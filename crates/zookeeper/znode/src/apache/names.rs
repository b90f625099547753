//! The names of ZooKeeper's files, and the files that a recovery needs.

use protocol::compression::Codec;

use super::error::{Damage, FileError};
use crate::wire::Zxid;

pub const DIRECTORY: &str = "version-2";
pub const CURRENT_EPOCH: &str = "currentEpoch";
pub const ACCEPTED_EPOCH: &str = "acceptedEpoch";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileName {
    pub text: String,
    pub zxid: Zxid,
    pub(super) codec: Codec,
}

/// The files of a server, each kind in ascending order.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Listing {
    pub snapshots: Vec<FileName>,
    pub logs: Vec<FileName>,
}

impl FileName {
    fn parse(prefix: &str, text: &str) -> Option<Self> {
        let rest = text.strip_prefix(prefix)?;
        let (number, codec) = match rest.split_once('.') {
            None => (rest, Codec::None),
            Some((number, "gz")) => (number, Codec::Gzip),
            Some((number, "snappy")) => (number, Codec::Snappy),
            Some(_) => return None,
        };
        let zxid = i64::from_str_radix(number, 16).ok().filter(|zxid| *zxid >= 0)?;
        Some(Self { text: text.to_owned(), zxid: Zxid(zxid), codec })
    }

    pub(super) fn error(&self, zxid: Zxid, damage: Damage) -> FileError {
        FileError { file: self.text.clone(), zxid, damage }
    }
}

impl Listing {
    /// Ignores other names, such as those of temporary files.
    pub fn new<'a>(names: impl Iterator<Item = &'a str> + Clone) -> Self {
        let [snapshots, logs] = ["snapshot.", "log."].map(|prefix| {
            let mut files =
                Vec::from_iter(names.clone().filter_map(|name| FileName::parse(prefix, name)));
            files.sort_by_key(|file| file.zxid);
            files
        });
        Self { snapshots, logs }
    }

    /// The logs that may have transactions after `zxid`.
    pub fn logs_after(&self, zxid: Zxid) -> &[FileName] {
        let later = self.logs.partition_point(|log| log.zxid.0 - 1 <= zxid.0);
        &self.logs[later.saturating_sub(1)..]
    }
}
