//! Hints for keys that are set on a topic by mistake: those of producers, consumers and brokers.
//!
//! Any other unknown key gets Kafka's message unchanged.

use crate::keys::{topic_keys, topic_synonyms};

const PRODUCER_KEYS: &[&str] = &[
    "batch.size",
    "buffer.memory",
    "delivery.timeout.ms",
    "enable.idempotence",
    "key.serializer",
    "linger.ms",
    "max.block.ms",
    "max.in.flight.requests.per.connection",
    "partitioner.class",
    "partitioner.ignore.keys",
    "retries",
    "transaction.timeout.ms",
    "transactional.id",
    "value.serializer",
];

const CONSUMER_KEYS: &[&str] = &[
    "auto.commit.interval.ms",
    "auto.offset.reset",
    "enable.auto.commit",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "group.id",
    "group.instance.id",
    "group.protocol",
    "heartbeat.interval.ms",
    "isolation.level",
    "key.deserializer",
    "max.partition.fetch.bytes",
    "max.poll.interval.ms",
    "max.poll.records",
    "partition.assignment.strategy",
    "session.timeout.ms",
    "value.deserializer",
];

const CLIENT_KEYS: &[&str] = &[
    "bootstrap.servers",
    "client.id",
    "client.rack",
    "request.timeout.ms",
    "retry.backoff.ms",
    "sasl.jaas.config",
    "sasl.mechanism",
    "security.protocol",
];

/// The error message for a key that topics do not have.
pub fn unknown_topic_key_message(name: &str) -> String {
    let hint = hint(name).map(|hint| format!(". {hint}.")).unwrap_or_default();
    format!("Unknown topic config name: {name}{hint}")
}

fn hint(name: &str) -> Option<String> {
    let of_client = |client: &str| format!("It is a {client} config: set it in the {client}");
    Some(match name {
        "acks" | "request.required.acks" => format!(
            "{}. The topic config min.insync.replicas sets how many replicas acks=all requires",
            of_client("producer")
        ),
        "max.request.size" => {
            format!("{}. The limit of a topic is max.message.bytes", of_client("producer"))
        }
        "partitions" | "num.partitions" => {
            "The partition count is not a config: use --partitions".to_owned()
        }
        "replication.factor" | "default.replication.factor" => {
            "The replication factor is not a config: use --replication-factor of `klamm topics \
             --create` or `klamm reassign-partitions`"
                .to_owned()
        }
        _ if PRODUCER_KEYS.contains(&name) => of_client("producer"),
        _ if CONSUMER_KEYS.contains(&name) => of_client("consumer"),
        _ if CLIENT_KEYS.contains(&name) => of_client("client"),
        _ => {
            let is_synonym = |topic| topic_synonyms(topic).iter().any(|(it, _)| *it == name);
            let key = topic_keys().iter().find(|key| is_synonym(key.name))?;
            format!("It is a broker config: the topic config is {}", key.name)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_clients_and_brokers_get_a_hint_and_others_kafkas_message() {
        for (name, hint) in [
            ("no.such.key", ""),
            ("linger.ms", ". It is a producer config: set it in the producer."),
            ("group.id", ". It is a consumer config: set it in the consumer."),
            ("client.id", ". It is a client config: set it in the client."),
            ("log.retention.hours", ". It is a broker config: the topic config is retention.ms."),
            ("partitions", ". The partition count is not a config: use --partitions."),
        ] {
            let expected = format!("Unknown topic config name: {name}{hint}");
            assert_eq!(unknown_topic_key_message(name), expected);
        }
        let acks = unknown_topic_key_message("acks");
        assert!(acks.contains("producer") && acks.contains("min.insync.replicas"), "{acks}");
    }
}
