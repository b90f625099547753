//! Handles AlterUserScramCredentials (key 51), version 0, which sets and deletes the SCRAM
//! credentials of users (KIP-554, KIP-900).
//!
//! - The client needs ALTER on the cluster. As in Kafka, the request is accepted on every listener.
//! - The salted password is not stored. The metadata keeps the salt, the iteration count, and the
//!   stored key and server key that are derived from the salted password (RFC 5802).
//! - Unlike in Kafka, deleting a user's last credential also removes the user's delegation tokens.
//! - The response lists each user once, not necessarily in request order.

use super::code_and_message;
use crate::active::{Active, Decision};
use crate::request::ControllerRequest;
use context::authorization::{Operation, Resource};
use metadata::VersionedRecord;
use metadata::controller::{ApiError, ScramAlteration, ScramResult, UserScramAlteration};
use metadata::image::{ScramCredential, ScramMechanism};
use protocol::generated::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use protocol::generated::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use protocol::generated::{AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse};
use protocol::{Collect, ErrorCode};
use security::Secret;
use security::sasl::scram;

pub(super) fn decide(
    active: &Active,
    request: &ControllerRequest<'_>,
) -> Result<Decision, ErrorCode> {
    let asked: AlterUserScramCredentialsRequest<'_> = request.decode()?;
    let (records, results) = match alter(active, request, &asked) {
        Ok(altered) => altered,
        Err(error) => (Vec::new(), refuse_all(&asked, &error)),
    };
    let results = results.into_iter().map(|each| {
        let (error_code, error_message) = code_and_message(each.result.err());
        AlterUserScramCredentialsResult { user: each.user.into(), error_code, error_message }
    });
    let response = request.encode(&AlterUserScramCredentialsResponse {
        throttle_time_ms: 0,
        results: results.collect(),
    })?;
    let mut revoked = match active.parts.config.security.revokes_logins {
        true => active.controller().revoke_tokens_of_deleted_users(&records),
        false => Vec::new(),
    };
    if revoked.is_empty() {
        return Ok(Decision::new(records, response));
    }
    // A user may have more tokens than fit into a batch. The tokens go first, so that the user
    // still exists after an interruption, and the client can repeat the request.
    revoked.extend(records);
    Ok(Decision::divisible(revoked, response))
}

fn alter(
    active: &Active,
    request: &ControllerRequest<'_>,
    asked: &AlterUserScramCredentialsRequest<'_>,
) -> Result<(Vec<VersionedRecord>, Vec<ScramResult>), ApiError> {
    if !request.authorize(Operation::Alter, Resource::Cluster) {
        return Err(ApiError::bare(ErrorCode::CLUSTER_AUTHORIZATION_FAILED));
    }
    let deletions = asked.deletions.iter().map(|deletion| UserScramAlteration {
        user: deletion.name.to_string(),
        mechanism: ScramMechanism(deletion.mechanism),
        alteration: ScramAlteration::Delete,
    });
    let upsertions = asked.upsertions.iter().map(|upsertion| UserScramAlteration {
        user: upsertion.name.to_string(),
        mechanism: ScramMechanism(upsertion.mechanism),
        alteration: ScramAlteration::Upsert(credential(upsertion)),
    });
    let alterations: Vec<_> = deletions.chain(upsertions).collect();
    let outcome = active.controller().alter_scram_credentials(&alterations)?;
    Ok((outcome.records, outcome.response))
}

fn refuse_all(asked: &AlterUserScramCredentialsRequest<'_>, error: &ApiError) -> Vec<ScramResult> {
    let deletions = asked.deletions.iter().map(|deletion| &deletion.name);
    let upsertions = asked.upsertions.iter().map(|upsertion| &upsertion.name);
    let users = deletions.chain(upsertions).collect_set();
    let users = users.into_iter();
    users.map(|user| ScramResult { user: user.to_string(), result: Err(error.clone()) }).collect()
}

/// Derives the credential to store from the salted password. An unknown mechanism is hashed as
/// SHA-256 here, and is rejected later.
fn credential(upsertion: &ScramCredentialUpsertion<'_>) -> ScramCredential {
    let mechanism = scram::ScramMechanism::from_id(upsertion.mechanism);
    let mechanism = mechanism.unwrap_or(scram::ScramMechanism::Sha256);
    let keys =
        mechanism.credential(&upsertion.salted_password, &upsertion.salt, upsertion.iterations);
    ScramCredential {
        salt: Secret::new(upsertion.salt.to_vec()),
        stored_key: keys.stored_key,
        server_key: keys.server_key,
        iterations: upsertion.iterations,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hex(secret: &Secret<Vec<u8>>) -> String {
        hex::encode(secret.reveal())
    }

    /// The exchange of RFC 7677: user `user`, password `pencil`.
    #[test]
    fn keys_are_those_of_the_standard_and_are_not_printed() {
        let salted = [
            0xc4, 0xa4, 0x95, 0x10, 0x32, 0x3a, 0xb4, 0xf9, 0x52, 0xca, 0xc1, 0xfa, 0x99, 0x44,
            0x19, 0x39, 0xe7, 0x8e, 0xa7, 0x4d, 0x6b, 0xe8, 0x1d, 0xdf, 0x70, 0x96, 0xe8, 0x75,
            0x13, 0xdc, 0x61, 0x5d,
        ];
        let credential = credential(&ScramCredentialUpsertion {
            name: "user".into(),
            mechanism: 1,
            iterations: 4096,
            salt: b"salt"[..].into(),
            salted_password: salted[..].into(),
        });
        let server_key = "c1f3cbc1c13a9d35a14c0990eed97629ea225863e566a4314ab99f3f00e5d9d5";
        let stored_key = "586e5df283e6dceb5c3e791d8b8528ec191e664045ce971792e2e6b5bb13e2a6";
        assert_eq!(hex(&credential.server_key), server_key);
        assert_eq!(hex(&credential.stored_key), stored_key);
        let printed = format!("{credential:?}");
        let expected = "ScramCredential { salt: [hidden], stored_key: [hidden], \
                        server_key: [hidden], iterations: 4096 }";
        assert_eq!(printed, expected);
    }
}
