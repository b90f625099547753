//! The connection to a registry, and the options of all `klamm schemas` commands.

use std::process::ExitCode;

use anyhow::{Context, Result, anyhow};
use process::Control;
use rest::{Method, RestClient, RestRequest, StatusCode, path_segment};
use schema_formats::Format;
use serde_json::Value;
use target::Target;
use target::profiles::Service;
use target::services::{self, Given};
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::output::Output;

use crate::short::suggestion;

pub(super) const URL: OptionSpec = OptionSpec::optional(
    "url",
    "URL",
    "The registry. Default: that of the profile, $KLAMM_SCHEMA_REGISTRY_URL, that of the cluster \
     on this machine, or else http://127.0.0.1:8081.",
);
pub(super) const USER: OptionSpec = OptionSpec::optional(
    "user",
    "USER:PASSWORD",
    "Credentials for basic authentication. Default: $KLAMM_SCHEMA_REGISTRY_USER, which other \
     users of this machine cannot see.",
);

/// The options of a command, followed by the options that all commands have.
macro_rules! options {
    ($($own:expr),*) => {{
        use target::https::{CA_FILE, TLS_CONFIG};
        use $crate::schemas::session::{URL, USER};
        use terminal::arguments::OptionSpec;
        &[
            $($own,)* target::PROFILE, target::BROKERS, URL, USER, CA_FILE, TLS_CONFIG,
            OptionSpec::HELP,
        ]
    }};
}
pub(super) use options;

pub(super) struct Session {
    pub(super) values: Values,
    pub(super) operands: Vec<String>,
    url: String,
    client: RestClient,
    target: Target,
    runtime: tokio::runtime::Runtime,
}

/// An error response.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct Refusal {
    pub(super) status: StatusCode,
    message: String,
}

/// Parses the arguments and runs `command`, unless the arguments request help.
pub(super) fn run(
    control: &Control,
    call: &Call,
    out: &mut dyn Output,
    command: impl FnOnce(&Session, &mut dyn Output) -> Result<ExitCode>,
) -> Result<ExitCode> {
    let Some((values, operands)) = control.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let (url, user) = (values.last(URL.long), values.last(USER.long));
    let given = Given { url, user, tls: target::https::tls_settings(&values)? };
    let (target, endpoint) =
        Target::choose_service(&values, Service::Registry, &given, "127.0.0.1:8081")?;
    let (client, url) = (services::client(&endpoint), endpoint.url);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("start runtime")?;
    let session = Session { values, operands, url, client, target, runtime };
    command(&session, out).map_err(|error| {
        let subject =
            session.operands.first().filter(|_| has_status(&error, StatusCode::NOT_FOUND));
        match subject.and_then(|subject| session.similar_subject(subject)) {
            Some(hint) => anyhow!("{}{hint}", error.to_string().trim_end_matches('.')),
            None => error,
        }
    })
}

pub(super) fn subject_path(subject: &str, suffix: &str) -> String {
    format!("/subjects/{}{suffix}", path_segment(subject))
}

/// Treats the status 404 as an absent value.
pub(super) fn optional<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if has_status(&error, StatusCode::NOT_FOUND) => Ok(None),
        result => result.map(Some),
    }
}

pub(super) fn has_status(error: &anyhow::Error, status: StatusCode) -> bool {
    error.downcast_ref::<Refusal>().is_some_and(|refusal| refusal.status == status)
}

/// The format of a schema in a request or a response.
pub(super) fn format_of(schema: &Value) -> Format {
    schema["schemaType"].as_str().and_then(Format::from_name).unwrap_or_default()
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl Session {
    /// Names the cluster before a change that can be undone.
    pub(super) fn announce(&self) -> Result<()> {
        self.target.check_cluster().map(|()| self.target.announce())
    }

    /// Names the cluster before a change that cannot be undone, and asks if it is only a default.
    pub(super) fn confirm(&self, change: &str) -> Result<()> {
        self.target.check_cluster().and_then(|()| self.target.confirm(change))
    }

    pub(super) fn operand(&self, index: usize, name: &str) -> Result<&str> {
        self.operands.get(index).map(String::as_str).ok_or_else(|| anyhow!("{name} is missing"))
    }

    pub(super) fn get(&self, path: &str) -> Result<Value> {
        self.send(Method::GET, path, &Value::Null)
    }

    /// Returns a hint for an unknown subject. Users often type the topic's name instead.
    pub(super) fn similar_subject(&self, subject: &str) -> Option<String> {
        let subjects = self.get("/subjects").ok()?;
        let names = || elements(&subjects).iter().map(text);
        let of_topic = || suggestion(&format!("{subject}-value"), names());
        suggestion(subject, names()).or_else(of_topic).filter(|_| names().all(|it| it != subject))
    }

    pub(super) fn url(&self) -> &str {
        self.url.rsplit('@').next().unwrap_or_default()
    }

    /// Fetches a version. A number may name a soft-deleted version, but `latest` never does.
    pub(super) fn version(&self, subject: &str, version: &str) -> Result<Value> {
        let suffix = format!("/versions/{}?deleted={}", path_segment(version), version != "latest");
        self.get(&subject_path(subject, &suffix))
    }

    /// Returns the JSON of a successful response. A null body is sent as an empty one.
    pub(super) fn send(&self, method: Method, path: &str, body: &Value) -> Result<Value> {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let sending = self.client.send(&self.url, RestRequest::new(method, path, body));
        let response = self.runtime.block_on(sending)?;
        if !response.status.is_success() {
            let mut message = response.error_message();
            if response.status == StatusCode::UNAUTHORIZED {
                message += "; pass --profile or --user, or set KLAMM_SCHEMA_REGISTRY_USER";
            }
            return Err(Refusal { status: response.status, message }.into());
        }
        serde_json::from_slice(&response.body)
            .with_context(|| format!("read the response of {}: it is not JSON", self.url))
    }
}
