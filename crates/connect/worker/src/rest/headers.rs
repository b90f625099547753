//! Configured response headers: cross-origin access (`access.control.*`) and the rules of
//! `response.http.headers.config` (KIP-577).

use std::time::{Duration, UNIX_EPOCH};

use axum::http::request::Parts;
use connect_api::Result;
use connect_api::config::KeyError;
use connect_tasks::WorkerConfig;
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::{HeaderMap, Method};
use java::Pattern;

const RULES: &str = "response.http.headers.config";
const ORIGINS: &str = "access.control.allow.origin";
const METHODS: &str = "access.control.allow.methods";
/// The end of the year 9999, the last that an HTTP date can express.
const DATE_MS_MAX: i64 = 253_402_300_799_000;

pub(super) struct ResponseHeaders {
    origins: Vec<Pattern>,
    methods: HeaderValue,
    rules: Vec<Rule>,
}

struct Rule {
    name: HeaderName,
    value: RuleValue,
    replaces: bool,
}

enum RuleValue {
    Text(HeaderValue),
    /// A date this many milliseconds after the response.
    Date(i64),
}

/// Whether a browser asks for permission to send a request. It does so without credentials.
pub(super) fn is_preflight(request: &Parts) -> bool {
    request.method == Method::OPTIONS
        && request.headers.contains_key(header::ACCESS_CONTROL_REQUEST_METHOD)
}

impl ResponseHeaders {
    pub(super) fn new(config: &WorkerConfig) -> Result<Self> {
        let invalid = |key, reason| {
            KeyError::invalid(key, config.unresolved().get(key).unwrap_or_default(), reason)
        };
        let origins = items(config.string(ORIGINS)).map(|origin| {
            let pattern = Pattern::case_insensitive(if origin == "*" { ".*" } else { origin });
            pattern.map_err(|_| invalid(ORIGINS, "Expected * or regular expressions"))
        });
        let methods = Some(config.string(METHODS)).filter(|methods| !methods.is_empty());
        let methods = HeaderValue::from_str(methods.unwrap_or("GET,POST,HEAD"));
        let rules = items(config.string(RULES)).map(|rule| {
            let expected = "Expected rules of the form 'set|add|setDate|addDate NAME: VALUE'";
            Rule::parse(rule).ok_or_else(|| invalid(RULES, expected))
        });
        Ok(Self {
            origins: origins.collect::<Result<_, _>>()?,
            methods: methods.map_err(|_| invalid(METHODS, "Expected HTTP methods"))?,
            rules: rules.collect::<Result<_, _>>()?,
        })
    }

    pub(super) fn apply(&self, request: &Parts, now_ms: i64, response: &mut HeaderMap) {
        if !self.origins.is_empty() {
            self.allow_origin(request, response);
        }
        for Rule { name, value, replaces } in &self.rules {
            if *replaces {
                response.remove(name);
            }
            let value = match value {
                RuleValue::Text(text) => text.clone(),
                RuleValue::Date(offset_ms) => date(now_ms.saturating_add(*offset_ms)),
            };
            response.append(name, value);
        }
    }

    /// Whether `access.control.allow.origin` matches.
    pub(super) fn allows(&self, origin: &HeaderValue) -> bool {
        origin.to_str().is_ok_and(|origin| self.origins.iter().any(|it| it.matches(origin)))
    }

    fn allow_origin(&self, request: &Parts, response: &mut HeaderMap) {
        let text = HeaderValue::from_static;
        response.append(header::VARY, text("Origin"));
        let Some(origin) = request.headers.get(header::ORIGIN) else { return };
        if !self.allows(origin) {
            return;
        }
        response.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
        if is_preflight(request) {
            response.extend([
                (header::ACCESS_CONTROL_ALLOW_METHODS, self.methods.clone()),
                (header::ACCESS_CONTROL_ALLOW_HEADERS, text("Content-Type,Authorization")),
                (header::ACCESS_CONTROL_MAX_AGE, text("60")),
            ]);
        }
    }
}

impl Rule {
    fn parse(text: &str) -> Option<Self> {
        let (action, header) = text.split_once(char::is_whitespace)?;
        let (name, value) = header.split_once(':')?;
        let action = action.to_ascii_lowercase();
        let value = match action.as_str() {
            "set" | "add" => RuleValue::Text(value.trim().parse().ok()?),
            "setdate" | "adddate" => RuleValue::Date(value.trim().parse().ok()?),
            _ => return None,
        };
        Some(Self { name: name.trim().parse().ok()?, value, replaces: action.starts_with("set") })
    }
}

/// Splits at the commas outside double quotes, and removes the quotes around an item.
fn items(list: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let items = list.split(move |character| {
        is_quoted ^= character == '"';
        character == ',' && !is_quoted
    });
    items.map(str::trim).filter(|item| !item.is_empty()).map(|item| {
        item.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(item).trim()
    })
}

fn date(wall_ms: i64) -> HeaderValue {
    let time = UNIX_EPOCH + Duration::from_millis(wall_ms.clamp(0, DATE_MS_MAX).unsigned_abs());
    httpdate::fmt_http_date(time).try_into().expect("a date is valid in a header")
}
