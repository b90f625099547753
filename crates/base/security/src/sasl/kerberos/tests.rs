//! The exchange on a fake library, the settings, and the rules for principals.

use std::collections::BTreeMap;

use protocol::ApiKey;

use super::*;
use crate::jaas::{KERBEROS_MODULE, LoginContext};
use crate::sasl::scram::{ScramCredential, ScramCredentials, ScramMechanism};
use crate::sasl::{
    Authenticator, Challenge, EnabledMechanism, Login, LoginError, Mechanism, Route, SaslError,
    SaslServerConfig, TokenContext,
};
use crate::{Principal, SettingError};

/// A ticket is `mutual:PRINCIPAL` or `plain:PRINCIPAL`, and a wrapped message begins with `wrap`.
#[derive(Debug)]
struct Fake;

struct Server {
    authenticator: Authenticator,
    config: SaslServerConfig,
    service: KerberosService,
}

impl SecurityContext for Fake {
    fn step(&mut self, token: &[u8]) -> Result<ContextStep, GssError> {
        let (token, peer) = match str::from_utf8(token).unwrap().split_once(':') {
            Some(("mutual", client)) => ("proof:kafka", Some(client)),
            Some(("plain" | "proof", peer)) => ("", Some(peer)),
            Some(("unfinished", _)) => ("more", None),
            Some(("replay", _)) => {
                return Err(GssError { is_transient: true, ..GssError::new("") });
            }
            _ => return Err(GssError::new("no key for\nsecret/host")),
        };
        Ok(ContextStep { token: token.into(), peer: peer.map(str::to_owned) })
    }

    fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, GssError> {
        Ok([b"wrap", message].concat())
    }

    fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, GssError> {
        token.strip_prefix(b"wrap").map(Vec::from).ok_or_else(|| GssError::new("bad checksum"))
    }
}

impl ContextAcceptor for Fake {
    fn new_context(&self) -> Result<Box<dyn SecurityContext>, GssError> {
        Ok(Box::new(Self))
    }
}

impl ScramCredentials for Fake {
    fn get(&self, _: ScramMechanism, _: &str) -> Option<ScramCredential> {
        None
    }
}

impl Server {
    fn after_handshake() -> Self {
        let session_lifetime_ms = 5000.try_into().ok();
        let mechanisms =
            vec![EnabledMechanism { mechanism: Mechanism::Gssapi, session_lifetime_ms }];
        let mut server = Self {
            authenticator: Authenticator::default(),
            config: SaslServerConfig {
                mechanisms,
                plain_users: BTreeMap::new(),
                frame_bytes_max: 0,
            },
            service: KerberosService {
                acceptor: Box::new(Fake),
                rules: ShortNameRules::parse("DEFAULT").unwrap(),
                default_realm: "HOME".to_owned(),
            },
        };
        server.handshake();
        server
    }

    fn handshake(&mut self) {
        assert_eq!(self.authenticator.route(ApiKey::SaslHandshake, 0), Ok(Route::Handshake));
        self.authenticator.handshake(&self.config, "GSSAPI", 1).unwrap();
    }

    fn send(&mut self, token: impl AsRef<[u8]>) -> Result<Challenge, SaslError> {
        let context = TokenContext {
            config: &self.config,
            scram: &Fake,
            oauth: None,
            kerberos: Some(&self.service),
            nonce: "",
            now_ms: 0,
        };
        self.authenticator.authenticate(token.as_ref(), context)
    }

    fn log_in(&mut self, principal: &str) -> Result<Challenge, SaslError> {
        let mut login = Login::of_kerberos(Box::new(Fake));
        let mut challenge = self.send(format!("mutual:{principal}"))?;
        while let Some(token) = login.respond(challenge.token.reveal()).unwrap() {
            assert!(self.authenticator.route(ApiKey::Produce, 0).is_err());
            challenge = self.send(token)?;
        }
        Ok(challenge)
    }
}

fn login(options: &str, service_name: Option<&'static str>) -> Result<KerberosLogin, SettingError> {
    let context = LoginContext::parse(&format!("{KERBEROS_MODULE} required {options};")).unwrap();
    KerberosLogin::read(&|_| service_name, &context)
}

fn user(rules: &str, principal: &str) -> Result<String, RuleError> {
    ShortNameRules::parse(rules).unwrap().short_name(principal, "HOME")
}

#[test]
fn a_client_logs_in_and_reauthenticates_only_as_the_same_user() {
    for (next, is_same) in [("alice/admin@HOME", true), ("bob@HOME", false)] {
        let mut server = Server::after_handshake();
        let challenge = server.log_in("alice@HOME").unwrap();
        assert_eq!(challenge.principal, Some(Principal::user("alice")));
        assert_eq!((challenge.session_lifetime_ms, challenge.has_token), (5000, false));
        server.handshake();
        assert_eq!(server.log_in(next).is_ok(), is_same);
    }
}

#[test]
fn without_mutual_authentication_the_layers_follow_the_ticket() {
    let mut server = Server::after_handshake();
    let offer = server.send("plain:alice@HOME").unwrap();
    assert_eq!((&offer.token.reveal()[..], offer.principal), (&b"wrap\x01\0\0\0"[..], None));
    let with_authorization_id = server.send("wrap\x01\x01\0\0admin@HOME").unwrap();
    assert_eq!(with_authorization_id.principal, Some(Principal::user("alice")));
}

#[test]
fn every_failure_is_final_and_tells_the_client_the_same() {
    let (ticket, choice) = ("plain:alice@HOME", "wrap\x01\0\0\0");
    let cases: [(&[&str], &str); 9] = [
        (&["garbage"], "no key for secret/host"),
        (&["unfinished:"], "not the next one"),
        (&["mutual:alice@HOME", choice], "not the next one"),
        (&[ticket, ""], "bad checksum"),
        (&[ticket, "wrap\x01"], "not the next one"),
        (&[ticket, "wrap\x04\0\0\0"], "security layer"),
        (&["plain:WELLKNOWN/ANONYMOUS@HOME"], "anonymous"),
        (&["plain:alice@AWAY", choice], "\"alice@AWAY\": no rule"),
        (&["plain:a/b/c@HOME", choice], "more than two components"),
    ];
    for (tokens, expected) in cases {
        let mut server = Server::after_handshake();
        let error = tokens.iter().find_map(|token| server.send(token).err()).unwrap();
        assert!(error.to_string().contains(expected), "{tokens:?}: {error}");
        assert!(!error.is_transient() && !server.authenticator.has_session());
        let message = "Authentication failed during authentication due to invalid credentials \
                       with SASL mechanism GSSAPI";
        assert_eq!(error.client_message(false), message);
    }
    assert!(Server::after_handshake().send("replay:").unwrap_err().is_transient());
}

#[test]
fn a_client_requires_the_servers_proof_and_an_offer_without_a_layer() {
    let cases: [(&[&str], _); 4] = [
        (&["unfinished:"], KerberosError::UnexpectedToken),
        (&["proof:kafka", ""], GssError::new("bad checksum").into()),
        (&["proof:kafka", "wrap\x01"], KerberosError::UnexpectedToken),
        (&["proof:kafka", "wrap\x06\0\0\0"], KerberosError::SecurityLayer),
    ];
    for (tokens, expected) in cases {
        let mut login = Login::of_kerberos(Box::new(Fake));
        let error = tokens.iter().find_map(|token| login.respond(token.as_bytes()).err());
        assert_eq!(error, Some(LoginError::Kerberos(expected)));
    }
}

#[test]
fn the_login_module_names_a_keytab_or_a_ticket_cache() {
    let options = "useKeyTab=TRUE storeKey=true keyTab=\"file:/k.keytab\" principal=\"a/b@HOME\" \
                   doNotPrompt=true refreshKrb5Config=true isInitiator=true debug=false";
    let of_keytab = login(options, Some("kafka")).unwrap();
    let keytab = Keytab { path: "/k.keytab".into(), principal: "a/b@HOME".to_owned() };
    assert_eq!((of_keytab.keytab, of_keytab.ticket_cache), (Some(keytab), None));

    let options = "useTicketCache=true ticketCache=\"/cc\" renewTGT=true serviceName=own keyTab=k";
    let ticket_cache = Some(TicketCache { name: Some("/cc".to_owned()), principal: None });
    let expected = KerberosLogin { service_name: "own".to_owned(), ticket_cache, keytab: None };
    assert_eq!(login(options, None), Ok(expected));

    for (options, service_name, expected) in [
        ("principal=a", Some("kafka"), "useKeyTab=true or useTicketCache=true"),
        ("useKeyTab=true principal=a", Some("kafka"), "no keyTab"),
        ("useKeyTab=true keyTab=k", Some("kafka"), "no principal"),
        ("useTicketCache=true", None, "no serviceName"),
        ("useTicketCache=true serviceName=own", Some("kafka"), "serviceName is own"),
    ] {
        let error = login(options, service_name).unwrap_err();
        assert!(error.reason.contains(expected), "{options}: {error}");
    }
}

#[test]
fn the_first_rule_that_applies_gives_the_user() {
    let several = r"RULE:[1:$1@$0](.*@AWAY)s/@.*//, RULE:[2:$1](nn)s/.*/hdfs/ ,DEFAULT";
    for (rules, principal, expected) in [
        (several, "alice@AWAY", "alice"),
        (several, "nn/host@ELSE", "hdfs"),
        (several, "nn2/host@HOME", "nn2"),
        (several, "no/realm", "no/realm"),
        ("RULE:[2:$2.$1]", "a/b@AWAY", "b.a"),
        ("RULE:[1:$1]/L", "Alice@AWAY", "alice"),
        ("RULE:[1:$1]s/a/x/U", "banana@AWAY", "BXNANA"),
        ("RULE:[1:$1]s/a/X/g/L", "Banana@AWAY", "bxnxnx"),
        ("RULE:[1:$1]s/.*/x/g", "ü@AWAY", "xx"),
        ("RULE:[1:$1]s/x*/-/g", "üx@AWAY", "-ü--"),
        (r"RULE:[1:$1]s/(.)(?<rest>.*)/${rest}\$$1/", "abc@AWAY", "bc$a"),
        ("RULE:[1:$1]s/x/$9/", "a@AWAY", "a"),
        (r"RULE:[1:$1@$0](.*@\QA.B\E$)s/@\QA.B\E$//", "a@A.B", "a"),
    ] {
        assert_eq!(user(rules, principal).as_deref(), Ok(expected), "{rules}");
    }
}

#[test]
fn a_rule_that_fails_rejects_the_principal() {
    let reference = |text: &str| RuleError::Reference(text.to_owned());
    for (rules, principal, expected) in [
        ("DEFAULT", "a@AWAY", RuleError::NoRule),
        ("", "a@HOME", RuleError::NoRule),
        (r"RULE:[1:$0](\QA.B\E)", "a@AxB", RuleError::NoRule),
        ("RULE:[1:$1](a|b)", "ab@HOME", RuleError::NoRule),
        ("DEFAULT", r"a\@b@HOME", RuleError::MalformedPrincipal),
        ("RULE:[1:$1@$0],DEFAULT", "a@HOME", RuleError::NotSimple("a@HOME".to_owned())),
        ("RULE:[1:$2],DEFAULT", "a@HOME", reference("$2")),
        ("RULE:[1:$],DEFAULT", "a@HOME", reference("$")),
        ("RULE:[1:$1]s/a/$1/,DEFAULT", "a@HOME", reference("$1")),
    ] {
        assert_eq!(user(rules, principal), Err(expected), "{rules}");
    }
}

#[test]
fn malformed_rules_are_rejected() {
    for rules in [
        "default",
        "DEFAULT/L",
        "RULE:[:$1]",
        "RULE:[1:$1]((a))",
        "RULE:[1:$1](a{1,2})",
        "RULE:[1:$1]([)",
        "RULE:[1:$1]s/a/b",
        "RULE:[1:$1]/LU",
    ] {
        assert_eq!(ShortNameRules::parse(rules).unwrap_err().key, RULES_KEY, "{rules}");
    }
}
