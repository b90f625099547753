//! Tokens of an independent implementation (`tests/oauth`), tokens with other claims, and the
//! settings of a login.

use std::time::Duration;

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine};

use super::*;
use crate::SettingError;
use crate::jaas::{LoginContext, OAUTH_MODULE};
use crate::java_options::JavaOptions;

const NOW_MS: i64 = 1_800_000_000_000;
const CLAIMS: &str = r#""iss":"https://issuer.example","aud":"kafka","sub":"alice","iat":1"#;

#[allow(clippy::disallowed_methods, reason = "tests read their fixtures")]
fn fixture(name: &str) -> String {
    let path = format!("{}/../../../tests/oauth/{name}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).unwrap()
}

fn rules() -> TokenRules {
    TokenRules {
        issuer: Some("https://issuer.example".to_owned()),
        audiences: vec!["other".to_owned(), "kafka".to_owned()],
        clock_skew_seconds: 30,
        subject_claim: "sub".to_owned(),
        scope_claim: "scope".to_owned(),
    }
}

fn subject_of_fixture(name: &str) -> Result<String, TokenError> {
    let keys = KeySet::parse(fixture("jwks.json").as_bytes()).unwrap();
    rules().validate(&fixture(&format!("{name}.jwt")), &keys, NOW_MS).map(|token| token.subject)
}

/// Validates a correctly signed token. The arguments are more members of its objects.
fn validate(rules: &TokenRules, header: &str, claims: &str) -> Result<ValidToken, TokenError> {
    let key = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
    let x = BASE64.encode(key.public_key());
    let keys = format!(r#"{{"keys":[{{"kty":"OKP","crv":"Ed25519","x":"{x}"}}]}}"#);
    let header = BASE64.encode(format!(r#"{{"alg":"EdDSA"{header}}}"#));
    let message = format!("{header}.{}", BASE64.encode(format!("{{{claims}}}")));
    let token = format!("{message}.{}", BASE64.encode(key.sign(message.as_bytes())));
    rules.validate(&token, &KeySet::parse(keys.as_bytes()).unwrap(), NOW_MS)
}

fn login(url: &str, keys: &[(&str, &str)], options: &str) -> Result<OAuthLogin, SettingError> {
    let context = LoginContext::parse(&format!("{OAUTH_MODULE} required {options};")).unwrap();
    let keys = [keys, &[(TOKEN_URL, url)]].concat();
    let lookup = |key: &str| keys.iter().find(|it| it.0 == key).map(|it| it.1);
    let allowed = JavaOptions::default().allowing_url(url.trim_end_matches("/forbidden"));
    OAuthLogin::read(&lookup, &context, &allowed)
}

#[test]
fn every_algorithm_verifies() {
    for name in
        ["alice", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"]
    {
        assert_eq!(subject_of_fixture(name).as_deref(), Ok("alice"), "{name}");
    }
}

#[test]
fn a_token_that_the_provider_did_not_issue_for_this_cluster_is_rejected() {
    for (name, expected) in [
        ("unsigned", TokenError::Algorithm),
        ("hmac-of-public-key", TokenError::Algorithm),
        ("other-key-type", TokenError::UnknownKey),
        ("encryption-key", TokenError::UnknownKey),
        ("rotated", TokenError::UnknownKey),
        ("forged", TokenError::Signature),
        ("weak-key", TokenError::Signature),
        ("expired", TokenError::Expired),
        ("wrong-audience", TokenError::Audience),
        ("wrong-issuer", TokenError::Issuer),
    ] {
        assert_eq!(subject_of_fixture(name), Err(expected), "{name}");
    }
}

#[test]
fn times_are_compared_with_the_allowed_skew() {
    let lifetime = |times: &str| validate(&rules(), "", &format!("{CLAIMS},{times}"));
    let lifetime = |times| lifetime(times).map(|token| token.lifetime_ms);
    assert_eq!(lifetime(r#""exp":1800000060.5"#), Ok(60_000));
    assert_eq!(lifetime(r#""exp":1799999971"#), Ok(0));
    assert_eq!(lifetime(r#""exp":1799999970"#), Err(TokenError::Expired));
    assert_eq!(lifetime(r#""exp":1800000060,"nbf":1800000030"#), Ok(60_000));
    assert_eq!(lifetime(r#""exp":1e99,"nbf":1800000031"#), Err(TokenError::NotYetValid));
    assert_eq!(lifetime(r#""exp":1e99,"nbf":"soon""#), Err(TokenError::Claim("nbf")));
    assert_eq!(lifetime(r#""exp":"never""#), Err(TokenError::Claim("exp")));
}

#[test]
fn claims_are_required_under_their_configured_names() {
    let changed = |rules: &TokenRules, from, to| {
        let claims = format!(r#"{},"exp":1e10"#, CLAIMS.replace(from, to));
        validate(rules, "", &claims).map(|token| token.subject)
    };
    for (from, to, expected) in [
        (r#""kafka""#, r#"["x","kafka"]"#, Ok("alice")),
        ("alice", " bob ", Ok("bob")),
        ("alice", " ", Err(TokenError::Claim("subject"))),
        ("aud", "x", Err(TokenError::Audience)),
        (r#""iss""#, r#""x""#, Err(TokenError::Issuer)),
        ("iat", "x", Err(TokenError::Claim("iat"))),
        (":1", r#":1,"scope":["a","a"]"#, Err(TokenError::Claim("scope"))),
        (":1", r#":1,"sub":"admin""#, Err(TokenError::Malformed)),
        (":1", r#":1,"\u0073ub":"admin""#, Err(TokenError::Malformed)),
        ("alice", r#"a\":\u003a"#, Ok(r#"a"::"#)),
    ] {
        assert_eq!(changed(&rules(), from, to), expected.map(str::to_owned), "{to}");
    }
    let subject_claim = "aud".to_owned();
    let lenient = TokenRules { issuer: None, audiences: Vec::new(), subject_claim, ..rules() };
    assert_eq!(changed(&lenient, "issuer", "x").as_deref(), Ok("kafka"));
    assert_eq!(validate(&rules(), r#","crit":["b64"]"#, ""), Err(TokenError::Malformed));
}

#[test]
fn a_key_set_keeps_only_public_signing_keys() {
    let count = |text: &str| KeySet::parse(text.as_bytes()).map(|keys| keys.key_count());
    let rsa = r#""kty":"RSA","n":"A+/B","e":"AQAB""#;
    assert_eq!(count(&format!(r#"{{"keys":[1,{{"kty":"oct","k":"AA"}},{{{rsa}}}]}}"#)), Some(1));
    assert_eq!(count(&format!(r#"{{"keys":[{{{rsa},"key_ops":["encrypt"]}}]}}"#)), Some(0));
    assert_eq!((count("<html>"), count(r#"{"error":"busy"}"#)), (None, None));
}

#[test]
fn urls_are_parsed_and_must_be_allowed() {
    let location =
        |url| login(url, &[], "clientId=a clientSecret=b").map(|it| it.endpoint.location);
    for (url, expected) in [
        ("https://idp.example/a/b?c=d#e", ("idp.example", 443, "/a/b?c=d", true)),
        ("HTTP://[::1]:8080", ("::1", 8080, "/", false)),
        ("http://[::1]?a", ("::1", 80, "/?a", false)),
    ] {
        let Ok(Location::Http(http)) = location(url) else { panic!("{url}") };
        assert_eq!((&*http.host, http.port, &*http.target, http.tls.is_some()), expected);
    }
    for url in ["file:/a", "file:///a"] {
        assert_eq!(location(url), Ok(Location::File("/a".into())));
    }
    for url in ["ftp://a", "http://", "http://a:b", "http://a/\r\nb", "http://a:hunter2@b:1/"] {
        let error = location(url).unwrap_err().to_string();
        assert!(error.contains("must be an http") && !error.contains("hunter2"), "{error}");
    }
    let error = location("http://a/forbidden").unwrap_err().to_string();
    assert!(error.contains("oauthbearer.allowed.urls in KAFKA_OPTS"), "{error}");
}

#[test]
fn keys_override_the_options_of_the_login_module() {
    let options = "clientId=a clientSecret='b c' scope='x y' extension_cluster=one";
    let request = |keys| login("http://idp", keys, options).unwrap().request.unwrap();
    let plain = request(&[]);
    assert_eq!(plain.authorization.reveal(), "Basic YTpiIGM=");
    assert_eq!(plain.form, "grant_type=client_credentials&scope=x y");
    let encoded = request(&[
        ("sasl.oauthbearer.header.urlencode", "true"),
        ("sasl.oauthbearer.scope", "api://x y"),
    ]);
    assert_eq!(encoded.authorization.reveal(), "Basic YTpiK2M=");
    assert_eq!(encoded.form, "grant_type=client_credentials&scope=api%3A%2F%2Fx+y");
    let extensions = login("file:/a", &[], options).unwrap().extensions;
    assert_eq!(extensions.keys().collect::<Vec<_>>(), ["cluster"]);
}

#[test]
fn a_login_that_is_incomplete_or_not_implemented_is_rejected_by_name() {
    for (url, key, options, expected) in [
        ("", ("", ""), "unsecuredLoginStringClaim_sub=a", "unsigned tokens are not supported"),
        ("http://idp", ("", ""), "clientId=a", "has no clientSecret"),
        ("file:/a", ("", ""), "extension_auth=a", "extension_auth is invalid"),
        ("file:/a", ("sasl.oauthbearer.assertion.file", "/b"), "", "assertions are not"),
        ("file:/a", ("sasl.oauthbearer.jwt.retriever.class", "a.B"), "", "a.B is not supported"),
        ("file:/a", ("sasl.login.refresh.window.factor", "NaN"), "", "between 0.5 and 1.0"),
    ] {
        let error = login(url, &[key], options).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_token_is_refreshed_before_its_lifetime_ends() {
    let login = login("http://idp", &[], "clientId=a clientSecret=b").unwrap();
    let seconds = |body: &str| login.token(body.as_bytes()).map(|it| it.lifetime.as_secs());
    assert_eq!(seconds(r#"{"access_token":"opaque","expires_in":60}"#), Some(60));
    let claims = BASE64.encode(r#"{"iat":100,"exp":130}"#);
    assert_eq!(seconds(&format!(r#"{{"id_token":"a.{claims}.c","expires_in":60}}"#)), Some(30));
    assert_eq!(seconds(r#"{"access_token":"a\u0001b=c"}"#), None);
    let ages = [0, 100, 400, 3600].map(|it| login.refresh_age(Duration::from_secs(it)).as_secs());
    assert_eq!(ages, [0, 80, 100, 2880]);
    let backoffs = [1, 2, 99].map(|count| login.backoff.after(count).as_millis());
    assert_eq!(backoffs, [100, 200, 10_000]);
}
