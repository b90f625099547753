//! Finds a request for security among the environment variables that a configuration file makes
//! the node ignore. The apache/kafka image would apply them, so ignoring one would open a node
//! that its operator believes to be secured.
//!
//! A variable counts if it secures a listener, demands client certificates or an authorizer, or
//! names a feature that is not implemented. Key stores and JAAS configurations do not: they secure
//! nothing by themselves, and client applications set them too.

use std::collections::BTreeMap;

use crate::endpoint::is_secured_protocol;
use crate::key::Support;
use crate::keys::{base_name, broker_key};
use crate::value::{Value, asks_for_something, is_true};

pub(super) const PROTOCOL_MAP: &str = "listener.security.protocol.map";
/// The keys whose entries begin with the name of a listener.
const LISTENER_KEYS: [&str; 5] = [
    "listeners",
    "advertised.listeners",
    "controller.listener.names",
    "inter.broker.listener.name",
    "security.inter.broker.protocol",
];

/// An environment variable that names a key and is not applied.
pub(super) struct IgnoredVariable<'a> {
    pub(super) name: &'a str,
    pub(super) key: String,
    pub(super) value: &'a str,
}

/// The name of the first ignored variable that asks for security.
pub(super) fn find<'a>(
    given: &BTreeMap<String, String>,
    ignored: &[IgnoredVariable<'a>],
) -> Option<&'a str> {
    let of_variable = |key: &str| ignored.iter().find(|it| it.key == key).map(|it| it.value);
    let in_force = |key: &str| given.get(key).map(String::as_str);
    let map = of_variable(PROTOCOL_MAP).or_else(|| in_force(PROTOCOL_MAP)).unwrap_or_default();
    let has_secured = |list: &str| listener_names(list).any(|name| is_secured(name, map));
    let asks = |variable: &&IgnoredVariable<'a>| match &*variable.key {
        PROTOCOL_MAP => LISTENER_KEYS.into_iter().filter_map(in_force).any(has_secured),
        key if LISTENER_KEYS.contains(&key) => has_secured(variable.value),
        key if base_name(key) == "ssl.client.auth" => {
            variable.value.trim() != "none" && in_force("listeners").is_some_and(has_secured)
        }
        "authorizer.class.name" => !variable.value.trim().is_empty(),
        key @ "allow.everyone.if.no.acl.found" => {
            !is_true(variable.value) && in_force(key).is_some_and(is_true)
        }
        key => broker_key(base_name(key)).is_some_and(|key| {
            let value = Value::parse(key, variable.value).ok();
            key.support == Support::Refused && value.is_none_or(|it| asks_for_something(key, &it))
        }),
    };
    ignored.iter().find(asks).map(|variable| variable.name)
}

fn listener_names(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').filter_map(|entry| entry.split(':').next()).map(str::trim)
}

/// Whether a listener is secured by the protocol map, or by its name if the map lacks it.
fn is_secured(listener: &str, map: &str) -> bool {
    is_secured_protocol(mapped_protocol(listener, map).unwrap_or(listener))
}

/// The entry of a listener in the text of a protocol map.
pub(super) fn mapped_protocol<'a>(listener: &str, map: &'a str) -> Option<&'a str> {
    let mut pairs = map.split(',').filter_map(|pair| pair.rsplit_once(':'));
    let mapped = pairs.rfind(|(name, _)| name.trim().eq_ignore_ascii_case(listener));
    mapped.map(|(_, protocol)| protocol.trim())
}
