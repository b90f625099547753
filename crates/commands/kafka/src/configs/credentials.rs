//! Describes and changes the SCRAM credentials of users (KIP-554). The tool salts and hashes each
//! password itself, so brokers never see a password.

use std::num::NonZeroU32;

use anyhow::Result;
use client::admin::{ScramCredentialChange, ScramMechanism};
use client::exception::Exception;
use inspection::administration::Administration;
use inspection::failure::first_failure;
use terminal::json_line::Object;
use terminal::output::Output;

use super::changes::Changes;
use super::entities::EntityType;
use crate::support::json_fields::JsonFields;

const ITERATION_COUNT_MIN: u32 = 4096;

/// Returns whether `name` is a SCRAM mechanism, which is the configuration key of a credential.
pub(super) fn is_mechanism(name: &str) -> bool {
    ScramMechanism::from_name(name).is_some()
}

/// Prints the credentials of `users`, or of all users if the list is empty.
///
/// # Errors
/// Fails if the whole request fails. An error for a single user is printed instead.
pub(super) async fn describe(
    cluster: &Administration,
    users: &[String],
    out: &mut dyn Output,
) -> Result<()> {
    for (user, result) in cluster.admin.describe_user_scram_credentials(users).await? {
        let entity = EntityType::User.object(&user).finish();
        let object = || Object::new().with_json("entity", &entity);
        match result {
            Ok(infos) => {
                let infos = infos.iter();
                let infos = infos.map(|info| (info.mechanism.name(), info.iterations));
                let rows = infos.clone().map(|(mechanism, iterations)| {
                    let object = object().with("name", mechanism);
                    object.with("iterations", iterations)
                });
                out.rows(rows, || {
                    let infos = infos.map(|(name, count)| format!("{name}=iterations={count}"));
                    let infos = infos.collect::<Vec<_>>().join(", ");
                    format!("SCRAM credential configs for user-principal '{user}' are {infos}\n")
                })?;
            }
            Err(error) => {
                let exception = Exception::from(&error);
                // This error only means that the user has no credentials, so it is not printed.
                if exception.class == "ResourceNotFoundException" {
                    continue;
                }
                out.rows([object().with_outcome(Some(&exception))], || {
                    format!(
                        "Error retrieving SCRAM credential configs for user-principal '{user}': \
                         ExecutionException: {}\n",
                        exception.with_class()
                    )
                })?;
            }
        }
    }
    Ok(())
}

/// Changes the credentials of a user.
///
/// # Errors
/// Fails if a credential is malformed, or if the cluster rejects the change.
pub(super) async fn alter(cluster: &Administration, user: &str, changes: Changes) -> Result<()> {
    let deleted = changes.delete.iter().filter_map(|name| ScramMechanism::from_name(name));
    let mut credentials: Vec<_> =
        deleted.map(|mechanism| ScramCredentialChange::delete(user, mechanism)).collect();
    for (name, value) in &changes.set {
        if let Some(mechanism) = ScramMechanism::from_name(name) {
            let (iteration_count, password) = iterations_and_password(mechanism, value)?;
            credentials.push(ScramCredentialChange::set(
                user,
                mechanism,
                iteration_count,
                password,
            )?);
        }
    }
    first_failure(cluster.admin.alter_user_scram_credentials(&credentials).await)
}

/// Parses `iterations=8192,password=...` or `password=...`. If the iteration count is missing or
/// -1, the minimum count is used.
fn iterations_and_password(
    mechanism: ScramMechanism,
    value: &str,
) -> Result<(NonZeroU32, &str), Exception> {
    let name = mechanism.name();
    let malformed = || {
        // Unlike Kafka's tool, omit the value from the message, because it may be the password.
        let name = name.replace('-', "_");
        Exception::illegal_argument(format!("Invalid credential property {name}"))
    };
    let (iterations, rest) = match value.strip_prefix("iterations=") {
        Some(rest) => rest.split_once(',').ok_or_else(malformed)?,
        None => ("-1", value),
    };
    let password = rest.strip_prefix("password=").ok_or_else(malformed)?;
    let iterations: i32 = iterations.parse().map_err(|_| malformed())?;
    let iterations = match iterations {
        -1 => Ok(ITERATION_COUNT_MIN),
        iterations => u32::try_from(iterations),
    };
    let enough = iterations.ok().filter(|count| *count >= ITERATION_COUNT_MIN);
    match enough.and_then(NonZeroU32::new) {
        Some(iteration_count) => Ok((iteration_count, password)),
        None => Err(Exception::illegal_argument(format!(
            "Iterations {} is less than the minimum {ITERATION_COUNT_MIN} required for {name}",
            value.split([',', '=']).nth(1).unwrap_or_default()
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(value: &str) -> Result<(u32, &str), String> {
        let read = iterations_and_password(ScramMechanism::Sha256, value);
        let read = read.map(|(count, password)| (count.get(), password));
        read.map_err(|error| error.message)
    }

    #[test]
    fn a_credential_is_a_password_with_or_without_iterations() {
        assert_eq!(read("iterations=8192,password=a,b=c"), Ok((8192, "a,b=c")));
        assert_eq!(read("password=x"), Ok((4096, "x")));
        assert_eq!(read("iterations=-1,password="), Ok((4096, "")));
    }

    #[test]
    fn credentials_that_are_none_are_refused_without_being_shown() {
        let malformed = "Invalid credential property SCRAM_SHA_256";
        for value in
            ["secret", "iterations=8192", "iterations=x,password=secret", "password:secret"]
        {
            assert_eq!(read(value), Err(malformed.to_owned()), "{value}");
        }
        for count in ["8", "-2", "0"] {
            let few = format!(
                "Iterations {count} is less than the minimum 4096 required for SCRAM-SHA-256"
            );
            let value = format!("iterations={count},password=secret");
            assert_eq!(read(&value), Err(few));
        }
    }

    #[test]
    fn the_mechanisms_are_known_by_their_names() {
        assert!(is_mechanism("SCRAM-SHA-256") && is_mechanism("SCRAM-SHA-512"));
        assert!(!is_mechanism("SCRAM-SHA-1") && !is_mechanism("scram-sha-256"));
    }
}
