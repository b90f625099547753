//! The SASL GSSAPI login of a client, and the identity that its principal gets.
//!
//! Invariant: the identity derives from the ticket alone. For a principal that no rule maps,
//! ZooKeeper takes the authorization id that the client requests; Klamm takes the principal, which
//! is what the Java client requests.

use std::mem;

use security::sasl::kerberos::{KerberosError, KerberosService, ServerExchange};

/// The service of the JAAS section `Server`.
#[derive(Debug)]
pub struct Service {
    pub kerberos: KerberosService,
    /// `kerberos.removeHostFromPrincipal`.
    pub removes_host: bool,
    /// `kerberos.removeRealmFromPrincipal`.
    pub removes_realm: bool,
}

/// The one exchange of a connection.
#[derive(Debug, Default)]
pub struct Login(Phase);

#[derive(Debug, Default)]
enum Phase {
    #[default]
    New,
    Started(ServerExchange),
    Ended,
}

/// The outcome of a valid token.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// The server's next token.
    Challenge(Vec<u8>),
    /// The proven id of the scheme `sasl`.
    User(String),
}

impl Login {
    /// Handles the client's next token. The first call may block on the keytab.
    ///
    /// # Errors
    /// When the token is invalid, or the exchange has already ended.
    pub fn step(&mut self, service: &Service, token: &[u8]) -> Result<Step, KerberosError> {
        let (exchange, challenge) = match mem::replace(&mut self.0, Phase::Ended) {
            Phase::New => ServerExchange::start(token, &service.kerberos)?,
            Phase::Started(mut exchange) => match exchange.step_to_principal(token)? {
                (_, Some(principal)) => return Ok(Step::User(service.user(principal))),
                (challenge, None) => (exchange, challenge),
            },
            Phase::Ended => return Err(KerberosError::UnexpectedToken),
        };
        self.0 = Phase::Started(exchange);
        Ok(Step::Challenge(challenge))
    }
}

impl Service {
    /// The short name, followed by the host and the realm unless they are removed.
    fn user(&self, principal: &str) -> String {
        let KerberosService { rules, default_realm, .. } = &self.kerberos;
        let Ok(short_name) = rules.short_name(principal, default_realm) else {
            return principal.to_owned();
        };
        let (name, realm) = principal.split_at(principal.find('@').unwrap_or(principal.len()));
        let host = &name[name.find('/').unwrap_or(name.len())..];
        let kept = |part, is_removed| if is_removed { "" } else { part };
        [&short_name, kept(host, self.removes_host), kept(realm, self.removes_realm)].concat()
    }
}

#[cfg(test)]
mod tests {
    use security::sasl::kerberos::{
        ContextAcceptor, ContextStep, GssError, SecurityContext, ShortNameRules,
    };

    use super::*;

    const NO_LAYER: &[u8] = &[1, 0, 0, 0];

    /// A ticket is its principal, and messages are not protected.
    #[derive(Debug)]
    struct Library;

    impl ContextAcceptor for Library {
        fn new_context(&self) -> Result<Box<dyn SecurityContext>, GssError> {
            Ok(Box::new(Self))
        }
    }

    impl SecurityContext for Library {
        fn step(&mut self, token: &[u8]) -> Result<ContextStep, GssError> {
            Ok(ContextStep { token: Vec::new(), peer: String::from_utf8(token.into()).ok() })
        }

        fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, GssError> {
            Ok(message.into())
        }

        fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, GssError> {
            Ok(token.into())
        }
    }

    fn service(rules: &str, removes_host: bool, removes_realm: bool) -> Service {
        let rules = ShortNameRules::parse_auth_to_local(rules).unwrap();
        let kerberos =
            KerberosService { acceptor: Box::new(Library), rules, default_realm: "HOME".into() };
        Service { kerberos, removes_host, removes_realm }
    }

    #[test]
    fn the_identity_is_the_short_name_with_the_parts_that_are_kept() {
        let rules = "RULE:[2:$1@$0](r{1,2}s@AWAY)s/.*/hbase/RULE:[1:$1-$0](a.*) DEFAULT";
        for (principal, removes_host, removes_realm, expected) in [
            ("kafka/host@HOME", false, false, "kafka/host@HOME"),
            ("kafka/host@HOME", true, false, "kafka@HOME"),
            ("kafka/host@HOME", false, true, "kafka/host"),
            ("kafka/host@HOME", true, true, "kafka"),
            ("rs/host@AWAY", false, true, "hbase/host"),
            ("alice@HOME", true, true, "alice-HOME"),
            ("kafka/host@AWAY", true, true, "kafka/host@AWAY"),
        ] {
            let (service, mut login) =
                (service(rules, removes_host, removes_realm), Login::default());
            let offer = login.step(&service, principal.as_bytes());
            assert_eq!(offer, Ok(Step::Challenge(NO_LAYER.into())));
            let requests_super = [NO_LAYER, b"super"].concat();
            assert_eq!(login.step(&service, &requests_super), Ok(Step::User(expected.into())));
        }
    }

    #[test]
    fn no_token_is_accepted_after_a_success_or_a_failure() {
        let service = service("DEFAULT", false, false);
        for last in [NO_LAYER, b""] {
            let mut login = Login::default();
            login.step(&service, b"alice@HOME").unwrap();
            assert_eq!(login.step(&service, last).is_ok(), last == NO_LAYER);
            assert!(login.step(&service, NO_LAYER).is_err());
        }
    }
}
