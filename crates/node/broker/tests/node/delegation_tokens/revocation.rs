//! Connections whose user or delegation token is deleted.

use super::*;
use crate::secured::alter_through;
use protocol::generated::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::{AlterUserScramCredentialsRequest, CreateTopicsRequest, FetchRequest};
use security::sasl::scram::ScramMechanism::{Sha256, Sha512};
use tokio::time::timeout;

impl Cluster {
    /// Sets a SCRAM password of the user admin, or deletes the credential.
    async fn alter_admin(&self, mechanism: ScramMechanism, password: Option<&str>) {
        let (mut request, name) = (AlterUserScramCredentialsRequest::default(), "admin".into());
        if let Some(password) = password.map(Secret::new) {
            let salted = mechanism.salt_password(&password, b"salt", 4096.try_into().unwrap());
            request.upsertions.push(ScramCredentialUpsertion {
                name,
                mechanism: mechanism.id(),
                iterations: 4096,
                salt: b"salt"[..].into(),
                salted_password: salted.reveal().clone().into(),
            });
        } else {
            request.deletions.push(ScramCredentialDeletion { name, mechanism: mechanism.id() });
        }
        let response = self.user("admin").ask(TIMEOUT, |_| request).await.unwrap();
        assert_eq!(response.decode().unwrap().results[0].error_code, ErrorCode::NONE);
    }

    async fn scram_admin(&self) -> Peer {
        self.alter_admin(Sha512, Some("first")).await;
        let (user, password) = ("admin".to_owned(), Secret::new("first"));
        let mechanism = Mechanism::Scram(Sha512);
        self.client(Credentials { mechanism, user, password, is_delegation_token: false })
    }
}

/// Whether the node closes the client's idle connection because of `change`.
async fn is_closed_by<T>(client: &Peer, change: impl Future<Output = T>) -> bool {
    let connection = client.connection().await.unwrap();
    change.await;
    timeout(SECOND, connection.closed()).await.is_ok()
}

#[tokio::test(start_paused = true)]
async fn only_deleting_the_credential_of_its_login_closes_a_connection() {
    let cluster = Cluster::start("").await;
    let (scram, plain) = (cluster.scram_admin().await, cluster.user("admin"));
    assert!(!is_closed_by(&scram, cluster.alter_admin(Sha512, Some("second"))).await);
    cluster.alter_admin(Sha256, Some("other")).await;
    assert!(!is_closed_by(&scram, cluster.alter_admin(Sha256, None)).await);
    let deletion = async {
        assert!(!is_closed_by(&plain, cluster.alter_admin(Sha512, None)).await);
    };
    assert!(is_closed_by(&scram, deletion).await);
    assert!(!is_closed_by(&cluster.scram_admin().await, async {}).await);
}

#[tokio::test(start_paused = true)]
async fn the_long_fetches_of_a_deleted_user_end_without_a_response() {
    let cluster = Cluster::start("").await;
    let client = cluster.scram_admin().await;
    let creation = CreateTopicsRequest { topics: vec![topic("t", 1)], ..Default::default() };
    client.ask(TIMEOUT, |_| creation).await.unwrap();
    pass(SECOND).await;
    let partitions = vec![FetchPartition { partition_max_bytes: 1000, ..Default::default() }];
    let topics = vec![FetchTopic { topic: "t".into(), partitions, ..Default::default() }];
    let fetch = FetchRequest { max_wait_ms: 30_000, min_bytes: 1, topics, ..Default::default() };
    let (connection, start) = (client.connection().await.unwrap(), Instant::now());
    let deletion = async {
        pass(SECOND).await;
        cluster.alter_admin(Sha512, None).await;
    };
    // The second fetch waits behind the first.
    let send = || connection.send(12, &fetch, TIMEOUT);
    let (first, second, ()) = tokio::join!(send(), send(), deletion);
    assert!(first.is_err() && second.is_err() && start.elapsed() < 2 * SECOND);
}

#[tokio::test(start_paused = true)]
async fn the_tokens_of_a_user_end_with_the_last_credential() {
    let cluster = Cluster::start(SECRET_KEY).await;
    let token = create_token(&cluster.scram_admin().await, "", "User").await.unwrap();
    let of_alice = create_token(&cluster.user("admin"), "alice", "User").await.unwrap();
    let holder = cluster.holder(&token.id, &token.hmac);
    cluster.alter_admin(Sha256, Some("other")).await;
    assert!(!is_closed_by(&holder, cluster.alter_admin(Sha512, None)).await);
    assert!(is_closed_by(&holder, cluster.alter_admin(Sha256, None)).await);
    assert_eq!([cluster.admits(&token).await, cluster.admits(&of_alice).await], [false, true]);
}

#[tokio::test(start_paused = true)]
async fn revoking_a_token_closes_its_connections() {
    let cluster = Cluster::start(SECRET_KEY).await;
    for (period_ms, is_closed) in [(-1, true), (5000, false), (2 * DAY_MS, false)] {
        let token = create_token(&cluster.user("alice"), "", "User").await.unwrap();
        let holder = cluster.holder(&token.id, &token.hmac);
        let expiry = cluster.expire("alice", &token, period_ms);
        assert_eq!(is_closed_by(&holder, expiry).await, is_closed, "{period_ms}");
        if !is_closed {
            assert_eq!(is_closed_by(&holder, pass(5 * SECOND)).await, period_ms == 5000);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn removing_a_plain_user_closes_its_connections() {
    let cluster = Cluster::start("").await;
    let (admin, alice) = (cluster.user("admin"), cluster.user("alice"));
    let set_users = async |users: &str| {
        let jaas = format!("{PLAIN_MODULE} required user_admin=a {users};");
        let key = "listener.name.secure.plain.sasl.jaas.config";
        assert_eq!(alter_through(&admin, key, &jaas).await, None);
    };
    assert!(!is_closed_by(&alice, set_users("user_alice=b")).await);
    assert!(is_closed_by(&alice, set_users("user_bob=a")).await);
}

#[tokio::test(start_paused = true)]
async fn without_revocation_a_deleted_user_keeps_connections_and_tokens_as_in_kafka() {
    let keys = format!("{SECRET_KEY}\nklamm.sasl.revocation.enable=false");
    let cluster = Cluster::start(&keys).await;
    let client = cluster.scram_admin().await;
    let token = create_token(&client, "", "User").await.unwrap();
    assert!(!is_closed_by(&client, cluster.alter_admin(Sha512, None)).await);
    assert!(cluster.admits(&token).await);
}
