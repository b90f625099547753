//! Parses `--add-scram`, which puts SCRAM credentials into the bootstrap records of a cluster
//! (KIP-900). The brokers can then log in to each other from their first start.
//!
//! Unlike in Kafka, no error message repeats the argument, because it contains a password.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use anyhow::{Context, Result, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use context::random::Random;
use metadata::VersionedRecord;
use protocol::generated::metadata::{MetadataRecord, UserScramCredentialRecord};
use security::Secret;
use security::sasl::scram::{ITERATIONS, ScramMechanism};

const KEYS: [&str; 5] = ["iterations", "name", "password", "salt", "saltedpassword"];

/// The record for an argument such as `SCRAM-SHA-256=[name=alice,password="secret"]`.
pub fn record(argument: &str, random: &Random) -> Result<VersionedRecord> {
    let (name, list) =
        argument.trim().split_once('=').context("Failed to find equals sign in SCRAM argument")?;
    let mechanism = ScramMechanism::from_name(name)
        .with_context(|| format!("The add-scram mechanism {name} is not supported."))?;
    let values = values(list)?;
    let user = values.get("name").context("You must supply 'name' to add-scram")?;
    let decode = |key: &str| {
        let decoded = values.get(key).map(|text| BASE64_STANDARD.decode(text)).transpose();
        decoded.ok().with_context(|| format!("Failed to decode given {key}"))
    };
    let iterations = iterations(values.get("iterations").copied(), mechanism)?;
    let given_salt = decode("salt")?;
    let salt = given_salt.clone().unwrap_or_else(|| random.uuid().as_bytes().to_vec());
    let salted = match (values.get("password"), decode("saltedpassword")?) {
        (Some(password), _) => mechanism.salt_password(&Secret::new(*password), &salt, iterations),
        (None, Some(salted)) if given_salt.is_some() => Secret::new(salted),
        (None, Some(_)) => bail!("You must supply 'salt' with 'saltedpassword' to add-scram"),
        (None, None) => bail!("You must supply one of 'password' or 'saltedpassword' to add-scram"),
    };
    let credential = mechanism.credential(salted.reveal(), &salt, iterations.get() as i32);
    Ok(VersionedRecord::first(MetadataRecord::UserScramCredential(UserScramCredentialRecord {
        name: (*user).to_owned(),
        mechanism: mechanism.id(),
        salt,
        stored_key: credential.stored_key.reveal().clone(),
        server_key: credential.server_key.reveal().clone(),
        iterations: credential.iterations,
    })))
}

/// Returns an `--add-scram` argument that has the salted password instead of the password.
pub fn salted_argument(
    mechanism: ScramMechanism,
    user: &str,
    password: &Secret,
    random: &Random,
) -> Result<Secret> {
    let salt = random.uuid();
    let salted = mechanism.salt_password(password, salt.as_bytes(), iterations(None, mechanism)?);
    Ok(Secret::new(format!(
        "{mechanism}=[name={user},salt=\"{}\",saltedpassword=\"{}\"]",
        BASE64_STANDARD.encode(salt.as_bytes()),
        BASE64_STANDARD.encode(salted.reveal())
    )))
}

/// The values of `[key=value,...]`. A quoted value may contain commas.
fn values(list: &str) -> Result<BTreeMap<&str, &str>> {
    let list = list.strip_prefix('[').context("Expected configuration string to start with [")?;
    let mut rest = list.strip_suffix(']').context("Expected configuration string to end with ]")?;
    let mut values = BTreeMap::new();
    while !rest.is_empty() {
        let (key, after) =
            rest.split_once('=').context("No equals sign found in SCRAM component")?;
        ensure!(
            KEYS.contains(&key.trim()),
            "Unknown SCRAM configurations: the keys are {}",
            KEYS.join(", ")
        );
        let quoted = after.strip_prefix('"').and_then(|quoted| {
            quoted.split_once("\",").or_else(|| Some((quoted.strip_suffix('"')?, "")))
        });
        let value;
        (value, rest) = quoted.or_else(|| after.split_once(',')).unwrap_or((after, ""));
        values.insert(key.trim(), value);
    }
    Ok(values)
}

fn iterations(text: Option<&str>, mechanism: ScramMechanism) -> Result<NonZeroU32> {
    let (min, max) = ITERATIONS.into_inner();
    let count = text.map_or(Ok(min), str::parse).context("Failed to parse iterations count")?;
    ensure!(
        count >= min,
        "The 'iterations' value must be >= {min} for add-scram using {mechanism}"
    );
    ensure!(
        count <= max,
        "The 'iterations' value must be <= {max} for add-scram using {mechanism}"
    );
    Ok(count.try_into()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(list: &str) -> Result<VersionedRecord> {
        record(&format!("SCRAM-SHA-256=[{list}]"), &Random::from_seed(1))
    }

    /// The example of RFC 7677.
    #[test]
    fn a_password_and_its_salted_form_give_the_same_record() {
        let salt = "salt=\"W22ZaJ0SNY7soEsUEjb6gQ==\"";
        let salted = "saltedpassword=xKSVEDI6tPlSysH6mUQZOeeOp01r6B3fcJbodRPcYV0=";
        let of_password = parse(&format!("name=user,{salt},password=\"pencil\"")).unwrap();
        assert_eq!(of_password, parse(&format!("{salted},name=\"user\",{salt}")).unwrap());
        assert_eq!(values("[password=\"a,b=c\",name=u]").unwrap()["password"], "a,b=c");
    }

    #[test]
    fn errors_do_not_repeat_the_password() {
        for (list, expected) in [
            ("password=hunter2", "You must supply 'name'"),
            ("name=a", "one of 'password' or 'saltedpassword'"),
            ("name=a,saltedpassword=aGk=", "You must supply 'salt'"),
            ("name=a,password=x,hunter2", "No equals sign"),
            ("name=a,password=x,hunter2=y", "Unknown SCRAM configurations"),
            ("name=a,password=hunter2,iterations=1", ">= 4096"),
            ("name=a,password=hunter2,iterations=16385", "<= 16384"),
        ] {
            let error = format!("{:#}", parse(list).unwrap_err());
            assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
        }
    }
}
