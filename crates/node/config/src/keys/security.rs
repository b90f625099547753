//! TLS, authorization and tokens.

use super::*;

pub(super) const SECURITY_KEYS: &[ConfigKey] = keys! {
    "authorizer.class.name", Text, Is(""), Any, ReadOnly, Used,
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer enables ACLs, with super.users \
         and allow.everyone.if.no.acl.found. If empty, all requests are allowed. Other classes are \
         rejected.";
    "connections.max.reauth.ms", Long, Is("0"), Any, ReadOnly, Used,
        "Session lifetime after which a client must re-authenticate; 0 means no limit.";
    "delegation.token.expiry.check.interval.ms", Long, Is("3600000"), AtLeast(1), ReadOnly, Used,
        "Interval at which expired delegation tokens are removed.";
    "delegation.token.expiry.time.ms", Long, Is("86400000"), AtLeast(1), ReadOnly, Used,
        "Time for which a delegation token is valid before it must be renewed.";
    "delegation.token.max.lifetime.ms", Long, Is("604800000"), AtLeast(1), ReadOnly, Used,
        "Maximum lifetime of a delegation token, including renewals.";
    "delegation.token.secret.key", Password, Null, Any, ReadOnly, Used,
        "Secret that signs delegation tokens; the same on all brokers and controllers. If unset, \
         delegation tokens are disabled.";
    "early.start.listeners", List, Null, PartsNotEmpty, ReadOnly, WithoutMeaning(Internals),
        "Listeners that start before the authorizer has loaded its ACLs. In Klamm, these are \
         always the controller listeners.";
    "principal.builder.class", Class,
        Is("org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"), Any,
        PerBroker, Refused,
        "Java class that derives the principal of a connection.";
    "security.inter.broker.protocol", Text, Is("PLAINTEXT"),
        OneOf(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]), ReadOnly, Used,
        "Security protocol between brokers. It also names the listener if \
         inter.broker.listener.name is not set.";
    "security.providers", Text, Null, Any, ReadOnly, Used,
        "Java classes that provide security algorithms. A listener with TLS rejects any.";
    "ssl.allow.dn.changes", Boolean, Is("false"), Any, ReadOnly, Used,
        "Whether a certificate update may change the distinguished name.";
    "ssl.allow.san.changes", Boolean, Is("false"), Any, ReadOnly, Used,
        "Whether a certificate update may change the subject alternative names.";
    "ssl.cipher.suites", List, Is(""), PartsNotEmpty, PerBroker, Used,
        "Enabled cipher suites. If empty, all supported ones: AES-GCM and ChaCha20, with ECDHE.";
    "ssl.client.auth", Text, Is("none"), OneOf(&["required", "requested", "none"]), PerBroker,
        Used,
        "Whether clients must present a certificate. For SASL_SSL it needs the prefix of the \
         listener.";
    "ssl.enabled.protocols", List, Is("TLSv1.2,TLSv1.3"), PartsNotEmpty, PerBroker, Used,
        "Enabled TLS versions. Those before 1.2 are not supported.";
    "ssl.endpoint.identification.algorithm", Text, Is("https"), Any, PerBroker, Used,
        "If empty, the host name in another node's certificate is not verified. Its chain always \
         is.";
    "ssl.engine.factory.class", Class, Null, Any, PerBroker, Used,
        "Java class that creates TLS engines. A listener with TLS accepts only Kafka's default.";
    "ssl.key.password", Password, Null, Any, PerBroker, Used,
        "Password of the private key. Defaults to ssl.keystore.password.";
    "ssl.keymanager.algorithm", Text, Is("SunX509"), Any, PerBroker, Used,
        "Algorithm of the key manager. Only the JDK's own names are accepted, and they behave \
         alike.";
    "ssl.keystore.certificate.chain", Password, Null, Any, PerBroker, Used,
        "Certificate chain, inline in PEM format.";
    "ssl.keystore.key", Password, Null, Any, PerBroker, Used,
        "Private key, inline in PEM format.";
    "ssl.keystore.location", Text, Null, Any, PerBroker, Used,
        "Path of the key store. It is reloaded when the file changes.";
    "ssl.keystore.password", Password, Null, Any, PerBroker, Used,
        "Password of the key store.";
    "ssl.keystore.type", Text, Is("JKS"), Any, PerBroker, Used,
        "JKS, PKCS12 or PEM. The format of the key store is detected from its content.";
    "ssl.principal.mapping.rules", Text, Is("DEFAULT"), Any, ReadOnly, Used,
        "Rules that map the distinguished names of clients to short names.";
    "ssl.protocol", Text, Is("TLSv1.3"), Any, PerBroker, Used,
        "If TLSv1.2, connections to other nodes do not use TLS 1.3.";
    "ssl.provider", Text, Null, Any, PerBroker, WithoutMeaning(Java),
        "Java security provider for TLS.";
    "ssl.secure.random.implementation", Text, Null, Any, PerBroker, WithoutMeaning(Java),
        "Random number generator for TLS.";
    "ssl.trustmanager.algorithm", Text, Is("PKIX"), Any, PerBroker, Used,
        "Algorithm of the trust manager. Only the JDK's own names are accepted, and they behave \
         alike.";
    "ssl.truststore.certificates", Password, Null, Any, PerBroker, Used,
        "Trusted certificates, inline in PEM format.";
    "ssl.truststore.location", Text, Null, Any, PerBroker, Used,
        "Path of the trust store. It is reloaded when the file changes. Without a trust store, \
         the machine's is used.";
    "ssl.truststore.password", Password, Null, Any, PerBroker, Used,
        "Password of the trust store.";
    "ssl.truststore.type", Text, Is("JKS"), Any, PerBroker, Used,
        "JKS, PKCS12 or PEM. The format of the trust store is detected from its content.";
};
