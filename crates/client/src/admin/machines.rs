//! Finds out whether a group has members on other machines, which cannot reach a server that
//! listens only on a loopback address.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::IpAddr;

use net::transport::{Address, Transport};
use protocol::Collect;

use super::Admin;
use crate::{Cluster, Result};

/// Returns the address of a member that runs on another machine, as the group's coordinator sees
/// it. `transport` is the network of this machine.
///
/// Behind address translation, the coordinator sees this machine at an address that no local
/// interface has. A caller that has joined the group therefore passes `is_member`, and then a group
/// whose members all have the same address counts as local.
///
/// # Errors
/// When the group cannot be described.
pub async fn remote_member(
    cluster: &Cluster,
    transport: &dyn Transport,
    group_id: &str,
    is_member: bool,
) -> Result<Option<String>> {
    let mut groups = Admin::new(cluster)?.describe_consumer_groups(&[group_id]).await;
    let Some(group) = groups.remove(group_id).transpose()? else { return Ok(None) };
    let hosts = group.members.iter().map(|member| member.client_host.as_str());
    for host in candidates(hosts, &group.coordinator.address.host, is_member) {
        // Only an address of this machine can be bound.
        let bound = transport.bind(&Address::new(&host, 0)).await.map(drop);
        if bound.is_err_and(|error| error.kind() == ErrorKind::AddrNotAvailable) {
            return Ok(Some(host));
        }
    }
    Ok(None)
}

/// Returns the hosts that may be other machines. A broker reports each member as `NAME/ADDRESS`,
/// where the name is usually empty.
fn candidates<'a>(
    client_hosts: impl Iterator<Item = &'a str>,
    coordinator: &str,
    is_member: bool,
) -> BTreeSet<String> {
    let addresses = client_hosts.filter_map(|it| it.rsplit('/').next()?.parse::<IpAddr>().ok());
    let hosts = addresses.map(|address| match address.to_canonical() {
        // Such a member runs on the coordinator's machine.
        address if address.is_loopback() => coordinator.to_owned(),
        address => address.to_string(),
    });
    Some(hosts.collect_set()).filter(|hosts| !is_member || hosts.len() > 1).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use protocol::ErrorCode;
    use protocol::generated::describe_groups_response::{DescribedGroup, DescribedGroupMember};
    use protocol::generated::{
        ConsumerGroupDescribeResponse, DescribeGroupsResponse, RequestBody, ResponseBody,
        consumer_group_describe_response,
    };

    use super::*;
    use crate::mock_node::{MockCluster, Reaction, ip};

    /// Node 1 is the coordinator, and the caller runs on node 2.
    async fn find(addresses: &[IpAddr], is_member: bool) -> Option<String> {
        let members = Vec::from_iter(addresses.iter().map(|address| DescribedGroupMember {
            client_host: format!("/{address}").into(),
            ..Default::default()
        }));
        let mock = MockCluster::new();
        let node = mock.add_node(1, move |request| {
            Reaction::Answer(match request {
                RequestBody::DescribeGroups(_) => {
                    let (group_id, members) = ("g".into(), members.clone());
                    let groups = vec![DescribedGroup { group_id, members, ..Default::default() }];
                    let response = DescribeGroupsResponse { groups, ..Default::default() };
                    ResponseBody::DescribeGroups(response)
                }
                _ => ResponseBody::ConsumerGroupDescribe(ConsumerGroupDescribeResponse {
                    groups: vec![consumer_group_describe_response::DescribedGroup {
                        error_code: ErrorCode::GROUP_ID_NOT_FOUND,
                        ..Default::default()
                    }],
                    ..Default::default()
                }),
            })
        });
        node.await;
        let transport = mock.transport(2);
        mock.transport(3);
        remote_member(&mock.connect().await, &transport, "g", is_member).await.unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn a_member_is_remote_unless_it_has_a_local_address_or_the_callers() {
        let (own, other, loopback) = (ip(2), ip(3), IpAddr::from([127, 0, 0, 1]));
        assert_eq!(find(&[own, other], true).await, Some(other.to_string()));
        assert_eq!(find(&[other], false).await, Some(other.to_string()));
        assert!(find(&[own, loopback], true).await.is_some());
        assert_eq!(find(&[own], false).await, None);
        assert_eq!(find(&[other, other], true).await, None);
    }
}
