//! The failures of requests, with the messages of ZooKeeper's shell.

use znode::path::is_valid;
use znode::wire::ErrorCode;

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The request was not sent.
    #[error("{0}")]
    InvalidPath(String),
    /// An error code and the path of the request, which may be empty.
    #[error("{}", shell_message(*.0, .1))]
    Code(ErrorCode, String),
}

impl Error {
    /// The message of the Java client's exception, which some commands print instead.
    pub(crate) fn client_message(&self) -> String {
        match self {
            Self::InvalidPath(message) => message.clone(),
            Self::Code(code, path) => client_message(*code, path),
        }
    }
}

pub(crate) fn validate_path(path: &str) -> Result<(), Error> {
    Err(Error::InvalidPath(match path {
        _ if is_valid(path) => return Ok(()),
        "" => "Path length must be > 0".to_owned(),
        _ if !path.starts_with('/') => "Path must start with / character".to_owned(),
        _ if path.ends_with('/') => "Path must not end with / character".to_owned(),
        _ => format!("Invalid path string \"{path}\" caused by {}", first_defect(path)),
    }))
}

fn first_defect(path: &str) -> String {
    let mut index = 0;
    for name in path.split('/').skip(1) {
        match name {
            "" => return format!("empty node name specified @{}", index + 1),
            "." | ".." => return format!("relative paths not allowed @{}", index + name.len()),
            _ => index += 1,
        }
        for character in name.chars() {
            match character {
                '\0' => return format!("null character not allowed @{index}"),
                _ if is_valid(&format!("/a{character}")) => index += 1,
                _ => return format!("invalid character @{index}"),
            }
        }
    }
    "an invalid name".to_owned()
}

fn shell_message(code: ErrorCode, path: &str) -> String {
    let reason = match code {
        ErrorCode::NO_NODE => "Node does not exist",
        ErrorCode::NO_CHILDREN_FOR_EPHEMERALS => "Ephemerals cannot have children",
        ErrorCode::NODE_EXISTS => "Node already exists",
        ErrorCode::NOT_EMPTY => "Node not empty",
        ErrorCode::INVALID_ACL => "Acl is not valid ",
        ErrorCode::NO_AUTH => "Insufficient permission ",
        ErrorCode::BAD_ARGUMENTS => "Arguments are not valid ",
        ErrorCode::BAD_VERSION => "version No is not valid ",
        ErrorCode::QUOTA_EXCEEDED => "Quota has exceeded ",
        // Only Apache ZooKeeper returns this code.
        ErrorCode(-119) => "Not a read-only call",
        ErrorCode::NEW_CONFIG_NO_QUORUM => {
            return "No quorum of new config is connected and up-to-date with the leader of last \
                    commmitted config - try invoking reconfiguration after new servers are \
                    connected and synced"
                .to_owned();
        }
        ErrorCode::RECONFIG_IN_PROGRESS => {
            return "Another reconfiguration is in progress -- concurrent reconfigs not supported \
                    (yet)"
                .to_owned();
        }
        _ => return client_message(code, path),
    };
    format!("{reason}: {path}")
}

fn client_message(code: ErrorCode, path: &str) -> String {
    let name = match code {
        ErrorCode::RUNTIME_INCONSISTENCY => "RuntimeInconsistency",
        ErrorCode::CONNECTION_LOSS => "ConnectionLoss",
        ErrorCode::MARSHALLING_ERROR => "MarshallingError",
        ErrorCode::UNIMPLEMENTED => "Unimplemented",
        ErrorCode::BAD_ARGUMENTS => "BadArguments",
        ErrorCode::NO_NODE => "NoNode",
        ErrorCode::NO_AUTH => "NoAuth",
        ErrorCode::BAD_VERSION => "BadVersion",
        ErrorCode::SESSION_EXPIRED => "Session expired",
        ErrorCode::INVALID_ACL => "InvalidACL",
        ErrorCode::AUTH_FAILED => "AuthFailed",
        ErrorCode::NO_WATCHER => "No such watcher",
        ErrorCode::RECONFIG_DISABLED => "Reconfig is disabled",
        ErrorCode(-1) => "SystemError",
        ErrorCode(-118) => "Session moved",
        ErrorCode(-119) => "Not a read-only call",
        ErrorCode(-120) => "Ephemeral node on local session",
        ErrorCode(-124) => "Session closed because client failed to authenticate",
        ErrorCode(-127) => "Op throttled due to high load",
        ErrorCode(number) => &format!("Unknown error {number}"),
    };
    let separator = if path.is_empty() { "" } else { " for " };
    format!("KeeperErrorCode = {name}{separator}{path}")
}
