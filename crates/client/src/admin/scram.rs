//! SCRAM credentials of users (KIP-554).
//!
//! Invariant: passwords are salted here, so that no broker sees them.

use std::num::NonZeroU32;

use protocol::Collect;
use protocol::generated::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::generated::describe_user_scram_credentials_request::UserName;
use protocol::generated::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};
use security::Secret;
use security::sasl::scram::ScramMechanism;

use super::call::{Call, Route};
use super::retry::Attempt;
use super::{Admin, Outcomes};
use crate::{Error, ErrorKind, Result};

const SALT_SIZE: usize = 16;

/// A credential that a user has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScramCredentialInfo {
    /// Its mechanism.
    pub mechanism: ScramMechanism,
    /// The number of iterations with which the password was salted.
    pub iterations: i32,
}

/// A credential to set or to delete.
#[derive(Debug, Clone)]
pub struct ScramCredentialChange {
    user: String,
    mechanism: ScramMechanism,
    /// None deletes the credential.
    salted: Option<SaltedPassword>,
}

#[derive(Debug, Clone)]
struct SaltedPassword {
    iterations: i32,
    salt: Secret<Vec<u8>>,
    password: Secret<Vec<u8>>,
}

impl ScramCredentialChange {
    /// Sets a password, with a random salt. Brokers accept 4,096 to 16,384 iterations.
    ///
    /// # Errors
    /// When the system has no random bytes.
    pub fn set(
        user: impl Into<String>,
        mechanism: ScramMechanism,
        iterations: NonZeroU32,
        password: &str,
    ) -> Result<Self> {
        let mut salt = vec![0; SALT_SIZE];
        aws_lc_rs::rand::fill(&mut salt).map_err(|_| {
            Error::new(ErrorKind::IllegalState, "salt password: no random bytes from the system")
        })?;
        let salted = SaltedPassword {
            iterations: i32::try_from(iterations.get()).unwrap_or(i32::MAX),
            password: mechanism.salt_password(&Secret::new(password), &salt, iterations),
            salt: Secret::new(salt),
        };
        Ok(Self { user: user.into(), mechanism, salted: Some(salted) })
    }

    /// Deletes a credential.
    pub fn delete(user: impl Into<String>, mechanism: ScramMechanism) -> Self {
        Self { user: user.into(), mechanism, salted: None }
    }

    fn add_to<'a>(&'a self, request: &mut AlterUserScramCredentialsRequest<'a>) {
        let (name, mechanism) = (self.user.as_str().into(), self.mechanism.id());
        match &self.salted {
            None => request.deletions.push(ScramCredentialDeletion { name, mechanism }),
            Some(salted) => request.upsertions.push(ScramCredentialUpsertion {
                name,
                mechanism,
                iterations: salted.iterations,
                salt: salted.salt.reveal().into(),
                salted_password: salted.password.reveal().into(),
            }),
        }
    }
}

impl Admin {
    /// The credentials of these users, or of all users if none is named.
    ///
    /// # Errors
    /// When the cluster rejects the request or does not respond in time.
    pub async fn describe_user_scram_credentials(
        &self,
        users: &[impl AsRef<str>],
    ) -> Result<Outcomes<String, Vec<ScramCredentialInfo>>> {
        let names = users.iter().map(|user| UserName { name: user.as_ref().into() });
        let users = (!users.is_empty()).then(|| names.collect());
        let request = &DescribeUserScramCredentialsRequest { users };
        let send = |attempt: Attempt| async move {
            let response = attempt.send(request, 0).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())?;
            let outcomes = response.results.into_iter().map(|result| {
                let infos = result.credential_infos.iter().filter_map(|info| {
                    let mechanism = ScramMechanism::from_id(info.mechanism)?;
                    Some(ScramCredentialInfo { mechanism, iterations: info.iterations })
                });
                let outcome = Error::check(result.error_code, result.error_message.as_deref());
                (result.user.to_string(), outcome.map(|()| infos.collect()))
            });
            Ok(outcomes.collect_map())
        };
        self.call(Call::idempotent("describeUserScramCredentials"), Route::Any, send).await
    }

    /// Sets and deletes credentials, and returns the outcome for each user.
    ///
    /// ```no_run
    /// # use klamm_client::admin::{ScramCredentialChange, ScramMechanism};
    /// # async fn example(admin: klamm_client::Admin, password: &str) -> klamm_client::Result<()> {
    /// let iterations = 8192.try_into().expect("it is not zero");
    /// let mechanism = ScramMechanism::Sha512;
    /// let change = ScramCredentialChange::set("alice", mechanism, iterations, password)?;
    /// admin.alter_user_scram_credentials(&[change]).await.into_values().collect()
    /// # }
    /// ```
    #[must_use = "each item may have failed"]
    pub async fn alter_user_scram_credentials(
        &self,
        changes: &[ScramCredentialChange],
    ) -> Outcomes<String> {
        let send = |attempt: Attempt, users: Vec<String>| async move {
            let mut request = AlterUserScramCredentialsRequest::default();
            for change in changes {
                if users.binary_search(&change.user).is_ok() {
                    change.add_to(&mut request);
                }
            }
            let response = attempt.send(&request, 0).await?;
            let outcomes = response.decode()?.results.into_iter().map(|it| {
                (it.user.into_owned(), Error::check(it.error_code, it.error_message.as_deref()))
            });
            Ok(outcomes.collect_map())
        };
        let items = Route::Controller.for_all(changes.iter().map(|change| change.user.clone()));
        self.call_each(Call::change("alterUserScramCredentials"), items, send).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_credential_has_its_own_salt() {
        let iterations = NonZeroU32::new(4096).unwrap();
        let salted = || {
            let change = ScramCredentialChange::set("a", ScramMechanism::Sha512, iterations, "x");
            change.unwrap().salted.unwrap()
        };
        let (one, other) = (salted(), salted());
        assert_eq!((one.iterations, one.password.reveal().len()), (4096, 64));
        assert_ne!(one.salt, other.salt);
        assert_ne!(one.password, other.password);
    }
}
