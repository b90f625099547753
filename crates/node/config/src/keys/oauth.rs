//! SASL with OAuth bearer tokens.

use super::*;

pub(super) const OAUTH_KEYS: &[ConfigKey] = keys! {
    "sasl.oauthbearer.allow.unverified.audience", Boolean, Is("false"), Any, ReadOnly, Used,
        "Whether tokens are accepted without verifying their audience.";
    "sasl.oauthbearer.allow.unverified.issuer", Boolean, Is("false"), Any, ReadOnly, Used,
        "Whether tokens are accepted without verifying their issuer.";
    "sasl.oauthbearer.assertion.algorithm", Text, Is("RS256"),
        OneOfIgnoringCase(&["ES256", "RS256"]), ReadOnly, NotYet,
        "Signing algorithm of a JWT assertion.";
    "sasl.oauthbearer.assertion.claim.aud", Text, Null, Any, ReadOnly, NotYet,
        "Audience claim of a JWT assertion.";
    "sasl.oauthbearer.assertion.claim.exp.seconds", Int, Is("300"), Between(0, 86400), ReadOnly,
        NotYet,
        "Time after which a JWT assertion expires.";
    "sasl.oauthbearer.assertion.claim.iss", Text, Null, Any, ReadOnly, Used,
        "Issuer claim of a JWT assertion. A login with OAUTHBEARER rejects any.";
    "sasl.oauthbearer.assertion.claim.jti.include", Boolean, Is("false"), Any, ReadOnly, NotYet,
        "Whether a JWT assertion includes a unique id.";
    "sasl.oauthbearer.assertion.claim.nbf.seconds", Int, Is("60"), Between(0, 3600), ReadOnly,
        NotYet,
        "Time by which the not-before claim of a JWT assertion is backdated.";
    "sasl.oauthbearer.assertion.claim.sub", Text, Null, Any, ReadOnly, NotYet,
        "Subject claim of a JWT assertion.";
    "sasl.oauthbearer.assertion.file", Text, Null, Any, ReadOnly, Used,
        "File that contains a pre-generated JWT assertion. A login with OAUTHBEARER rejects any.";
    "sasl.oauthbearer.assertion.private.key.file", Text, Null, Any, ReadOnly, NotYet,
        "PEM file with the private key that signs JWT assertions.";
    "sasl.oauthbearer.assertion.private.key.passphrase", Password, Null, Any, ReadOnly, NotYet,
        "Passphrase of the private key that signs JWT assertions.";
    "sasl.oauthbearer.assertion.template.file", Text, Null, Any, ReadOnly, NotYet,
        "File with headers and claims for JWT assertions.";
    "sasl.oauthbearer.client.credentials.client.id", Text, Null, Any, ReadOnly, Used,
        "Client id for authenticating with the identity provider.";
    "sasl.oauthbearer.client.credentials.client.secret", Password, Null, Any, ReadOnly, Used,
        "Client secret for authenticating with the identity provider.";
    "sasl.oauthbearer.clock.skew.seconds", Int, Is("30"), Any, ReadOnly, Used,
        "Allowed clock skew between the identity provider and the broker.";
    "sasl.oauthbearer.expected.audience", List, Is(""), PartsNotEmpty, ReadOnly, Used,
        "Accepted audiences of a token.";
    "sasl.oauthbearer.expected.issuer", Text, Null, Any, ReadOnly, Used,
        "Required issuer of a token.";
    "sasl.oauthbearer.jwks.endpoint.refresh.ms", Long, Is("3600000"), Any, ReadOnly, Used,
        "Interval at which the identity provider's key set (JWKS) is refreshed, at least 10 s.";
    "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", Long, Is("10000"), Any, ReadOnly, Used,
        "Maximum backoff between attempts to fetch the identity provider's key set.";
    "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", Long, Is("100"), Any, ReadOnly, Used,
        "Initial backoff between attempts to fetch the identity provider's key set.";
    "sasl.oauthbearer.jwks.endpoint.url", Text, Null, Any, ReadOnly, Used,
        "URL of the identity provider's key set (JWKS). It must be among the allowed URLs in \
         KAFKA_OPTS.";
    "sasl.oauthbearer.jwt.retriever.class", Class,
        Is("org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever"), Any, ReadOnly,
        Used,
        "Java class that retrieves tokens. Only Kafka's own for client credentials and files are \
         accepted.";
    "sasl.oauthbearer.jwt.validator.class", Class,
        Is("org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator"), Any, ReadOnly,
        Used,
        "Java class that validates tokens. Only Kafka's own that verify signatures are accepted.";
    "sasl.oauthbearer.scope", Text, Null, Any, ReadOnly, Used,
        "Scope that is requested for a token.";
    "sasl.oauthbearer.scope.claim.name", Text, Is("scope"), Any, ReadOnly, Used,
        "Name of the claim that holds a token's scope.";
    "sasl.oauthbearer.sub.claim.name", Text, Is("sub"), Any, ReadOnly, Used,
        "Name of the claim that holds a token's subject.";
    "sasl.oauthbearer.token.endpoint.url", Text, Null, Any, ReadOnly, Used,
        "URL of the endpoint that issues tokens, or of a file with a token. It must be among the \
         allowed URLs in KAFKA_OPTS.";
};
