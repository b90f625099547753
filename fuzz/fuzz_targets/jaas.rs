//! A JAAS configuration, inline and as a file, and principal mapping rules. No input panics.

#![no_main]
#![forbid(unsafe_code)]

use libfuzzer_sys::fuzz_target;
use security::jaas::{JaasFile, LoginContext};
use security::java_options::JavaOptions;
use security::tls::PrincipalMapping;

fuzz_target!(|text: &str| {
    let _ = LoginContext::parse(text).map(|context| context.plain_users());
    let _ = JaasFile::parse(text, &JavaOptions::parse("-Dname=value"));
    let _ = PrincipalMapping::parse(text).map(|rules| rules.principal("CN=ü,OU=a\\,b"));
});
