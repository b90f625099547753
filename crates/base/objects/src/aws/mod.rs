//! The credentials, URLs and error responses of Amazon's services.

mod credentials;
mod role;

use crate::http::parse_endpoint;

pub use credentials::{CredentialsConfig, Source};
pub use role::Role;

pub fn amazon_endpoint(service: &str, region: &str) -> String {
    let suffix = if region.starts_with("cn-") { ".cn" } else { "" };
    format!("https://{service}.{region}.amazonaws.com{suffix}")
}

/// `subdomain` is empty or ends with a dot.
pub fn bucket_endpoint(url: &str, subdomain: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://").unwrap_or(("https", url));
    parse_endpoint(&format!("{scheme}://{subdomain}{rest}"))
}

/// Reduces the XML of an error to its code and message. The rest can contain the session token.
pub fn summarize(error: &str) -> String {
    let status = error.split('<').next().unwrap_or(error).trim_end();
    let parts = [Some(status), element(error, "Code"), element(error, "Message")];
    parts.into_iter().flatten().filter_map(|part| part.lines().next()).collect::<Vec<_>>().join(" ")
}

/// The text of the first element with this name.
fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    Some(xml.split_once(&format!("<{name}>"))?.1.split_once('<')?.0.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_does_not_repeat_the_token() {
        let error = "400: <Error><Code>Expired</Code><Message>Old.</Message><Token-0>t</Token-0>";
        assert_eq!(summarize(error), "400: Expired Old.");
    }
}
