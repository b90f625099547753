//! Delegation tokens on a broker and a separate controller, with ACLs.

mod revocation;

use super::cluster::{CONTROLLER, Machines, SECOND};
use super::secured::{peer, secured_client};
use super::*;
use controller::testing::pass;
use net::connector::ClientSecurity;
use net::peer::Peer;
use protocol::generated::create_acls_request::AclCreation;
use protocol::generated::create_delegation_token_request::CreatableRenewers;
use protocol::generated::describe_delegation_token_request::DescribeDelegationTokenOwner;
use protocol::generated::{
    CreateAclsRequest, CreateDelegationTokenRequest, DescribeDelegationTokenRequest,
    ExpireDelegationTokenRequest, RenewDelegationTokenRequest,
};
use security::Secret;
use security::acl::{Operation, PatternType, Permission, ResourceType};
use security::jaas::PLAIN_MODULE;
use security::sasl::delegation::TokenHmac;
use security::sasl::scram::ScramMechanism;
use security::sasl::{Credentials, Mechanism};

const SECRET_KEY: &str = "delegation.token.secret.key=hush";
const TIMEOUT: Duration = Duration::from_secs(60);
const DAY_MS: i64 = 86_400_000;

struct Cluster {
    machines: Machines,
    controller: Node,
    broker: Node,
}

#[derive(Debug)]
struct Token {
    id: String,
    hmac: TokenHmac,
    expiry_ms: i64,
}

/// The nodes reach each other in plain text. Clients log in at port 1.
fn keys(id: i32, more: &str) -> String {
    let broker = format!(
        "listeners=SECURE://{{address}}:1,PLAINTEXT://{{address}}:2\n\
         listener.security.protocol.map=SECURE:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,\
         CONTROLLER:PLAINTEXT\nsasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n\
         listener.name.secure.plain.sasl.jaas.config={PLAIN_MODULE} required user_admin=a \
         user_alice=a user_bob=a user_eve=a;"
    );
    format!(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:ANONYMOUS;User:admin\n{more}\n{}",
        if id == CONTROLLER { "" } else { &broker }
    )
}

impl Cluster {
    async fn start(more: &str) -> Self {
        Self::start_on(Machines::new(1).await, more, NOON_MS).await
    }

    async fn start_on(machines: Machines, more: &str, wall_ms: i64) -> Self {
        let start = async |id| machines.start_at(id, &keys(id, more), wall_ms).await.unwrap();
        let (controller, broker) = (start(CONTROLLER).await, start(1).await);
        Self { machines, controller, broker }
    }

    async fn restart_at(self, wall_ms: i64) -> Self {
        self.broker.stop().await;
        self.controller.stop().await;
        pass(SECOND).await;
        Self::start_on(self.machines, SECRET_KEY, wall_ms).await
    }

    fn client(&self, credentials: Credentials) -> Peer {
        let credentials = Some(net::connector::Identity::Password(credentials));
        secured_client(&self.machines, ClientSecurity { tls: None, credentials })
    }

    fn user(&self, name: &str) -> Peer {
        let (mechanism, user, password) = (Mechanism::Plain, name.to_owned(), Secret::new("a"));
        self.client(Credentials { mechanism, user, password, is_delegation_token: false })
    }

    fn holder(&self, id: &str, hmac: &TokenHmac) -> Peer {
        self.client(Credentials {
            mechanism: Mechanism::Scram(ScramMechanism::Sha512),
            user: id.to_owned(),
            password: Secret::new(hmac.to_base64()),
            is_delegation_token: true,
        })
    }

    async fn admits(&self, token: &Token) -> bool {
        self.holder(&token.id, &token.hmac).connection().await.is_ok()
    }

    /// The error code and the new expiry.
    async fn renew(&self, user: &str, token: &Token, renew_period_ms: i64) -> (i16, i64) {
        let hmac = token.hmac.as_bytes().into();
        let request = RenewDelegationTokenRequest { hmac, renew_period_ms };
        let response = self.user(user).ask(TIMEOUT, |_| request).await.unwrap();
        response.decode().map(|it| (it.error_code.0, it.expiry_timestamp_ms)).unwrap()
    }

    async fn expire(&self, user: &str, token: &Token, expiry_time_period_ms: i64) -> (i16, i64) {
        let hmac = token.hmac.as_bytes().into();
        let request = ExpireDelegationTokenRequest { hmac, expiry_time_period_ms };
        let response = self.user(user).ask(TIMEOUT, |_| request).await.unwrap();
        response.decode().map(|it| (it.error_code.0, it.expiry_timestamp_ms)).unwrap()
    }
}

/// Creates a token that the user bob may renew; an empty owner is the client itself.
async fn create_token(client: &Peer, owner: &str, renewer_type: &str) -> Result<Token, i16> {
    let renewer =
        CreatableRenewers { principal_type: renewer_type.into(), principal_name: "bob".into() };
    let (owner_type, owner) = owner.split_once(':').unwrap_or(("User", owner));
    let request = CreateDelegationTokenRequest {
        owner_principal_type: Some(owner_type.into()),
        owner_principal_name: Some(owner.into()),
        renewers: vec![renewer],
        max_lifetime_ms: 2 * DAY_MS,
    };
    let response = client.ask(TIMEOUT, |_| request).await.unwrap();
    let response = response.decode().unwrap();
    let (id, hmac) = (response.token_id.to_string(), TokenHmac::new(&response.hmac));
    match response.error_code.0 {
        0 => Ok(Token { id, hmac, expiry_ms: response.expiry_timestamp_ms }),
        code => Err(code),
    }
}

/// The number of tokens that the client sees.
async fn count(client: &Peer, owner: Option<&str>) -> Result<usize, i16> {
    let owners = owner.map(|name| {
        vec![DescribeDelegationTokenOwner {
            principal_type: "User".into(),
            principal_name: name.into(),
        }]
    });
    let response =
        client.ask(TIMEOUT, |_| DescribeDelegationTokenRequest { owners }).await.unwrap();
    let response = response.decode().unwrap();
    (response.error_code.0 == 0).then_some(response.tokens.len()).ok_or(response.error_code.0)
}

/// Allows eve an operation, and returns the error code.
async fn allow_eve(client: &Peer, operation: Operation, kind: ResourceType, name: &str) -> i16 {
    let creations = vec![AclCreation {
        resource_type: kind as i8,
        resource_name: name.into(),
        resource_pattern_type: PatternType::Literal as i8,
        principal: "User:eve".into(),
        host: "*".into(),
        operation: operation as i8,
        permission_type: Permission::Allow as i8,
    }];
    let response = client.ask(TIMEOUT, |_| CreateAclsRequest { creations }).await.unwrap();
    response.decode().unwrap().results[0].error_code.0
}

#[tokio::test(start_paused = true)]
async fn a_token_logs_in_as_its_owner_and_cannot_get_more_tokens() {
    let cluster = Cluster::start(SECRET_KEY).await;
    for (owner, expected) in [("admin", 0), ("alice", 31)] {
        let token = create_token(&cluster.user("admin"), owner, "User").await.unwrap();
        let holder = cluster.holder(&token.id, &token.hmac);
        assert_eq!(allow_eve(&holder, Operation::Read, ResourceType::Topic, "t").await, expected);
        assert_eq!(create_token(&holder, "", "User").await.unwrap_err(), 64);
        assert_eq!(count(&holder, None).await, Err(64));
        assert!(cluster.holder(&token.id, &TokenHmac::new(b"guess")).connection().await.is_err());
    }
    let anonymous = peer(cluster.broker.context.security.connector("CONTROLLER"), CONTROLLER);
    assert_eq!(create_token(&anonymous, "", "User").await.unwrap_err(), 64);
    assert_eq!(create_token(&cluster.user("alice"), "", "Group").await.unwrap_err(), 67);
    assert_eq!(create_token(&cluster.user("admin"), "Group:a", "User").await.unwrap_err(), 67);
}

#[tokio::test(start_paused = true)]
async fn a_broker_authorizes_a_creation_even_if_the_controller_has_no_authorizer() {
    let machines = Machines::new(1).await;
    let controller = machines.start_at(CONTROLLER, SECRET_KEY, NOON_MS).await.unwrap();
    let broker = machines.start_at(1, &keys(1, SECRET_KEY), NOON_MS).await.unwrap();
    let cluster = Cluster { machines, controller, broker };
    assert_eq!(create_token(&cluster.user("eve"), "admin", "User").await.unwrap_err(), 65);
    create_token(&cluster.user("eve"), "", "User").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn the_tokens_of_others_need_acls() {
    let cluster = Cluster::start(SECRET_KEY).await;
    let (admin, eve) = (cluster.user("admin"), cluster.user("eve"));
    let token = create_token(&cluster.user("alice"), "", "User").await.unwrap();
    create_token(&admin, "alice", "User").await.unwrap();
    assert_eq!(count(&cluster.user("bob"), Some("alice")).await, Ok(2));
    assert_eq!(count(&admin, Some("admin")).await, Ok(1));
    assert_eq!(count(&eve, None).await, Ok(0));
    allow_eve(&admin, Operation::Describe, ResourceType::DelegationToken, &token.id).await;
    assert_eq!(count(&eve, None).await, Ok(1));
    allow_eve(&admin, Operation::DescribeTokens, ResourceType::User, "User:alice").await;
    assert_eq!(count(&eve, None).await, Ok(2));
    assert_eq!(create_token(&eve, "alice", "User").await.unwrap_err(), 65);
    allow_eve(&admin, Operation::CreateTokens, ResourceType::User, "User:alice").await;
    create_token(&eve, "alice", "User").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn only_the_owner_and_the_renewers_renew_and_end_a_token() {
    let cluster = Cluster::start(SECRET_KEY).await;
    let token = create_token(&cluster.user("admin"), "alice", "User").await.unwrap();
    assert_eq!(token.expiry_ms, NOON_MS + DAY_MS);
    assert_eq!(cluster.renew("admin", &token, -1).await.0, 63);
    assert_eq!(cluster.expire("eve", &token, -1).await.0, 63);
    assert_eq!(cluster.renew("bob", &token, 5).await, (0, NOON_MS + 5));
    assert_eq!(cluster.renew("alice", &token, i64::MAX).await, (0, NOON_MS + DAY_MS));
    assert_eq!(cluster.expire("bob", &token, i64::MAX).await, (0, NOON_MS + 2 * DAY_MS));
    assert!(cluster.admits(&token).await);
    assert_eq!(cluster.expire("bob", &token, -1).await, (0, NOON_MS));
    assert!(!cluster.admits(&token).await);
    assert_eq!(cluster.renew("alice", &token, -1).await.0, 62);
}

#[tokio::test(start_paused = true)]
async fn an_expired_token_is_rejected_before_the_sweep_removes_it() {
    let cluster = Cluster::start(SECRET_KEY).await;
    let short = create_token(&cluster.user("alice"), "", "User").await.unwrap();
    let long = create_token(&cluster.user("alice"), "", "User").await.unwrap();
    cluster.expire("alice", &short, 1000).await;
    let cluster = cluster.restart_at(NOON_MS + 1001).await;
    assert_eq!([cluster.admits(&short).await, cluster.admits(&long).await], [false, true]);
    assert_eq!(cluster.renew("alice", &short, -1).await.0, 66);
    assert_eq!(cluster.expire("alice", &short, 1000).await.0, 66);
    assert_eq!(count(&cluster.user("alice"), None).await, Ok(2));
    let more = format!("{SECRET_KEY}\ndelegation.token.expiry.check.interval.ms=5000");
    cluster.controller.stop().await;
    pass(SECOND).await;
    let _controller = cluster
        .machines
        .start_at(CONTROLLER, &keys(CONTROLLER, &more), NOON_MS + 1001)
        .await
        .unwrap();
    pass(20 * SECOND).await;
    let published = cluster.broker.context.metadata.current();
    let ids = published.image.delegation_tokens().iter().map(|token| &token.token_id);
    assert_eq!(ids.collect::<Vec<_>>(), [&long.id]);
}

#[tokio::test(start_paused = true)]
async fn tokens_are_disabled_without_a_secret_key() {
    let cluster = Cluster::start("").await;
    assert_eq!(create_token(&cluster.user("alice"), "", "User").await.unwrap_err(), 61);
    assert_eq!(count(&cluster.user("alice"), None).await, Err(61));
}
