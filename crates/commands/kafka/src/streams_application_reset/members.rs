//! The check that the application is stopped, and the removal of its members with `--force`.

use anyhow::Result;
use client::admin::{ConsumerGroupDescription, GroupType, MemberDescription};
use client::exception::Exception;
use client::{Admin, ErrorKind};
use protocol::ErrorCode;
use terminal::output::Output;

use super::options::Options;

/// The most retries of a removal when one of its members has left in the meantime.
const RETRY_COUNT_MAX: usize = 3;

/// Fails if the group has members, unless `--force` is given.
pub(super) async fn ensure_inactive(
    admin: &Admin,
    options: &Options<'_>,
    out: &mut dyn Output,
) -> Result<()> {
    let id = options.application_id;
    let mut retry_count = 0;
    loop {
        let group = group(admin, id).await?.filter(|group| !group.members.is_empty());
        let Some(ConsumerGroupDescription { group_type, members, .. }) = group else {
            return Ok(());
        };
        if !options.is_forced {
            return Err(still_active(id, &members).into());
        }
        writeln!(out, "Force deleting all active members in the group: {id}")?;
        if options.is_dry_run {
            return Ok(());
        }
        let removed = match group_type {
            GroupType::Streams => admin.remove_members_from_streams_group(id, &members).await,
            _ => admin.remove_members_from_consumer_group(id, &members).await,
        };
        let code = removed.as_ref().err().and_then(client::Error::code);
        if code != Some(ErrorCode::UNKNOWN_MEMBER_ID) || retry_count == RETRY_COUNT_MAX {
            return Ok(removed?);
        }
        retry_count += 1;
    }
}

/// Describes the application's consumer group or streams group, if the group exists.
async fn group(admin: &Admin, id: &str) -> Result<Option<ConsumerGroupDescription>> {
    let is_missing = |error: &client::Error| error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND);
    let mut described = admin.describe_consumer_groups(&[id]).await.remove(id);
    if matches!(&described, Some(Err(error)) if is_missing(error)) {
        let of_streams = admin.describe_streams_groups(&[id]).await.remove(id);
        // Brokers before 4.2 have no streams groups.
        let is_unsupported = |error: &client::Error| {
            error.kind() == ErrorKind::UnsupportedVersion
                || error.code() == Some(ErrorCode::UNSUPPORTED_VERSION)
        };
        described = of_streams.filter(|it| !it.as_ref().is_err_and(is_unsupported)).or(described);
    }
    match described {
        Some(Ok(group)) if matches!(&*group.protocol_type, "" | "consumer" | "streams") => {
            Ok(Some(group))
        }
        Some(Ok(group)) => {
            let protocol = group.protocol_type;
            let message = format!("GroupId {id} is not a consumer group ({protocol}).");
            Err(Exception::illegal_argument(message).into())
        }
        Some(Err(error)) if is_missing(&error) => Ok(None),
        Some(Err(error)) => Err(error.into()),
        None => anyhow::bail!("describe group {id}: the response omits the group"),
    }
}

fn still_active(id: &str, members: &[MemberDescription]) -> Exception {
    let members = members.iter().map(|member| {
        let MemberDescription { member_id, client_id, client_host, .. } = member;
        let instance_id = member.instance_id.as_deref().unwrap_or("null");
        format!(
            "(memberId={member_id}, groupInstanceId={instance_id}, clientId={client_id}, \
             host={client_host})"
        )
    });
    let members = members.collect::<Vec<_>>().join(", ");
    Exception {
        class: "java.lang.IllegalStateException",
        message: format!(
            "Consumer group '{id}' is still active and has following members: [{members}]. Make \
             sure to stop all running application instances before running the reset tool. You \
             can use option '--force' to remove active members from the group."
        ),
    }
}
