//! `klamm delegation-tokens` (`kafka-delegation-tokens`): creates, renews, expires and describes
//! delegation tokens (KIP-48).
//!
//! Unlike Kafka's tool, this tool prints dates in UTC, and `--describe` without an owner lists all
//! tokens that the user may see. Kafka's tool sends an empty list of owners, which matches nothing.

mod options;

use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use client::Admin;
use client::admin::{DelegationToken, NewDelegationToken, Principal};
use java::DateFormat;
use java::text::list;
use process::runtime;
use target::cluster::{self, FirstCall};
use terminal::arguments::jopt::Parsed;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use crate::support::outcome;
use crate::support::single_value::SingleValue;

use options::Action;
pub use options::TOOL;

const COLUMNS: [(&str, usize); 8] = [
    ("TOKENID", 15),
    ("HMAC", 30),
    ("OWNER", 15),
    ("REQUESTER", 15),
    ("RENEWERS", 25),
    ("ISSUEDATE", 15),
    ("EXPIRYDATE", 15),
    ("MAXDATE", 15),
];

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed as in Kafka's tool.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read_checked(&call.program, &call.arguments, options::check)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    outcome::report_outcome(connect_and_act(&parsed, out), outcome::exception_of)
}

fn connect_and_act(parsed: &Parsed, out: &mut dyn Output) -> Result<()> {
    let action = Action::of(parsed)?;
    let target = parsed.target()?;
    runtime::run(async {
        let admin = cluster::admin(&target, FirstCall::new(action.call_name())).await?;
        act(&admin, action, out).await
    })
}

async fn act(admin: &Admin, action: Action, out: &mut dyn Output) -> Result<()> {
    match action {
        Action::Create { owner, renewers, lifetime_ms } => {
            out.heading(&format!(
                "Calling create token operation with renewers :{} , max-life-time-period \
                 :{lifetime_ms}",
                list(&renewers)
            ))?;
            let new = NewDelegationToken { owner, renewers, max_lifetime: period(lifetime_ms) };
            let token = admin.create_delegation_token(&new).await?;
            let heading = format!("Created delegation token with tokenId : {}\n", token.id);
            print_tokens(heading, &[token], out)
        }
        Action::Renew { hmac, period_ms } => {
            out.heading(&calling("renew", &hmac.to_base64(), period_ms))?;
            print_expiry(
                "renew",
                admin.renew_delegation_token(&hmac, period(period_ms)).await?,
                out,
            )
        }
        Action::Expire { hmac, period_ms } => {
            out.heading(&calling("expire", &hmac.to_base64(), period_ms))?;
            let expiry_ms = admin.expire_delegation_token(&hmac, period(period_ms)).await?;
            print_expiry("expire", expiry_ms, out)
        }
        Action::Describe { owners } => {
            out.heading(&match owners.is_empty() {
                true => "Calling describe token operation for current user.".to_owned(),
                false => format!("Calling describe token operation for owners: {}", list(&owners)),
            })?;
            let tokens = admin.describe_delegation_token(&owners).await?;
            print_tokens(format!("Total number of tokens : {}", tokens.len()), &tokens, out)
        }
    }
}

fn calling(verb: &str, hmac: &str, period_ms: i64) -> String {
    format!("Calling {verb} token operation with hmac :{hmac} , {verb}-time-period :{period_ms}")
}

/// Prints the new expiry date. As in Kafka's tool, no newline follows the text.
fn print_expiry(verb: &str, expiry_ms: i64, out: &mut dyn Output) -> Result<()> {
    let text = || format!("Completed {verb} operation. New expiry date : {}", date(expiry_ms));
    Ok(out.rows([Object::new().with("expiryTimestamp", expiry_ms)], text)?)
}

fn print_tokens(heading: String, tokens: &[DelegationToken], out: &mut dyn Output) -> Result<()> {
    let text = || {
        let titles = COLUMNS.map(|(title, _)| title.to_owned());
        let rows = [titles].into_iter().chain(tokens.iter().map(cells));
        rows.fold(heading, |text, cells| {
            let padded =
                cells.iter().zip(COLUMNS).map(|(cell, (_, width))| format!("{cell:width$}"));
            text + "\n" + &padded.collect::<Vec<_>>().join(" ") + "\n"
        })
    };
    Ok(out.rows(tokens.iter().map(object), text)?)
}

fn cells(token: &DelegationToken) -> [String; 8] {
    [
        token.id.clone(),
        token.hmac.to_base64(),
        token.owner.to_string(),
        token.requester.to_string(),
        list(&token.renewers),
        date(token.issue_timestamp_ms),
        date(token.expiry_timestamp_ms),
        date(token.max_timestamp_ms),
    ]
}

fn object(token: &DelegationToken) -> Object {
    Object::new()
        .with("tokenId", token.id.as_str())
        .with("hmac", token.hmac.to_base64())
        .with("owner", token.owner.to_string())
        .with("requester", token.requester.to_string())
        .with("renewers", Vec::from_iter(token.renewers.iter().map(Principal::to_string)))
        .with("issueTimestamp", token.issue_timestamp_ms)
        .with("expiryTimestamp", token.expiry_timestamp_ms)
        .with("maxTimestamp", token.max_timestamp_ms)
}

fn date(at_ms: i64) -> String {
    DateFormat::new("yyyy-MM-dd'T'HH:mm").expect("the pattern is valid").format(at_ms)
}

/// Returns `None` for a negative period. `None` selects the broker's default, except that it makes
/// `--expire` remove the token immediately.
fn period(ms: i64) -> Option<Duration> {
    u64::try_from(ms).ok().map(Duration::from_millis)
}
