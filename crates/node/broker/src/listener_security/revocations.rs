//! Tells connections when their SCRAM credential or delegation token has left the metadata.
//!
//! The metadata changes several times a second, so connections do not follow it themselves. One
//! task follows it, and wakes the connections only if something was revoked.

use context::clock::Clock;
use context::metadata_cache::{MetadataCache, Published};
use metadata::image::{ScramMechanism, token_lifetime_ms};
use net::BoxFuture;
use net::server::Revocations;
use security::sasl::scram::ScramLogin;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use tokio::select;
use tokio::sync::watch;
use tokio::time::sleep;

#[derive(Debug, Clone)]
pub(super) struct MetadataRevocations {
    metadata: Arc<MetadataCache>,
    clock: Clock,
    revoked: watch::Receiver<()>,
}

impl MetadataRevocations {
    /// Starts the task that follows the metadata until the result and all its watches are dropped.
    pub(super) fn start(metadata: Arc<MetadataCache>, clock: Clock) -> Self {
        let (sender, revoked) = watch::channel(());
        let (followed, mut seen) = (Arc::clone(&metadata), metadata.current());
        net::spawn(async move {
            loop {
                let next = select! {
                    biased;
                    () = sender.closed() => return,
                    next = followed.until(|next| next.end_offset != seen.end_offset) => next,
                };
                if has_revocations(&seen, &next) {
                    sender.send_replace(());
                }
                seen = next;
            }
        });
        Self { metadata, clock, revoked }
    }

    fn watch_user(mut self, mechanism: ScramMechanism, name: String) -> BoxFuture<'static, ()> {
        let metadata = Arc::clone(&self.metadata);
        let generation = move || metadata.current().image.scram().generation(mechanism, &name);
        let mut seen = generation();
        Box::pin(async move {
            // A lower generation only means that the node has loaded a snapshot.
            while let Some(current) = generation().filter(|current| Some(*current) <= seen) {
                seen = Some(current);
                self.next_revocation().await;
            }
        })
    }

    /// The session itself ends at the expiry that the token had at the login.
    fn watch_token(mut self, id: String) -> BoxFuture<'static, ()> {
        let metadata = Arc::clone(&self.metadata);
        let current = move || metadata.current().image.delegation_tokens().get(&id).cloned();
        let expiry_at_login_ms = current().map(|token| token.expiration_timestamp);
        Box::pin(async move {
            while let Some(token) = current() {
                if Some(token.expiration_timestamp) >= expiry_at_login_ms {
                    self.next_revocation().await;
                    continue;
                }
                let Some(lifetime_ms) = token_lifetime_ms(&token, self.clock.now().wall_ms) else {
                    return;
                };
                select! {
                    biased;
                    () = self.next_revocation() => {}
                    () = sleep(Duration::from_millis(lifetime_ms)) => {
                        // The token may have been renewed in the meantime.
                        if current().is_none_or(|now| now == token) {
                            return;
                        }
                    }
                }
            }
        })
    }

    async fn next_revocation(&mut self) {
        // The sender is dropped only when the runtime shuts down.
        if self.revoked.changed().await.is_err() {
            pending::<()>().await;
        }
    }
}

impl Revocations for MetadataRevocations {
    fn watch(&self, login: ScramLogin) -> BoxFuture<'static, ()> {
        match login {
            ScramLogin::User { mechanism, name } => {
                self.clone().watch_user(ScramMechanism(mechanism.id()), name)
            }
            ScramLogin::DelegationToken { id } => self.clone().watch_token(id),
        }
    }
}

fn has_revocations(before: &Published, after: &Published) -> bool {
    protocol::mutant!(deleted_users_stay_connected { return false });
    let (before, after) = (&before.image, &after.image);
    after.scram().has_removals_since(before.scram())
        || after.delegation_tokens().has_revocations_since(before.delegation_tokens())
}

#[cfg(test)]
mod tests {
    use super::*;
    use context::testing::environment::StoppedClock;
    use metadata::image::MetadataImage;
    use protocol::generated::metadata::{
        MetadataRecord, RemoveUserScramCredentialRecord, UserScramCredentialRecord,
    };
    use protocol::ids::Offset;
    use security::sasl::scram;
    use tokio::time::timeout;

    fn set(name: &str, password: u8) -> MetadataRecord {
        let (name, mechanism, stored_key) = (name.to_owned(), 1, vec![password]);
        let record =
            UserScramCredentialRecord { name, mechanism, stored_key, ..Default::default() };
        MetadataRecord::UserScramCredential(record)
    }

    fn delete(name: &str) -> MetadataRecord {
        let record = RemoveUserScramCredentialRecord { name: name.to_owned(), mechanism: 1 };
        MetadataRecord::RemoveUserScramCredential(record)
    }

    /// Publishes the image of each list of records, and returns whether that revokes a login that
    /// alice has made on the first image.
    async fn is_revoked(images: &[&[MetadataRecord]]) -> bool {
        let metadata = Arc::new(MetadataCache::default());
        let clock = Clock::new(Arc::new(StoppedClock(0)));
        let revocations = MetadataRevocations::start(Arc::clone(&metadata), clock);
        let (mechanism, mut watched) = (scram::ScramMechanism::Sha256, None);
        for (end_offset, records) in (1..).map(Offset).zip(images) {
            let mut image = MetadataImage::default();
            records.iter().for_each(|record| image.replay(record).unwrap());
            metadata.publish(Published { image, end_offset, ..Published::default() });
            let login = ScramLogin::User { mechanism, name: "alice".to_owned() };
            let revoked = watched.get_or_insert_with(|| revocations.watch(login));
            if timeout(Duration::from_secs(1), revoked).await.is_ok() {
                return true;
            }
        }
        false
    }

    #[tokio::test(start_paused = true)]
    async fn a_user_who_is_deleted_and_created_within_one_image_loses_the_login() {
        let log = [set("alice", 1), delete("alice"), set("alice", 1)];
        assert!(is_revoked(&[&log[..1], &log]).await);
        let log = [set("alice", 1), set("bob", 1), delete("bob"), set("alice", 2)];
        assert!(!is_revoked(&[&log[..2], &log]).await);
    }

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_revokes_only_the_users_that_it_lacks() {
        let before = [set("bob", 1), delete("bob"), set("alice", 1)];
        let after = [set("alice", 2), delete("alice"), set("alice", 2)];
        assert!(!is_revoked(&[&before, &after[..1]]).await);
        assert!(is_revoked(&[&before, &[]]).await);
        assert!(is_revoked(&[&before, &after[..1], &after]).await);
    }
}
