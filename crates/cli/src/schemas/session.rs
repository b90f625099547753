//! The connection to a registry, and the options of all `klamm schemas` commands.

use std::env;
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow};
use rest::{Method, RestClient, RestRequest, StatusCode, path_segment};
use schema_formats::Format;
use security::Secret;
use serde_json::Value;
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::output::Output;

use crate::process::Control;

pub(super) const URL: OptionSpec = OptionSpec::optional(
    "url",
    "URL",
    "The registry. Default: $KLAMM_SCHEMA_REGISTRY_URL, or else http://127.0.0.1:8081.",
);
pub(super) const USER: OptionSpec = OptionSpec::optional(
    "user",
    "USER:PASSWORD",
    "Credentials for basic authentication. Default: $KLAMM_SCHEMA_REGISTRY_USER, which other \
     users of this machine cannot see.",
);

/// The options of a command, followed by those that all commands have.
macro_rules! options {
    ($($own:expr),*) => {{
        use $crate::https::{CA_FILE, TLS_CONFIG};
        use $crate::schemas::session::{URL, USER};
        &[$($own,)* URL, USER, CA_FILE, TLS_CONFIG, terminal::arguments::OptionSpec::HELP]
    }};
}
pub(super) use options;

pub(super) struct Session {
    pub(super) values: Values,
    pub(super) operands: Vec<String>,
    url: String,
    client: RestClient,
    runtime: tokio::runtime::Runtime,
}

/// An error response.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct Refusal {
    pub(super) status: StatusCode,
    message: String,
}

/// Reads the arguments and runs `command`, unless they ask for help.
pub(super) fn run(
    control: &Control,
    call: &Call,
    out: &mut dyn Output,
    command: impl FnOnce(&Session, &mut dyn Output) -> Result<ExitCode>,
) -> Result<ExitCode> {
    let Some((values, operands)) = control.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let setting = |option: OptionSpec, variable| {
        values.last(option.long).map(str::to_owned).or_else(|| env::var(variable).ok())
    };
    let url = setting(URL, "KLAMM_SCHEMA_REGISTRY_URL").unwrap_or_else(|| "127.0.0.1:8081".into());
    let url = if url.contains("://") { url } else { format!("http://{url}") };
    let mut client = RestClient::new(crate::https::tls_settings(&values)?);
    if let Some(credentials) = setting(USER, "KLAMM_SCHEMA_REGISTRY_USER") {
        client = client.with_credentials(&Secret::new(credentials));
    }
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("start runtime")?;
    command(&Session { values, operands, url, client, runtime }, out)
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
    pub(super) fn operand(&self, index: usize, name: &str) -> Result<&str> {
        self.operands.get(index).map(String::as_str).ok_or_else(|| anyhow!("{name} is missing"))
    }

    pub(super) fn get(&self, path: &str) -> Result<Value> {
        self.send(Method::GET, path, &Value::Null)
    }

    /// A version, also a soft-deleted one unless it is `latest`.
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
            return Err(
                Refusal { status: response.status, message: response.error_message() }.into()
            );
        }
        serde_json::from_slice(&response.body)
            .with_context(|| format!("read the response of {}: it is not JSON", self.url))
    }
}
