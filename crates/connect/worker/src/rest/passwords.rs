//! Keeps the passwords of connectors from the clients of a worker that has no login.
//!
//! Both steps surround the forwarding of a request, because the leader may be Kafka's worker, which
//! would store a placeholder as the password and return the real passwords.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::request::Parts;
use axum::response::Response;
use connect_api::{Bytes, ConfigMap};
use connect_core::passwords::Passwords;
use connect_tasks::variables::Resolved;
use hyper::header::CONTENT_LENGTH;
use hyper::{Method, StatusCode};
use protocol::Collect;
use protocol::sync::lock;
use security::HIDDEN;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::api::{Api, Services};
use super::definition::{CreateRequest, Entries, parse_json};
use super::response::{RestError, RestResult};

const CLASS: &str = "connector.class";
/// The time for a host to describe a plugin, which may include the start of a JVM.
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(20);

pub(super) struct PasswordFilter {
    api: Api,
    by_class: Mutex<BTreeMap<String, Passwords>>,
}

/// The facts of a request that are needed to hide the passwords in its response.
pub(super) struct Exchange {
    resource: Resource,
    /// The connector that the request is about.
    name: Option<String>,
    /// The configuration in the request, with its passwords restored.
    submitted: ConfigMap,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Resource {
    List,
    Creation,
    Config,
    Replacement,
    Patch,
    Validation,
    /// Any other resource of a connector, such as its tasks or its status.
    Detail,
}

/// The passwords of one connector.
struct Hider {
    passwords: Passwords,
    /// The stored and the submitted configuration.
    configs: [ConfigMap; 2],
    /// The passwords as texts, for the messages and task configurations that repeat them.
    known: Resolved,
}

impl PasswordFilter {
    pub(super) const fn new(api: Api) -> Self {
        Self { api, by_class: Mutex::new(BTreeMap::new()) }
    }

    /// Replaces the placeholders in the body of a request with the stored passwords. A body that
    /// cannot be parsed is left for its route to reject.
    pub(super) async fn restore(
        &self,
        head: &Parts,
        body: &mut Bytes,
    ) -> RestResult<Option<Exchange>> {
        let Some((resource, name)) = classify(head) else { return Ok(None) };
        let mut exchange = Exchange { resource, name, submitted: ConfigMap::default() };
        let entries = match resource {
            Resource::Creation => parse_json(body).map(|it: CreateRequest| it.config).ok(),
            Resource::Replacement | Resource::Patch | Resource::Validation => parse_json(body).ok(),
            Resource::List | Resource::Config | Resource::Detail => None,
        };
        let Some(entries @ Entries(_)) = entries else { return Ok(Some(exchange)) };
        let mut submitted = entries.non_null();
        if resource == Resource::Validation {
            exchange.name = submitted.get("name").map(str::to_owned);
        }
        if resource == Resource::Patch || submitted.values().any(|it| it.contains(HIDDEN)) {
            let services = self.api.services().await?;
            let mut stored = ConfigMap::default();
            if let Some(name) = &exchange.name {
                services.herder.refresh().await;
                stored = services.herder.stored_config(name);
            }
            let class = stored.get(CLASS).or(submitted.get(CLASS));
            let passwords = self.passwords(&services, class).await?;
            if resource == Resource::Patch {
                // A patch keeps a password by omitting its key, which equals a placeholder.
                for (key, value) in stored.iter() {
                    if entries.0.iter().all(|(patched, _)| patched != key) {
                        submitted.set(key, passwords.shown(key, value));
                    }
                }
            }
            let restored = passwords.restore(&submitted, &stored);
            let restored = restored.map_err(|error| RestError::bad_request(error.to_string()))?;
            if !restored.is_empty() {
                let entries = entries.0.iter();
                let entries = entries.map(|(key, it)| (key, restored.get(key).or(it.as_deref())));
                *body = json!(entries.collect_map()).to_string().into();
            }
            submitted.extend(restored.iter().map(|(key, value)| (key.clone(), value.clone())));
        }
        exchange.submitted = submitted;
        Ok(Some(exchange))
    }

    /// Replaces the passwords in a response with the placeholder. A response without passwords
    /// keeps its bytes.
    pub(super) async fn hide(&self, exchange: Exchange, response: Response) -> RestResult {
        let services = self.api.startup.borrow().services.clone();
        let Some(services) = services else { return Ok(response) };
        let (mut head, body) = response.into_parts();
        let bytes = to_bytes(body, usize::MAX).await.or(Err(StatusCode::INTERNAL_SERVER_ERROR))?;
        let original: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        // A healthy status must not wait for a plugin to describe its keys.
        if exchange.resource != Resource::Config && !may_have_passwords(&original) {
            return Ok(Response::from_parts(head, bytes.into()));
        }
        let mut shown = original.clone();
        let Exchange { resource, name, submitted } = exchange;
        if resource == Resource::List {
            let connectors = shown.as_object_mut().filter(|_| head.status.is_success());
            for (name, expansion) in connectors.into_iter().flatten() {
                self.hider(&services, Some(name), &submitted).await.hide(expansion);
            }
        } else {
            let hider = self.hider(&services, name.as_deref(), &submitted).await;
            match resource == Resource::Config && head.status.is_success() {
                true => hider.hide_config(&mut shown),
                false => hider.hide(&mut shown),
            }
        }
        if shown == original {
            return Ok(Response::from_parts(head, bytes.into()));
        }
        head.headers.remove(CONTENT_LENGTH);
        Ok(Response::from_parts(head, Body::from(shown.to_string())))
    }

    async fn hider(&self, services: &Services, name: Option<&str>, submitted: &ConfigMap) -> Hider {
        let stored = name.map(|name| services.herder.stored_config(name)).unwrap_or_default();
        // A broken plugin's status must stay readable, so then only the names of keys count.
        let passwords = self.passwords(services, submitted.get(CLASS).or(stored.get(CLASS))).await;
        let (passwords, mut known) = (passwords.unwrap_or_default(), Resolved::default());
        for (key, value) in stored.iter().chain(submitted.iter()) {
            passwords.find(key, value).into_iter().for_each(|it| known.remember(it, HIDDEN));
        }
        Hider { passwords, configs: [stored, submitted.clone()], known }
    }

    async fn passwords(&self, services: &Services, class: Option<&str>) -> RestResult<Passwords> {
        let Some(class) = class.map(str::trim) else { return Ok(Passwords::default()) };
        if let Some(passwords) = lock(&self.by_class).get(class) {
            return Ok(passwords.clone());
        }
        let keys = timeout(DESCRIBE_TIMEOUT, services.host.plugin_keys(class, None)).await;
        let Some(keys) = keys.or(Err(StatusCode::SERVICE_UNAVAILABLE))?? else {
            return Ok(Passwords::default());
        };
        let declared = keys.into_iter().filter(|key| key.kind == "PASSWORD").map(|key| key.name);
        let passwords = Passwords { declared: declared.collect_set() };
        lock(&self.by_class).insert(class.to_owned(), passwords.clone());
        Ok(passwords)
    }
}

impl Hider {
    /// Searches an entity for configurations, and for the texts in which a plugin may quote one.
    fn hide(&self, entity: &mut Value) {
        for element in entity.as_array_mut().into_iter().flatten() {
            self.hide(element);
        }
        for (name, field) in entity.as_object_mut().into_iter().flatten() {
            match (name.as_str(), field) {
                ("config", config) => self.hide_config(config),
                ("errors", Value::Array(errors)) => {
                    errors.iter_mut().for_each(|it| self.redact(it))
                }
                ("message" | "trace" | "value", text @ Value::String(_)) => self.redact(text),
                // An offset is data that clients send back unchanged.
                ("offsets", _) => {}
                (_, other) => self.hide(other),
            }
        }
    }

    fn hide_config(&self, config: &mut Value) {
        for (key, value) in config.as_object_mut().into_iter().flatten() {
            let Value::String(text) = value else { continue };
            let is_original = self.configs.iter().any(|it| it.get(key) == Some(text.as_str()));
            *text = self.passwords.shown(key, text);
            // A connector may copy a password to any key of its tasks.
            if !is_original {
                self.redact(value);
            }
        }
    }

    fn redact(&self, value: &mut Value) {
        if let Value::String(text) = value {
            *text = self.known.redact(text);
        }
    }
}

fn may_have_passwords(entity: &Value) -> bool {
    let is_searched = |name: &str| matches!(name, "config" | "configs" | "message" | "trace");
    match entity {
        Value::Array(elements) => elements.iter().any(may_have_passwords),
        Value::Object(fields) => {
            fields.iter().any(|(name, it)| is_searched(name) || may_have_passwords(it))
        }
        _ => false,
    }
}

/// Returns the resource of a request and the connector in its path, unless no password is involved.
fn classify(head: &Parts) -> Option<(Resource, Option<String>)> {
    let segments = Vec::from_iter(head.uri.path().split('/').skip(1));
    let (resource, name) = match (&head.method, &segments[..]) {
        (&Method::POST, ["connectors"]) => (Resource::Creation, None),
        (_, ["connectors"]) => (Resource::List, None),
        (&Method::PUT, ["connectors", name, "config"]) => (Resource::Replacement, Some(name)),
        (&Method::PATCH, ["connectors", name, "config"]) => (Resource::Patch, Some(name)),
        (_, ["connectors", name, "config"]) => (Resource::Config, Some(name)),
        (_, ["connectors", name, ..]) => (Resource::Detail, Some(name)),
        (_, ["connector-plugins", _, "config", "validate"]) => (Resource::Validation, None),
        _ => return None,
    };
    Some((resource, name.map(|name| rest::decode_path_segment(name))))
}
