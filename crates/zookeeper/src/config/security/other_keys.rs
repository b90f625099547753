//! The security keys that are not implemented.
//!
//! Invariant: a key is recognised by a word in it, so misspelled and future keys are rejected too.

use crate::config::error::ConfigError;
use crate::config::properties::Properties;

const WORDS: &str = "acl audit auth cert cipher fips https jaas kerberos keystore passw sasl \
    secur ssl super tls truststore unification x509";
/// Prefixes of the keys that protect nothing here: those of clients, of Kerberos logins (which the
/// JAAS file cannot have), of the JVM's TLS, and keys from guides that ZooKeeper does not read.
const WITHOUT_EFFECT: &str = "client.secure sasl.client kerberos. quorum.auth.kerberos. fips-mode \
    netty. enableEagerACLCheck jaasLoginRenew requireClientAuthScheme \
    quorum.auth.learner.loginContext quorum.auth.server.loginContext";
/// The features that may be set to false.
const FEATURES: &str = "audit.enable admin.forceHttps admin.needClientAuth admin.portUnification \
    IPAuthenticationProvider.usexforwardedfor requireKerberosConfig";

/// Rejects the security keys that nothing has looked up, so it must be called after all readers.
pub(in crate::config) fn reject_unused(properties: &Properties) -> Result<(), ConfigError> {
    for key in properties.unused_keys() {
        let name = key.strip_prefix("zookeeper.").unwrap_or(key);
        if WITHOUT_EFFECT.split(' ').any(|prefix| name.starts_with(prefix)) {
            properties.get(key);
        } else if FEATURES.split(' ').any(|feature| feature == name) {
            if properties.is_enabled(key)? {
                return Err(ConfigError::key(key, "it is not supported; set it to false"));
            }
        } else if WORDS.split(' ').any(|word| name.to_ascii_lowercase().contains(word)) {
            let guess = properties.nearest_key(name).map(|key| format!("; did you mean {key}?"));
            let reason = format!("this security key is not supported{}", guess.unwrap_or_default());
            return Err(ConfigError::key(key, reason));
        }
    }
    Ok(())
}
