//! A JAAS configuration, inline and as a file. No input panics.

use security::jaas::{JaasFile, LoginContext};
use security::java_options::JavaOptions;

pub fn run(input: &[u8]) {
    let text = crate::utf8_prefix(input);
    let _ = LoginContext::parse(text).map(|context| context.plain_users());
    let _ = JaasFile::parse(text, &JavaOptions::parse("-Dname=value"));
}
