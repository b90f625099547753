//! Checks whether other nodes would authenticate and authorize this node. The check assumes that
//! the other nodes have the same authorizer and listener settings.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use config::{BrokerConfig, SecuredListener};
use metadata::image::{MetadataImage, ScramMechanism};
use protocol::Collect;
use security::Principal;
use security::acl::{Action, Operation, Policy, Resource};
use security::sasl::Mechanism;
use security::tls::ClientAuth;

use super::report::{Area, Report};
use super::stores::Subjects;

const NO_RULE: &str = "no rule of ssl.principal.mapping.rules matches the node's certificate";

pub(super) fn check(
    config: &BrokerConfig,
    subjects: &Subjects,
    image: Option<&MetadataImage>,
    report: &mut Report,
) {
    if let Some(image) = image {
        check_scram_users(config, image, &mut report.of("security"));
    }
    let area = &mut report.of("authorizer");
    let Some(policy) = &config.authorizer else {
        return match image.map_or(0, |image| image.acls().count()) {
            0 => area.ok("there is none, so all requests are allowed"),
            _ => area.warning("there is none, so this node ignores the cluster's ACLs"),
        };
    };
    let of_controllers = config.listeners.controller_names.first();
    let of_brokers = Some(&config.listeners.inter_broker_name).filter(|_| config.node.roles.broker);
    // Until a controller has loaded the ACLs, it authorizes only super users.
    let is_among_voters = config.node.roles.controller
        && (config.quorum.voters.len() > 1 || config.quorum.bootstrap_servers.len() > 1);
    for name in of_controllers.into_iter().chain(of_brokers) {
        let principal = match own_principal(config.security.listeners.get(name), subjects.get(name))
        {
            Ok(principal) => principal,
            Err(NO_RULE) => {
                area.refused(format_args!("listener {name}: {NO_RULE}"));
                continue;
            }
            Err(reason) => {
                area.unchecked(format_args!("listener {name}: {reason}"));
                continue;
            }
        };
        let is = format!("listener {name}: the node is {principal}");
        let (is_anonymous, is_super_user) =
            (principal == Principal::anonymous(), policy.super_users.contains(&principal));
        if is_super_user {
            match is_anonymous {
                true => area.warning(format_args!("{is}, a super user like every client there")),
                false => area.ok(format_args!("{is}, a super user")),
            }
            continue;
        }
        let advice = match is_anonymous {
            true => "make the listener authenticate, with ssl.client.auth=required or SASL",
            false => "add it to super.users on all nodes",
        };
        let needs_super_user = is_among_voters && Some(name) == of_controllers;
        match (image.map(|image| has_cluster_action(policy, image, &principal)), needs_super_user) {
            (Some(false), true) => {
                area.refused(format_args!("{is}, which other controllers deny; {advice}"));
            }
            (_, true) => area.warning(format_args!(
                "{is}, which is not in super.users; the controllers could not elect a leader \
                 after all have stopped"
            )),
            (Some(true), false) => area.ok(format_args!("{is}, which is allowed ClusterAction")),
            (_, false) => area.warning(format_args!(
                "{is}, which other nodes deny unless they have it in super.users, or an ACL \
                 allows it ClusterAction; {advice}"
            )),
        }
    }
}

/// The principal of the node's connections to a listener, or why it is not known.
fn own_principal(
    listener: Option<&SecuredListener>,
    subject: Option<&String>,
) -> Result<Principal, &'static str> {
    match listener {
        Some(SecuredListener { login: Some(login), .. }) => {
            let user = login.user().filter(|user| !user.is_empty());
            user.map(Principal::user).ok_or("the node's principal is known only after a login")
        }
        Some(SecuredListener { tls: Some(tls), is_served, .. })
            if tls.config.key_store.is_some()
                && (!is_served || tls.client_auth != ClientAuth::None) =>
        {
            let subject = subject.ok_or("the node's principal is in its key store")?;
            let principal = tls.principal_mapping.principal(subject);
            principal.ok_or(NO_RULE)
        }
        _ => Ok(Principal::anonymous()),
    }
}

/// The node's own address is unknown, so permission from any address in an ACL is enough.
fn has_cluster_action(policy: &Policy, image: &MetadataImage, principal: &Principal) -> bool {
    let named = image.acls().iter().filter_map(|acl| acl.host.split('/').next()?.parse().ok());
    let hosts: BTreeSet<IpAddr> = named.chain([Ipv4Addr::UNSPECIFIED.into()]).collect_set();
    hosts.into_iter().any(|host| {
        let (operation, resource) = (Operation::ClusterAction, Resource::Cluster);
        let action = Action { principal, host, operation, resource };
        policy.authorize(image.acls().set(), action).is_allowed()
    })
}

fn check_scram_users(config: &BrokerConfig, image: &MetadataImage, area: &mut Area<'_>) {
    for (name, listener) in &config.security.listeners {
        if let Some(login) = &listener.login
            && let (Mechanism::Scram(mechanism), Some(user)) = (login.mechanism(), login.user())
            && image.scram().credential(ScramMechanism(mechanism.id()), user).is_none()
        {
            let problem = format!(
                "listener {name}: the node logs in as {user:?}, which has no {mechanism} credential"
            );
            let has_peers = image.cluster().brokers().any(|broker| broker.id != config.node.id.0);
            if has_peers { area.refused(problem) } else { area.warning(problem) }
        }
    }
}

#[cfg(test)]
mod tests {
    use config::{Base, Sources};

    use super::*;

    const CONTROLLER: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://:9093\n\
        controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@a:9093,2@b:9093,3@c:9093\n\
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
        listener.security.protocol.map=CONTROLLER:SSL\nssl.keystore.location=node.pem\n\
        super.users=User:first\nssl.client.auth=required\n";

    #[test]
    fn a_controller_must_be_a_super_user_under_its_mapped_name() {
        let rule = "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/\n";
        for (added, verdict, principal) in [
            (rule, "OK", "User:first"),
            ("ssl.principal.mapping.rules=RULE:^OU=(.*)$/$1/", "REFUSED", "no rule"),
            ("", "REFUSED", "User:CN=first"),
            ("ssl.client.auth=none", "REFUSED", "make the listener authenticate"),
            ("ssl.client.auth=none\nsuper.users=User:ANONYMOUS", "WARNING", "like every client"),
            ("allow.everyone.if.no.acl.found=true", "WARNING", "User:CN=first"),
        ] {
            let text = format!("{CONTROLLER}{added}");
            let base = Base::File(text.as_bytes());
            let sources = Sources { base, environment: &[], overrides: &[] };
            let (config, _) = BrokerConfig::load(&sources).unwrap();
            let subjects = Subjects::from([("CONTROLLER".to_owned(), "CN=first".to_owned())]);
            let mut report = Report::default();
            check(&config, &subjects, Some(&MetadataImage::default()), &mut report);
            let text = report.text();
            assert!(text.starts_with(verdict) && text.contains(principal), "{added}: {text}");
        }
    }
}
