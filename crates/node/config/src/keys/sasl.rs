//! SASL and Kerberos.

use super::*;

pub(super) const SASL_KEYS: &[ConfigKey] = keys! {
    "klamm.sasl.revocation.enable", Boolean, Is("true"), Any, ReadOnly, Used,
        "Whether deleting a SCRAM or PLAIN user, or revoking a delegation token, closes its \
         connections, and whether deleting a SCRAM user revokes the user's tokens. Kafka does \
         neither.";
    "sasl.client.callback.handler.class", Class, Null, Any, ReadOnly, Used,
        "Java class that handles SASL client callbacks. A listener with SASL accepts only Kafka's \
         default.";
    "sasl.enabled.mechanisms", List, Is("GSSAPI"), PartsNotEmpty, PerBroker, Used,
        "Enabled SASL mechanisms. PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and GSSAPI are \
         supported.";
    "sasl.jaas.config", Password, Null, Any, PerBroker, Used,
        "Login configuration in JAAS format. It needs the prefix of a listener and a mechanism, \
         such as listener.name.client.plain.";
    "sasl.kerberos.kinit.cmd", Text, Is("/usr/bin/kinit"), Any, PerBroker,
        WithoutMeaning(Internals),
        "Path of kinit, with which Kafka renews a ticket cache.";
    "sasl.kerberos.min.time.before.relogin", Long, Is("60000"), Any, PerBroker,
        WithoutMeaning(Internals),
        "Minimum time between two Kerberos logins.";
    "sasl.kerberos.principal.to.local.rules", List, Is("DEFAULT"), PartsNotEmpty, PerBroker, Used,
        "Rules that map Kerberos principals to short names.";
    "sasl.kerberos.service.name", Text, Null, Any, PerBroker, Used,
        "First component of the Kerberos principals of the nodes.";
    "sasl.kerberos.ticket.renew.jitter", Double, Is("0.05"), Any, PerBroker,
        WithoutMeaning(Internals),
        "Random jitter added to the renewal time of a Kerberos ticket.";
    "sasl.kerberos.ticket.renew.window.factor", Double, Is("0.8"), Any, PerBroker,
        WithoutMeaning(Internals),
        "Fraction of its lifetime after which a Kerberos ticket is renewed.";
    "sasl.login.callback.handler.class", Class, Null, Any, ReadOnly, Used,
        "Java class that handles SASL login callbacks. A listener with SASL accepts only Kafka's \
         OAuthBearerLoginCallbackHandler.";
    "sasl.login.class", Class, Null, Any, ReadOnly, Used,
        "Java class that performs the SASL login. A listener with SASL accepts only Kafka's \
         default.";
    "sasl.login.connect.timeout.ms", Int, Null, Any, ReadOnly, Used,
        "Timeout for connecting to the identity provider; 5 s if unset. A request is limited by \
         the sum of both timeouts.";
    "sasl.login.read.timeout.ms", Int, Null, Any, ReadOnly, Used,
        "Timeout for a response from the identity provider; 5 s if unset.";
    "sasl.login.refresh.buffer.seconds", Short, Is("300"), Any, PerBroker, Used,
        "Minimum time between the refresh of a credential and its expiry.";
    "sasl.login.refresh.min.period.seconds", Short, Is("60"), Any, PerBroker, Used,
        "Minimum time before a credential is refreshed.";
    "sasl.login.refresh.window.factor", Double, Is("0.8"), Any, PerBroker, Used,
        "Fraction of its lifetime after which a credential is refreshed.";
    "sasl.login.refresh.window.jitter", Double, Is("0.05"), Any, PerBroker, NotYet,
        "Random jitter added to the refresh time of a credential.";
    "sasl.login.retry.backoff.max.ms", Long, Is("10000"), Any, ReadOnly, Used,
        "Maximum backoff between login attempts at the identity provider.";
    "sasl.login.retry.backoff.ms", Long, Is("100"), Any, ReadOnly, Used,
        "Initial backoff between login attempts at the identity provider.";
    "sasl.mechanism.controller.protocol", Text, Is("GSSAPI"), Any, ReadOnly, Used,
        "SASL mechanism for connections to controllers.";
    "sasl.mechanism.inter.broker.protocol", Text, Is("GSSAPI"), Any, PerBroker, Used,
        "SASL mechanism for connections between brokers.";
    "sasl.server.callback.handler.class", Class, Null, Any, ReadOnly, Used,
        "Java class that handles SASL server callbacks. A listener with SASL accepts only Kafka's \
         own for PLAIN, SCRAM and GSSAPI. OAUTHBEARER requires \
         OAuthBearerValidatorCallbackHandler.";
    "sasl.server.max.receive.size", Int, Is("524288"), Any, ReadOnly, Used,
        "Maximum size of a request before authentication is complete.";
};
