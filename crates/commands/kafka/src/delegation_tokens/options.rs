//! The options of the tool, and the action that they select.

use anyhow::Result;
use client::admin::{Principal, TokenHmac};
use client::exception::Exception;
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, Values, missing_option};

use crate::support::single_value::SingleValue;

pub const TOOL: Tool = Tool {
    about: "Creates, renews, expires and describes delegation tokens.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER.not_required(),
        OptionSpec::optional(
            "command-config",
            "FILE",
            "A properties file with the login of the admin client. Required.",
        ),
        OptionSpec::flag("create", "Create a token."),
        OptionSpec::flag("describe", "Show the tokens that the user may see."),
        OptionSpec::flag("expire", "Make a token expire."),
        OptionSpec::optional(EXPIRY, "MS", "The time until the token expires; -1 removes it now."),
        OptionSpec::HELP,
        OptionSpec::optional("hmac", "HMAC", "The HMAC of the token."),
        OptionSpec::optional(
            LIFETIME,
            "MS",
            "The lifetime including renewals; -1 is delegation.token.max.lifetime.ms.",
        ),
        OptionSpec::optional(
            OWNER,
            "TYPE:NAME",
            "The owner of a new token. With --describe, an owner or a renewer; may be repeated.",
        ),
        OptionSpec::flag("renew", "Renew a token."),
        OptionSpec::optional(
            RENEWAL,
            "MS",
            "The time for which to renew the token; -1 is delegation.token.expiry.time.ms.",
        ),
        OptionSpec::optional(
            RENEWER,
            "TYPE:NAME",
            "A user that may renew and expire the token; may be repeated.",
        ),
        OptionSpec::VERSION,
    ],
};

const EXPIRY: &str = "expiry-time-period";
const LIFETIME: &str = "max-life-time-period";
const OWNER: &str = "owner-principal";
const RENEWAL: &str = "renew-time-period";
const RENEWER: &str = "renewer-principal";

/// Each action with the options that it requires, and those that it excludes.
const ACTIONS: [(&str, &[&str], &[&str]); 4] = [
    ("create", &[LIFETIME], &["hmac", RENEWAL, EXPIRY]),
    ("renew", &["hmac", RENEWAL], &[RENEWER, LIFETIME, EXPIRY, OWNER]),
    ("expire", &["hmac", EXPIRY], &[LIFETIME, RENEWAL, OWNER]),
    ("describe", &[], &[RENEWAL, LIFETIME, "hmac", EXPIRY]),
];

/// The action of a command. Periods keep the values that the user gave, including negative values.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    Create { owner: Option<Principal>, renewers: Vec<Principal>, lifetime_ms: i64 },
    Renew { hmac: TokenHmac, period_ms: i64 },
    Expire { hmac: TokenHmac, period_ms: i64 },
    Describe { owners: Vec<Principal> },
}

pub(super) fn check(values: &Values) -> Result<(), String> {
    let given: Vec<_> = ACTIONS.into_iter().filter(|(action, ..)| values.has(action)).collect();
    let [(action, required, excluded)] = given[..] else {
        let actions = "--create, --renew, --expire or --describe";
        return Err(format!("Command must include exactly one action: {actions}"));
    };
    let mut required = ["bootstrap-server", "command-config"].iter().chain(required);
    match required.find(|option| !values.provides(option)) {
        Some(option) => Err(missing_option(option)),
        None => values.exclude(action, excluded),
    }
}

impl Action {
    /// # Errors
    /// Fails if a principal, an HMAC or a number is malformed.
    pub(super) fn of(parsed: &Parsed) -> Result<Self> {
        let values = &parsed.values;
        let period_ms = |option| -> Result<i64> {
            Ok(values.number(option).map_err(anyhow::Error::msg)?.unwrap_or(-1))
        };
        let hmac = || -> Result<TokenHmac> {
            let hmac = parsed.single("hmac")?.and_then(TokenHmac::from_base64);
            Ok(hmac.ok_or_else(|| Exception::illegal_argument("The HMAC is not valid base64"))?)
        };
        let mut owners = principals(values, OWNER)?;
        Ok(if values.has("create") {
            let (owner, renewers) = (owners.drain(..).next(), principals(values, RENEWER)?);
            Self::Create { owner, renewers, lifetime_ms: period_ms(LIFETIME)? }
        } else if values.has("renew") {
            Self::Renew { hmac: hmac()?, period_ms: period_ms(RENEWAL)? }
        } else if values.has("expire") {
            Self::Expire { hmac: hmac()?, period_ms: period_ms(EXPIRY)? }
        } else {
            Self::Describe { owners }
        })
    }

    /// Returns the name of this action's request in Kafka's admin client.
    pub(super) const fn call_name(&self) -> &'static str {
        match self {
            Self::Create { .. } => "createDelegationToken",
            Self::Renew { .. } => "renewDelegationToken",
            Self::Expire { .. } => "expireDelegationToken",
            Self::Describe { .. } => "describeDelegationToken",
        }
    }
}

fn principals(values: &Values, option: &str) -> Result<Vec<Principal>, Exception> {
    let parse = |text: &str| {
        let message =
            format!("expected a string in format principalType:principalName but got {text}");
        Principal::parse(text).ok_or_else(|| Exception::illegal_argument(&message))
    };
    values.all(option).map(str::trim).map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn action(line: &str) -> Result<Action, String> {
        let line = format!("--bootstrap-server x:1 --command-config c {line}");
        let arguments: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let parsed = TOOL
            .read_checked("kafka-delegation-tokens", &arguments, check)
            .map_err(|error| error.usage)?;
        Action::of(&parsed).map_err(|error| error.to_string())
    }

    #[test]
    fn each_action_has_its_own_options() {
        let expected = Action::Expire { hmac: TokenHmac::new(b"a"), period_ms: -1 };
        assert_eq!(action("--expire --hmac YQ== --expiry-time-period -1"), Ok(expected));
        for (line, message) in [
            ("--create --describe", "exactly one action"),
            ("--renew --hmac YQ==", "Missing required argument \"[renew-time-period]\""),
            ("--describe --hmac YQ==", "can't be used with option \"[hmac]\""),
            ("--describe --owner-principal bob", "principalType:principalName but got bob"),
            ("--renew --hmac ? --renew-time-period 1", "not valid base64"),
            ("--create --max-life-time-period long", "Cannot parse argument 'long'"),
        ] {
            let error = action(line).unwrap_err();
            assert!(error.contains(message), "{line}: {error}");
        }
    }
}
