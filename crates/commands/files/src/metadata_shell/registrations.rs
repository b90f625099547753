//! Formats brokers, controllers, partitions, ACLs and secrets as Kafka's shell does: each on one
//! line, with the names of its fields.

use java::text::{list, optional};
use metadata::image::{
    BrokerRegistration, LeaderRecoveryState, PartitionRegistration, ScramCredential,
};
use protocol::generated::metadata::{
    AccessControlEntryRecord, DelegationTokenRecord, RegisterControllerRecord,
};
use security::Secret;
use security::acl::{ANY_CODE, Operation, PatternType, Permission, ResourceType};

pub(super) fn broker(registration: &BrokerRegistration) -> String {
    let endpoints = registration.endpoints.iter();
    let endpoints =
        endpoints.map(|each| (&*each.name, &*each.host, each.port, each.security_protocol));
    let features = registration.features.iter();
    let features =
        features.map(|each| (&*each.name, each.min_supported_version, each.max_supported_version));
    let cordoned = registration.cordoned_directories.as_deref();
    format!(
        "BrokerRegistration(id={}, epoch={}, incarnationId={}, listeners=[{}], \
         supportedFeatures={{{}}}, rack={}, fenced={}, inControlledShutdown={}, \
         isMigratingZkBroker={}, directories={}, cordonedDirectories={})",
        registration.id,
        registration.epoch,
        registration.incarnation_id,
        listeners(endpoints),
        feature_levels(features),
        optional(registration.rack.as_ref()),
        registration.fenced,
        registration.in_controlled_shutdown,
        registration.is_migrating_zk_broker,
        list(&registration.directories),
        cordoned.map_or_else(|| "null".to_owned(), list),
    )
}

pub(super) fn controller(registration: &RegisterControllerRecord) -> String {
    let endpoints = registration.end_points.iter();
    let endpoints =
        endpoints.map(|each| (&*each.name, &*each.host, each.port, each.security_protocol));
    let features = registration.features.iter();
    let features =
        features.map(|each| (&*each.name, each.min_supported_version, each.max_supported_version));
    format!(
        "ControllerRegistration(id={}, incarnationId={}, zkMigrationReady={}, listeners=[{}], \
         supportedFeatures={{{}}})",
        registration.controller_id,
        registration.incarnation_id,
        registration.zk_migration_ready,
        listeners(endpoints),
        feature_levels(features),
    )
}

pub(super) fn partition(registration: &PartitionRegistration) -> String {
    let recovery_state = match registration.leader_recovery_state {
        LeaderRecoveryState::Recovered => "RECOVERED",
        LeaderRecoveryState::Recovering => "RECOVERING",
    };
    format!(
        "PartitionRegistration(replicas={}, directories={}, isr={}, removingReplicas={}, \
         addingReplicas={}, elr={}, lastKnownElr={}, leader={}, \
         leaderRecoveryState={recovery_state}, leaderEpoch={}, partitionEpoch={})",
        list(&registration.replicas),
        list(&registration.directories),
        list(&registration.isr),
        list(&registration.removing_replicas),
        list(&registration.adding_replicas),
        list(&registration.eligible_leader_replicas),
        list(&registration.last_known_eligible_leader_replicas),
        registration.leader,
        registration.leader_epoch,
        registration.partition_epoch,
    )
}

pub(super) fn access_control_entry(entry: &AccessControlEntryRecord) -> String {
    format!(
        "StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={}, host={}, \
         operation={}, permissionType={}]",
        name_of(entry.resource_type, ResourceType::from_code, ResourceType::constant),
        entry.resource_name,
        match entry.pattern_type {
            MATCH_CODE => "MATCH",
            code => name_of(code, PatternType::from_code, PatternType::constant),
        },
        entry.principal,
        entry.host,
        name_of(entry.operation, Operation::from_code, Operation::constant),
        name_of(entry.permission_type, Permission::from_code, Permission::constant),
    )
}

/// Secrets are printed, as in Kafka's shell: the user can read the file anyway.
pub(super) fn scram_credential(credential: &ScramCredential) -> String {
    let hexadecimal = |secret: &Secret<Vec<u8>>| hex::encode(secret.reveal());
    format!(
        "ScramCredentialData(salt={}, storedKey={}, serverKey={}, iterations={})",
        hexadecimal(&credential.salt),
        hexadecimal(&credential.stored_key),
        hexadecimal(&credential.server_key),
        credential.iterations,
    )
}

pub(super) fn delegation_token(token: &DelegationTokenRecord) -> String {
    format!(
        "DelegationTokenDatatokenId={}(owner={}(tokenRequester={}(renewers={}, \
         issueTimestamp={}, maxTimestamp={}), expiryTimestamp={}",
        token.token_id,
        token.owner,
        token.requester,
        token.renewers.join(" "),
        token.issue_timestamp,
        token.max_timestamp,
        token.expiration_timestamp,
    )
}

/// Formats endpoints, sorted by name. Each has a name, a host, a port and a security protocol.
fn listeners<'a>(endpoints: impl Iterator<Item = (&'a str, &'a str, u16, i16)>) -> String {
    let mut endpoints: Vec<_> = endpoints.collect();
    endpoints.sort_unstable();
    let texts = endpoints.into_iter().map(|(name, host, port, protocol)| {
        let protocol = usize::try_from(protocol).unwrap_or(usize::MAX);
        let protocol = SECURITY_PROTOCOLS.get(protocol).unwrap_or(&"null");
        format!(
            "Endpoint(listenerName='{name}', securityProtocol={protocol}, host='{host}', \
             port={port})"
        )
    });
    texts.collect::<Vec<_>>().join(", ")
}

/// Formats features, sorted by name. Each has a name, a lowest level and a highest level.
fn feature_levels<'a>(features: impl Iterator<Item = (&'a str, i16, i16)>) -> String {
    let mut features: Vec<_> = features.collect();
    features.sort_unstable();
    let texts = features.into_iter().map(|(name, min, max)| match max {
        max if max == min => format!("{name}: {min}"),
        i16::MAX => format!("{name}: {min}+"),
        max => format!("{name}: {min}-{max}"),
    });
    texts.collect::<Vec<_>>().join(", ")
}

/// The name of Kafka's constant with this code.
fn name_of<T>(
    code: i8,
    from_code: fn(i8) -> Option<T>,
    constant: fn(T) -> &'static str,
) -> &'static str {
    from_code(code).map_or(if code == ANY_CODE { "ANY" } else { "UNKNOWN" }, constant)
}

/// The pattern type of a filter for all patterns that match a name.
const MATCH_CODE: i8 = 2;

/// The names of the protocols, by number.
const SECURITY_PROTOCOLS: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
