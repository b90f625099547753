//! The connection to a worker, and the options, output and exit codes of all connector commands.

use std::process::ExitCode;
use std::time::{Duration, Instant};
use std::{io, thread};

use anyhow::{Context, Result, bail};
use connect::DEFAULT_URL;
use process::Control;
use rest::{Method, RestClient, RestRequest, StatusCode, path_segment};
use serde_json::Value;
use target::Target;
use target::https::tls_settings;
use target::profiles::Service;
use target::services::{self, Given};
use terminal::Style;
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::{Format, Output};

pub(super) const URL: OptionSpec = OptionSpec::optional(
    "url",
    "URL",
    "The REST API of a worker. Default: that of the profile, $KLAMM_CONNECT_URL, that of the \
     cluster on this machine, or else http://127.0.0.1:8083.",
);
pub(super) const USER: OptionSpec = OptionSpec::optional(
    "user",
    "USER:PASSWORD",
    "Credentials for basic authentication. Default: $KLAMM_CONNECT_USER, which other users of \
     this machine cannot see.",
);
pub(super) const JSON: OptionSpec = OptionSpec::flag("json", "The same as --output json.");

const NOT_FOUND: u8 = 3;
const REBALANCE_TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const RETRY_BACKOFF: Duration = Duration::from_millis(250);

/// The options of a command, followed by the options that all commands have.
macro_rules! options {
    ($($own:expr),*) => {{
        use $crate::connectors::session::{JSON, URL, USER};
        use target::https::{CA_FILE, TLS_CONFIG};
        &[
            $($own,)* target::PROFILE, target::BROKERS, URL, USER, CA_FILE, TLS_CONFIG, JSON,
            OptionSpec::HELP,
        ]
    }};
}
pub(super) use options;

pub(super) struct Session {
    pub values: Values,
    pub operands: Vec<String>,
    url: String,
    client: RestClient,
    target: Target,
}

/// A response with the status 404.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct NotFound(String);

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
    let mut out: Box<dyn Output> =
        if values.has(JSON.long) { Format::Json.output(io::stdout()) } else { Box::new(out) };
    let result = command(&Session::new(values, operands)?, &mut *out);
    out.flush()?;
    match result {
        Err(error) if error.is::<NotFound>() => {
            let message = format!("{error:#}");
            terminal::complain(&message, &message, Style::Failure);
            Ok(NOT_FOUND.into())
        }
        result => result,
    }
}

pub(super) fn connector_path(name: &str, suffix: &str) -> String {
    format!("/connectors/{}{suffix}", path_segment(name))
}

/// Prints what has happened to a connector.
pub(super) fn report(out: &mut dyn Output, name: &str, result: &str) -> Result<()> {
    let row = Object::new().with("name", name).with("result", result);
    Ok(out.rows([row], || format!("{name}: {result}\n"))?)
}

/// Treats the status 404 as an absent value.
pub(super) fn optional<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.is::<NotFound>() => Ok(None),
        result => result.map(Some),
    }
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

    fn new(values: Values, operands: Vec<String>) -> Result<Self> {
        let (url, user) = (values.last(URL.long), values.last(USER.long));
        let given = Given { url, user, tls: tls_settings(&values)? };
        let (target, endpoint) =
            Target::choose_service(&values, Service::Connect, &given, DEFAULT_URL)?;
        let (client, url) = (services::client(&endpoint), endpoint.url);
        if operands.iter().any(String::is_empty) {
            bail!("an argument is empty");
        }
        Ok(Self { values, operands, url, client, target })
    }

    pub(super) fn get(&self, path: &str) -> Result<Value> {
        self.send(Method::GET, path, "")
    }

    /// Returns the JSON body of a successful response, or null if the body is empty.
    pub(super) fn send(&self, method: Method, path: &str, body: &str) -> Result<Value> {
        let text = self.send_for_text(method, path, body)?;
        serde_json::from_str(if text.is_empty() { "null" } else { &text })
            .with_context(|| format!("read the response of {}: it is not JSON", self.url))
    }

    /// Returns the body of a successful response. Retries while the workers rebalance.
    pub(super) fn send_for_text(&self, method: Method, path: &str, body: &str) -> Result<String> {
        let request = RestRequest::new(method, path, body.to_owned());
        let deadline = Instant::now() + REBALANCE_TIMEOUT;
        loop {
            let sending = async { Ok(self.client.send(&self.url, request.clone()).await?) };
            let response = process::runtime::run(sending)?;
            if response.status.is_success() {
                return Ok(String::from_utf8_lossy(&response.body).into_owned());
            }
            let message = response.error_message();
            let may_retry = !message.ends_with("already exists") && Instant::now() < deadline;
            match response.status {
                StatusCode::CONFLICT if may_retry => thread::sleep(RETRY_BACKOFF),
                StatusCode::NOT_FOUND => bail!(NotFound(message)),
                StatusCode::UNAUTHORIZED => bail!(
                    "authenticate to {}: set --user or KLAMM_CONNECT_USER to a valid \
                     USER:PASSWORD, or pass --profile",
                    self.url
                ),
                _ => bail!(message),
            }
        }
    }
}
