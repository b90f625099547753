//! Creates, renews and expires delegation tokens (KIP-48, KIP-900).
//!
//! Invariants:
//! - A token is never valid beyond its maximum timestamp, and an expired token cannot be renewed.
//! - Only a token's owner and renewers can change the token.

use std::collections::BTreeMap;

use protocol::generated::metadata::{
    DelegationTokenRecord, MetadataRecord, RemoveDelegationTokenRecord,
};
use protocol::{Collect, ErrorCode};
use security::Principal;
use security::sasl::delegation::{DelegationTokenConfig, TokenHmac};

use super::{Controller, Outcome};
use crate::image::{DelegationTokensImage, ScramMechanism, token_lifetime_ms};
use crate::record::VersionedRecord;

/// The maximum number of expired tokens that one sweep removes, as in Kafka.
const SWEPT_COUNT_MAX: usize = 1000;

/// A handler for delegation token requests at one fixed wall-clock time. The handler can be created
/// only if the cluster has tokens enabled.
#[derive(Clone, Copy)]
pub struct TokenController<'a> {
    controller: Controller<'a>,
    config: &'a DelegationTokenConfig,
    index: &'a TokenIndex,
    wall_ms: i64,
}

/// An index that finds delegation tokens by their HMAC. The metadata does not contain the HMACs, so
/// the controller computes the index and keeps it only in memory.
#[derive(Debug, Default)]
pub struct TokenIndex {
    indexed: DelegationTokensImage,
    /// The token ids, keyed by a digest of the token's HMAC. With a digest as the key, the duration
    /// of a lookup reveals nothing about any HMAC.
    ids: BTreeMap<[u8; 32], String>,
}

impl TokenIndex {
    /// Brings the index up to date with `tokens`. Computes an HMAC only for the tokens that were
    /// added or removed since the last call.
    fn update(&mut self, tokens: &DelegationTokensImage, config: &DelegationTokenConfig) {
        for id in tokens.ids_changed_since(&self.indexed) {
            let digest = config.hmac(id).digest();
            match tokens.get(id) {
                Some(_) => self.ids.insert(digest, id.to_owned()),
                None => self.ids.remove(&digest),
            };
        }
        self.indexed = tokens.clone();
    }
}

/// The parameters of a delegation token to create.
#[derive(Debug, Clone)]
pub struct NewToken<'a> {
    /// The token's id, which the caller generates randomly.
    pub id: String,
    pub owner: &'a Principal,
    pub requester: &'a Principal,
    pub renewers: Vec<Principal>,
    /// The requested maximum lifetime. The configured maximum applies instead, unless this value is
    /// positive and smaller.
    pub lifetime_max_ms: i64,
}

impl<'a> Controller<'a> {
    /// Updates `index`, and returns a handler for delegation token requests at the time `wall_ms`.
    ///
    /// # Errors
    /// Fails if no secret key is configured, or if the metadata version does not support tokens.
    pub fn delegation_tokens(
        self,
        config: Option<&'a DelegationTokenConfig>,
        index: &'a mut TokenIndex,
        wall_ms: i64,
    ) -> Result<TokenController<'a>, ErrorCode> {
        let config = config.ok_or(ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED)?;
        if !self.metadata_version().has_delegation_tokens() {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        index.update(self.image().delegation_tokens(), config);
        Ok(TokenController { controller: self, config, index, wall_ms })
    }

    /// Returns the records that remove the tokens of the users who lose their last SCRAM credential
    /// through `records`. Kafka keeps these tokens, so a deleted user can still log in with them.
    pub fn revoke_tokens_of_deleted_users(
        &self,
        records: &[VersionedRecord],
    ) -> Vec<VersionedRecord> {
        let deleted = records.iter().filter_map(|each| match &each.record {
            MetadataRecord::RemoveUserScramCredential(record) => Some(record),
            _ => None,
        });
        // One request changes at most one credential of a user.
        let deleted = deleted.filter(|record| {
            [ScramMechanism::SHA_256, ScramMechanism::SHA_512].into_iter().all(|mechanism| {
                mechanism.0 == record.mechanism
                    || self.image().scram().credential(mechanism, &record.name).is_none()
            })
        });
        let owners = deleted.map(|record| Principal::user(&record.name).to_string()).collect_set();
        let tokens = self.image().delegation_tokens().iter();
        tokens.filter(|token| owners.contains(&token.owner)).map(|token| removal(token)).collect()
    }

    /// Removes a limited number of expired tokens. The response is `true` if the limit was reached,
    /// so that more expired tokens may remain.
    pub fn sweep_delegation_tokens(&self, wall_ms: i64) -> Outcome<bool> {
        let tokens = self.image().delegation_tokens().iter();
        let expired = tokens.filter(|token| token_lifetime_ms(token, wall_ms).is_none());
        let records: Vec<_> = expired.take(SWEPT_COUNT_MAX).map(|token| removal(token)).collect();
        Outcome { response: records.len() == SWEPT_COUNT_MAX, records }
    }
}

impl<'a> TokenController<'a> {
    /// Creates a delegation token, and returns its record as the response.
    ///
    /// # Errors
    /// Fails if the principal type of the owner or of a renewer is not `User`. Kafka accepts such
    /// an owner, and the token then authenticates as the user with the same name.
    pub fn create(&self, new: NewToken<'_>) -> Result<Outcome<DelegationTokenRecord>, ErrorCode> {
        if new.renewers.iter().chain([new.owner]).any(|principal| principal.kind() != "User") {
            return Err(ErrorCode::INVALID_PRINCIPAL_TYPE);
        }
        let max_timestamp = self.after(limited(new.lifetime_max_ms, self.config.lifetime_max_ms));
        let token = DelegationTokenRecord {
            owner: new.owner.to_string(),
            requester: new.requester.to_string(),
            renewers: new.renewers.iter().map(Principal::to_string).collect(),
            issue_timestamp: self.wall_ms,
            max_timestamp,
            expiration_timestamp: max_timestamp.min(self.after(self.config.renewal_period_ms)),
            token_id: new.id,
        };
        let records = vec![VersionedRecord::first(MetadataRecord::DelegationToken(token.clone()))];
        Ok(Outcome { records, response: token })
    }

    /// Renews a token for `period_ms` from now, but not beyond the token's maximum timestamp. Uses
    /// the configured renewal period instead if that period is shorter or `period_ms` is not
    /// positive. The response is the token's new expiry time.
    ///
    /// # Errors
    /// Fails if the token does not exist or has expired, or if `sender` is neither its owner nor a
    /// renewer.
    pub fn renew(
        &self,
        sender: &Principal,
        hmac: &[u8],
        period_ms: i64,
    ) -> Result<Outcome<i64>, ErrorCode> {
        let token = self.find(hmac)?;
        let period_ms = limited(period_ms, self.config.renewal_period_ms);
        let renewal = self.expire_after(token, period_ms)?;
        check_renewer(token, sender).map(|()| renewal)
    }

    /// Sets a token to expire `period_ms` from now, but not later than its maximum timestamp.
    /// Removes the token if `period_ms` is negative. The response is the token's new expiry time.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::renew`], except that an expired token can still be
    /// removed.
    pub fn expire(
        &self,
        sender: &Principal,
        hmac: &[u8],
        period_ms: i64,
    ) -> Result<Outcome<i64>, ErrorCode> {
        let token = self.find(hmac)?;
        check_renewer(token, sender)?;
        match period_ms {
            ..0 => Ok(Outcome { records: vec![removal(token)], response: self.wall_ms }),
            0.. => self.expire_after(token, period_ms),
        }
    }

    fn find(&self, hmac: &[u8]) -> Result<&'a DelegationTokenRecord, ErrorCode> {
        let id = self.index.ids.get(&TokenHmac::new(hmac).digest());
        let token = id.and_then(|id| self.controller.image().delegation_tokens().get(id));
        token.ok_or(ErrorCode::DELEGATION_TOKEN_NOT_FOUND)
    }

    fn expire_after(
        &self,
        token: &DelegationTokenRecord,
        period_ms: i64,
    ) -> Result<Outcome<i64>, ErrorCode> {
        token_lifetime_ms(token, self.wall_ms).ok_or(ErrorCode::DELEGATION_TOKEN_EXPIRED)?;
        let expiration_timestamp = token.max_timestamp.min(self.after(period_ms));
        let token = DelegationTokenRecord { expiration_timestamp, ..token.clone() };
        let records = vec![VersionedRecord::first(MetadataRecord::DelegationToken(token))];
        Ok(Outcome { records, response: expiration_timestamp })
    }

    const fn after(&self, period_ms: i64) -> i64 {
        self.wall_ms.saturating_add(period_ms)
    }
}

fn limited(requested_ms: i64, limit_ms: i64) -> i64 {
    if requested_ms > 0 { requested_ms.min(limit_ms) } else { limit_ms }
}

fn check_renewer(token: &DelegationTokenRecord, sender: &Principal) -> Result<(), ErrorCode> {
    let sender = sender.to_string();
    let is_allowed = token.owner == sender || token.renewers.contains(&sender);
    is_allowed.then_some(()).ok_or(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH)
}

fn removal(token: &DelegationTokenRecord) -> VersionedRecord {
    let record = RemoveDelegationTokenRecord { token_id: token.token_id.clone() };
    VersionedRecord::first(MetadataRecord::RemoveDelegationToken(record))
}
