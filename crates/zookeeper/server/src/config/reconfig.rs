//! The `server.N` lines that a `reconfig` request results in.
//!
//! Unlike in ZooKeeper, a request cannot change the addresses of a server that stays, because a
//! running server binds no other ports.

use std::collections::BTreeMap;

use znode::wire::{Buffer, ReconfigRequest};

use super::ensemble::{Ensemble, lines, parse_id};
use super::{Config, Member};

/// Each new line is compared with all others, and the leader's writes wait meanwhile.
const LIST_BYTES_MAX: usize = 64 << 10;

impl Ensemble {
    /// These servers, with the client addresses that `config` has for them.
    pub(crate) fn of(members: BTreeMap<i32, Member>, config: &Config) -> Self {
        Self {
            members,
            client_addresses: config.member_client_addresses.clone(),
            ..Self::default()
        }
    }

    /// Parses the data of `/zookeeper/config`, or a list of its lines with commas.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let mut ensemble = Self::default();
        entries(text)
            .filter(|it| !it.starts_with("version="))
            .try_for_each(|it| ensemble.put(it))?;
        Ok(ensemble)
    }

    /// The servers after a request. A complete list takes precedence, as in ZooKeeper.
    pub(crate) fn reconfigured(
        &self,
        request: &ReconfigRequest,
        config: &Config,
    ) -> Result<Self, String> {
        let new = match request.members {
            Some(_) => Self::parse(&text(&request.members)?)?,
            None => self.changed(&text(&request.joining)?, &text(&request.leaving)?)?,
        };
        if new.members.len() < 1 + usize::from(config.allows_standalone) {
            return Err("it needs two servers, or one with standaloneEnabled=false".to_owned());
        }
        match self.members.keys().find(|id| self.is_moved(&new, **id)) {
            Some(id) => {
                Err(format!("server.{id} has other addresses; remove it, and add it again"))
            }
            None => Ok(new),
        }
    }

    pub(crate) fn lines(&self) -> String {
        lines(&self.members, &self.client_addresses)
    }

    fn put(&mut self, line: &str) -> Result<(), String> {
        let entry = line.split_once('=').filter(|(key, _)| key.starts_with("server."));
        let (key, value) =
            entry.ok_or_else(|| format!("expected server.N=..., not {line:.60?}"))?;
        self.add(key, value).map_err(|reason| format!("{key:.20}: {reason:.200}"))
    }

    fn changed(&self, joining: &str, leaving: &str) -> Result<Self, String> {
        let (mut members, mut client_addresses) =
            (self.members.clone(), self.client_addresses.clone());
        let leaving = entries(leaving).map(parse_id).collect::<Result<Vec<_>, _>>()?;
        for id in leaving.iter().chain(Self::parse(joining)?.members.keys()) {
            members.remove(id);
            client_addresses.remove(id);
        }
        let mut new = Self { members, client_addresses, ..Self::default() };
        entries(joining).try_for_each(|line| new.put(line))?;
        Ok(new)
    }

    fn is_moved(&self, new: &Self, id: i32) -> bool {
        let ports = |it: &Member| (it.quorum.port, it.election.port);
        let members = self.members.get(&id).zip(new.members.get(&id));
        let clients = self.client_addresses.get(&id).zip(new.client_addresses.get(&id));
        members
            .is_some_and(|(old, new)| ports(old) != ports(new) || old != new && !old.is_wildcard())
            || clients.is_some_and(|(old, new)| old.port != new.port)
    }
}

fn text(list: &Buffer) -> Result<String, String> {
    match list.as_deref().unwrap_or_default() {
        bytes if bytes.len() > LIST_BYTES_MAX => {
            Err(format!("a list exceeds {LIST_BYTES_MAX} bytes"))
        }
        bytes => Ok(String::from_utf8_lossy(bytes).into_owned()),
    }
}

fn entries(text: &str) -> impl Iterator<Item = &str> {
    text.split([',', '\n']).map(str::trim).filter(|it| !it.is_empty())
}

#[cfg(test)]
mod tests {
    use net::transport::Address;

    use super::*;

    /// The ids after a request to the servers 1 to 3, of which the first is 0.0.0.0.
    fn check(joining: &str, leaving: &str, members: &str, expected: Result<&[i32], &str>) {
        let list = |text: &str| Some(text.as_bytes().to_vec()).filter(|it| !it.is_empty());
        let (joining, leaving, members) = (list(joining), list(leaving), list(members));
        let request = ReconfigRequest { joining, leaving, members, config_id: -1 };
        let current =
            Ensemble::parse("server.1=0.0.0.0:1:2\nserver.2=b:1:2;7\nserver.3=c:1:2\nversion=0");
        let config = Config::new(Address::new("", 7), "/data".into());
        match (current.unwrap().reconfigured(&request, &config), expected) {
            (Ok(new), Ok(ids)) => assert_eq!(Vec::from_iter(new.members.into_keys()), ids),
            (Err(reason), Err(part)) => assert!(reason.contains(part), "{reason}"),
            (new, _) => panic!("{request:?}: {:?}", new.map(|it| it.lines())),
        }
    }

    #[test]
    fn servers_join_and_leave_by_increments_or_by_a_complete_list() {
        check("server.4=d:1:2;7, server.5=[::1]:1:2:participant;e:7", "3,9", "", Ok(&[1, 2, 4, 5]));
        check("server.1=a:1:2,server.2=b:1:2;b:7", "", "", Ok(&[1, 2, 3]));
        check("", "2", "server.2=b:1:2,server.4=d:1:2,version=5", Ok(&[2, 4]));
    }

    #[test]
    fn an_invalid_request_names_its_fault() {
        check("some thing", "", "", Err("expected server.N"));
        check("", "x", "", Err("expected a server id"));
        check("server.4=d:1:2:observer;7", "", "", Err("observers"));
        check("server.4=c:1:2", "", "", Err("also an address of server.3"));
        check("", "2,3", "", Err("two servers"));
        check("", "", "group.1=1:2", Err("expected server.N"));
        check("", &"1,".repeat(LIST_BYTES_MAX), "", Err("exceeds"));
        for moved in ["server.2=d:1:2", "server.2=b:1:3", "server.2=b:1:2;8"] {
            check(moved, "", "", Err("other addresses"));
        }
    }
}
