//! The keys of a node for its schema registry, as Confluent Server names them. Apache Kafka does
//! not know them, so they are listed only where they are set.

use super::*;

pub(crate) const SUBJECT_STRATEGIES: [&str; 3] = [
    "io.confluent.kafka.serializers.subject.TopicNameStrategy",
    "io.confluent.kafka.serializers.subject.RecordNameStrategy",
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
];

pub(crate) const SCHEMA_REGISTRY_KEYS: &[ConfigKey] = keys! {
    #[internal]
    "confluent.schema.registry.url", Password, Null, Any, ReadOnly, Used,
        "URLs of the schema registry that records are validated with. They may have credentials.";
    #[internal]
    "confluent.basic.auth.credentials.source", Text, Null, Any, ReadOnly, Used,
        "Source of the credentials for the schema registry: URL or USER_INFO.";
    #[internal]
    "confluent.basic.auth.user.info", Password, Null, Any, ReadOnly, Used,
        "Credentials for the schema registry, as user:password.";
    #[internal]
    "confluent.bearer.auth.token", Password, Null, Any, ReadOnly, Used,
        "Token for the schema registry.";
    #[internal]
    "confluent.ssl.key.password", Password, Null, Any, ReadOnly, Used,
        "Password of the private key for the schema registry.";
    #[internal]
    "confluent.ssl.keystore.location", Text, Null, Any, ReadOnly, Used,
        "File with the client certificate for the schema registry.";
    #[internal]
    "confluent.ssl.keystore.password", Password, Null, Any, ReadOnly, Used,
        "Password of that keystore.";
    #[internal]
    "confluent.ssl.keystore.type", Text, Null, Any, ReadOnly, Used,
        "Format of that keystore.";
    #[internal]
    "confluent.ssl.truststore.location", Text, Null, Any, ReadOnly, Used,
        "File with the trusted certificates for the schema registry.";
    #[internal]
    "confluent.ssl.truststore.password", Password, Null, Any, ReadOnly, Used,
        "Password of that truststore.";
    #[internal]
    "confluent.ssl.truststore.type", Text, Null, Any, ReadOnly, Used,
        "Format of that truststore.";
};
