//! TLS, authorization and tokens.

use super::*;

pub(super) const SECURITY_KEYS: &[ConfigKey] = keys! {
    "authorizer.class.name", Text, Is(""), Any, ReadOnly, Refused,
        "Java class that authorizes requests. If empty, all requests are allowed.";
    "connections.max.reauth.ms", Long, Is("0"), Any, ReadOnly, NotYet,
        "Session lifetime after which a client must re-authenticate; 0 means no limit.";
    "delegation.token.expiry.check.interval.ms", Long, Is("3600000"), AtLeast(1), ReadOnly, NotYet,
        "Interval at which expired delegation tokens are removed.";
    "delegation.token.expiry.time.ms", Long, Is("86400000"), AtLeast(1), ReadOnly, NotYet,
        "Time for which a delegation token is valid before it must be renewed.";
    "delegation.token.max.lifetime.ms", Long, Is("604800000"), AtLeast(1), ReadOnly, NotYet,
        "Maximum lifetime of a delegation token, including renewals.";
    "delegation.token.secret.key", Password, Null, Any, ReadOnly, NotYet,
        "Secret that signs delegation tokens. If unset, delegation tokens are disabled.";
    "early.start.listeners", List, Null, PartsNotEmpty, ReadOnly, WithoutMeaning(Authorizer),
        "Listeners that start before the authorizer has loaded its ACLs.";
    "principal.builder.class", Class,
        Is("org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"), Any,
        PerBroker, Refused,
        "Java class that derives the principal of a connection.";
    "security.inter.broker.protocol", Text, Is("PLAINTEXT"),
        OneOf(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]), ReadOnly, Used,
        "Security protocol between brokers. It also names the listener if \
         inter.broker.listener.name is not set.";
    "security.providers", Text, Null, Any, ReadOnly, NotYet,
        "Java classes that provide security algorithms.";
    "ssl.allow.dn.changes", Boolean, Is("false"), Any, ReadOnly, NotYet,
        "Whether a certificate update may change the distinguished name.";
    "ssl.allow.san.changes", Boolean, Is("false"), Any, ReadOnly, NotYet,
        "Whether a certificate update may change the subject alternative names.";
    "ssl.cipher.suites", List, Is(""), PartsNotEmpty, PerBroker, NotYet,
        "Enabled cipher suites.";
    "ssl.client.auth", Text, Is("none"), OneOf(&["required", "requested", "none"]), PerBroker,
        NotYet,
        "Whether clients must present a certificate.";
    "ssl.enabled.protocols", List, Is("TLSv1.2,TLSv1.3"), PartsNotEmpty, PerBroker, NotYet,
        "Enabled TLS versions.";
    "ssl.endpoint.identification.algorithm", Text, Is("https"), Any, PerBroker, NotYet,
        "Algorithm that verifies the host name in a server's certificate.";
    "ssl.engine.factory.class", Class, Null, Any, PerBroker, NotYet,
        "Java class that creates TLS engines.";
    "ssl.key.password", Password, Null, Any, PerBroker, NotYet,
        "Password of the private key.";
    "ssl.keymanager.algorithm", Text, Is("SunX509"), Any, PerBroker, NotYet,
        "Algorithm of the key manager.";
    "ssl.keystore.certificate.chain", Password, Null, Any, PerBroker, NotYet,
        "Certificate chain, inline in PEM format.";
    "ssl.keystore.key", Password, Null, Any, PerBroker, NotYet,
        "Private key, inline in PEM format.";
    "ssl.keystore.location", Text, Null, Any, PerBroker, NotYet,
        "Path of the key store.";
    "ssl.keystore.password", Password, Null, Any, PerBroker, NotYet,
        "Password of the key store.";
    "ssl.keystore.type", Text, Is("JKS"), Any, PerBroker, NotYet,
        "File format of the key store.";
    "ssl.principal.mapping.rules", Text, Is("DEFAULT"), Any, ReadOnly, NotYet,
        "Rules that map the distinguished names of clients to short names.";
    "ssl.protocol", Text, Is("TLSv1.3"), Any, PerBroker, NotYet,
        "TLS version used to create TLS contexts.";
    "ssl.provider", Text, Null, Any, PerBroker, NotYet,
        "Java security provider for TLS.";
    "ssl.secure.random.implementation", Text, Null, Any, PerBroker, NotYet,
        "Random number generator for TLS.";
    "ssl.trustmanager.algorithm", Text, Is("PKIX"), Any, PerBroker, NotYet,
        "Algorithm of the trust manager.";
    "ssl.truststore.certificates", Password, Null, Any, PerBroker, NotYet,
        "Trusted certificates, inline in PEM format.";
    "ssl.truststore.location", Text, Null, Any, PerBroker, NotYet,
        "Path of the trust store.";
    "ssl.truststore.password", Password, Null, Any, PerBroker, NotYet,
        "Password of the trust store.";
    "ssl.truststore.type", Text, Is("JKS"), Any, PerBroker, NotYet,
        "File format of the trust store.";
};
