//! The creation, renewal and expiry of delegation tokens (KIP-48, KIP-900).
//!
//! Invariants:
//! - A token is never valid beyond its maximum timestamp, and one that has expired stays so.
//! - Only the owner and the renewers change a token.

use std::collections::BTreeMap;

use protocol::ErrorCode;
use protocol::generated::metadata::{
    DelegationTokenRecord, MetadataRecord, RemoveDelegationTokenRecord,
};
use security::Principal;
use security::sasl::delegation::{DelegationTokenConfig, TokenHmac};

use super::{Controller, Outcome};
use crate::image::{DelegationTokensImage, token_lifetime_ms};
use crate::record::VersionedRecord;

/// The most tokens that one sweep removes, as in Kafka.
const SWEPT_COUNT_MAX: usize = 1000;

/// The decisions on the tokens of a cluster that has them enabled, at one moment.
#[derive(Clone, Copy)]
pub struct TokenController<'a> {
    controller: Controller<'a>,
    config: &'a DelegationTokenConfig,
    index: &'a TokenIndex,
    wall_ms: i64,
}

/// Finds tokens by their HMAC, which the metadata does not contain. It is soft state.
#[derive(Debug, Default)]
pub struct TokenIndex {
    indexed: DelegationTokensImage,
    /// By the digest of the HMAC, so that the time of a lookup reveals nothing about an HMAC.
    ids: BTreeMap<[u8; 32], String>,
}

impl TokenIndex {
    /// Computes one HMAC for each token that was added or removed since the last call.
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

/// A token to create.
#[derive(Debug, Clone)]
pub struct NewToken<'a> {
    /// Random.
    pub id: String,
    pub owner: &'a Principal,
    pub requester: &'a Principal,
    pub renewers: Vec<Principal>,
    /// The configured maximum applies unless this is positive and smaller.
    pub lifetime_max_ms: i64,
}

impl<'a> Controller<'a> {
    /// # Errors
    /// When there is no secret key, or the metadata version has no tokens.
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

    /// Removes tokens that have expired. The response says whether there may be more.
    pub fn sweep_delegation_tokens(&self, wall_ms: i64) -> Outcome<bool> {
        let tokens = self.image().delegation_tokens().iter();
        let expired = tokens.filter(|token| token_lifetime_ms(token, wall_ms).is_none());
        let records: Vec<_> = expired.take(SWEPT_COUNT_MAX).map(|token| removal(token)).collect();
        Outcome { response: records.len() == SWEPT_COUNT_MAX, records }
    }
}

impl<'a> TokenController<'a> {
    /// # Errors
    /// When the owner or a renewer is not a user. Kafka accepts such an owner, and its token then
    /// logs in as the user of the same name.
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

    /// Makes a token valid for `period_ms` from now, or for the configured period if that is
    /// shorter or `period_ms` is not positive. The response is its new expiry.
    ///
    /// # Errors
    /// When it does not exist, has expired, or the sender may not change it.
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

    /// Makes a token expire after `period_ms`, or removes it if that is negative. The response is
    /// its new expiry.
    ///
    /// # Errors
    /// As [`Self::renew`], but a token that has expired can be removed.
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
