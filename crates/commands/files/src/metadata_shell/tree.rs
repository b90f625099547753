//! The tree that the shell shows: `image`, which is the metadata, and `local`, the shell itself.
//!
//! Unlike Kafka's shell, this shell shows the quota values of a default user, client or address.
//! Kafka's shell shows the same name, which omits the default, but shows no children.

use std::sync::Arc;

use java::text::optional;
use java::{calendar, number as java_number};
use metadata::features::METADATA_VERSION;
use metadata::image::{
    ConfigResource, MetadataImage, Provenance, QuotaEntity, ResourceKind, ScramMechanism,
    TopicImage,
};

use super::node::Node;
use super::registrations;

/// Returns the root directory for an image. `provenance` is the image's position in the log.
pub(super) fn root(image: &MetadataImage, provenance: Option<Provenance>) -> Node {
    let image = image.clone();
    Node::directory(move || {
        let image = image.clone();
        vec![
            entry("image", Node::directory(move || parts(&image, provenance))),
            entry("local", Node::directory(local)),
        ]
    })
}

fn local() -> Vec<(String, Node)> {
    vec![
        entry("commitId", Node::file("unknown")),
        entry("version", Node::file(env!("CARGO_PKG_VERSION"))),
    ]
}

fn parts(image: &MetadataImage, provenance: Option<Provenance>) -> Vec<(String, Node)> {
    let directories: [(&str, Children); 9] = [
        ("acls", |image| vec![directory("byId", image, access_control_entries)]),
        ("clientQuotas", client_quotas),
        ("cluster", cluster),
        ("configs", configs),
        ("delegationToken", delegation_tokens),
        ("features", features),
        ("producerIds", |image| {
            let next = image.producer_ids().next_if_allocated().map_or(-1, |next| next.0);
            vec![entry("nextProducerId", Node::file(next))]
        }),
        ("scram", scram),
        ("topics", topics),
    ];
    let directories =
        directories.into_iter().map(|(name, children)| directory(name, image, children));
    let provenance = entry("provenance", Node::file(provenance_text(provenance)));
    directories.chain([provenance]).collect()
}

/// Lists the entries of a directory.
type Children = fn(&MetadataImage) -> Vec<(String, Node)>;

/// A directory whose entries are read from the image when it is listed.
fn directory(name: &str, image: &MetadataImage, children: Children) -> (String, Node) {
    let image = image.clone();
    entry(name, Node::directory(move || children(&image)))
}

fn access_control_entries(image: &MetadataImage) -> Vec<(String, Node)> {
    let entries = image.acls().iter();
    let entries = entries.map(|entry| {
        let text = registrations::access_control_entry(entry);
        (entry.id.to_string(), Node::file(text))
    });
    entries.collect()
}

fn client_quotas(image: &MetadataImage) -> Vec<(String, Node)> {
    let entities = image.client_quotas().entities();
    let entities = entities.map(|(entity, quotas)| {
        let quotas = quotas.map(|(key, value)| (key.to_owned(), java_number::double(value)));
        let quotas: Vec<(String, String)> = quotas.collect();
        let files = move || {
            let quotas = quotas.iter();
            let files = quotas.map(|(key, value)| entry(key, Node::file(value)));
            files.collect()
        };
        (quota_name(entity), Node::directory(files))
    });
    entities.collect()
}

/// The names of an entity's parts, without those that are defaults.
fn quota_name(entity: &QuotaEntity) -> String {
    let kinds = [
        (QuotaEntity::CLIENT_ID, "clientId"),
        (QuotaEntity::IP, "ip"),
        (QuotaEntity::USER, "user"),
    ];
    let parts = kinds.into_iter().filter_map(|(kind, shown)| {
        let name = entity.0.get(kind)?.as_ref()?;
        let name = name.replace('\\', "\\\\");
        let name = name.replace('(', "\\(").replace(')', "\\)");
        Some(format!("{shown}({name})"))
    });
    parts.collect::<Vec<_>>().join("_")
}

fn cluster(image: &MetadataImage) -> Vec<(String, Node)> {
    let brokers = directory("brokers", image, |image| {
        let all = image.cluster().brokers();
        all.map(|it| (it.id.to_string(), Node::file(registrations::broker(it)))).collect()
    });
    let controllers = directory("controllers", image, |image| {
        let all = image.cluster().controllers();
        all.map(|it| (it.controller_id.to_string(), Node::file(registrations::controller(it))))
            .collect()
    });
    vec![brokers, controllers]
}

fn configs(image: &MetadataImage) -> Vec<(String, Node)> {
    let resources = image.configs().resources();
    let resources = resources.map(|(resource, values)| {
        let values = values.clone();
        let files = move || {
            let values = values.iter();
            let files = values.map(|(key, value)| entry(key, Node::file(value)));
            files.collect()
        };
        (resource_name(resource), Node::directory(files))
    });
    resources.collect()
}

fn resource_name(resource: &ConfigResource) -> String {
    let kind = match resource.kind {
        ResourceKind::TOPIC => "TOPIC",
        ResourceKind::BROKER => "BROKER",
        ResourceKind::BROKER_LOGGER => "BROKER_LOGGER",
        ResourceKind::CLIENT_METRICS => "CLIENT_METRICS",
        ResourceKind::GROUP => "GROUP",
        _ => "UNKNOWN",
    };
    match &*resource.name {
        "" => kind.to_owned(),
        name => format!("{kind}:{name}"),
    }
}

fn delegation_tokens(image: &MetadataImage) -> Vec<(String, Node)> {
    let tokens = image.delegation_tokens().iter();
    let tokens = tokens.map(|token| {
        let text = registrations::delegation_token(token);
        (token.token_id.clone(), Node::file(text))
    });
    tokens.collect()
}

fn features(image: &MetadataImage) -> Vec<(String, Node)> {
    let version = image.features().metadata_version();
    let version = optional(version.map(|version| version.name()));
    let levels = image.features().levels();
    let levels = levels.filter(|(name, _)| *name != METADATA_VERSION);
    let levels = levels.map(|(name, level)| (format!("finalized_{name}"), Node::file(level)));
    let version = entry("metadataVersion", Node::file(version));
    levels.chain([version]).collect()
}

fn scram(image: &MetadataImage) -> Vec<(String, Node)> {
    let mechanisms =
        [("SCRAM-SHA-256", ScramMechanism::SHA_256), ("SCRAM-SHA-512", ScramMechanism::SHA_512)];
    let mechanisms = mechanisms.into_iter().map(|(name, mechanism)| {
        let image = image.clone();
        let users = move || {
            let credentials = image.scram().iter();
            let credentials = credentials.filter(|(of, _, _)| *of == mechanism);
            let users = credentials.map(|(_, user, credential)| {
                entry(user, Node::file(registrations::scram_credential(credential)))
            });
            users.collect()
        };
        entry(name, Node::directory(users))
    });
    mechanisms.collect()
}

fn topics(image: &MetadataImage) -> Vec<(String, Node)> {
    let by_id = directory("byId", image, |image| {
        image.topics().iter().map(|each| (each.id.to_string(), topic(each))).collect()
    });
    let by_name = directory("byName", image, |image| {
        image.topics().iter().map(|each| (each.name.to_string(), topic(each))).collect()
    });
    vec![by_id, by_name]
}

fn topic(image: &Arc<TopicImage>) -> Node {
    let image = Arc::clone(image);
    Node::directory(move || {
        let partitions = image.partitions.iter();
        let partitions = partitions.map(|(index, partition)| {
            let text = registrations::partition(partition);
            (index.to_string(), Node::file(text))
        });
        let id = entry("id", Node::file(image.id));
        let name = entry("name", Node::file(&image.name));
        partitions.chain([id, name]).collect()
    })
}

/// Formats the log position up to which the metadata was read. All values are -1 for an empty log.
fn provenance_text(provenance: Option<Provenance>) -> String {
    let provenance =
        provenance.unwrap_or(Provenance { offset: -1, epoch: -1, appended_wall_ms: -1 });
    format!(
        "offset {}, epoch {}, time {}",
        provenance.offset,
        provenance.epoch,
        calendar::zoned_text(provenance.appended_wall_ms),
    )
}

fn entry(name: &str, node: Node) -> (String, Node) {
    (name.to_owned(), node)
}
