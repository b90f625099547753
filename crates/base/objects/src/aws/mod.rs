//! The credentials, URLs and error responses of Amazon's services.

mod credentials;
mod role;

use security::ConfigMap;

use crate::http::parse_endpoint;

pub use credentials::{CredentialsConfig, Source};
pub use role::Role;

/// The URL of `s3` or `sts`, with the variants that the environment asks for.
pub fn amazon_endpoint(service: &str, region: &str, environment: &ConfigMap) -> String {
    let is_set = |name| environment.get(name).is_some_and(|it| it.eq_ignore_ascii_case("true"));
    // In GovCloud, the usual endpoint of STS is the FIPS endpoint.
    let is_dual_stack = is_set("AWS_USE_DUALSTACK_ENDPOINT");
    let is_implied = service == "sts" && region.starts_with("us-gov-") && !is_dual_stack;
    let fips = if is_set("AWS_USE_FIPS_ENDPOINT") && !is_implied { "-fips" } else { "" };
    let (stack, domain) = match (is_dual_stack, service, region.starts_with("cn-")) {
        (false, _, false) => ("", "amazonaws.com"),
        (false, _, true) => ("", "amazonaws.com.cn"),
        (true, "s3", false) => (".dualstack", "amazonaws.com"),
        (true, "s3", true) => (".dualstack", "amazonaws.com.cn"),
        (true, _, false) => ("", "api.aws"),
        (true, _, true) => ("", "api.amazonwebservices.com.cn"),
    };
    format!("https://{service}{fips}{stack}.{region}.{domain}")
}

/// Returns the URL of STS, or `None` if it is invalid. As in Amazon's SDKs, `AWS_ENDPOINT_URL`
/// applies to every service, so the token of a private installation stays in that installation.
fn sts_endpoint(region: &str, environment: &ConfigMap) -> Option<String> {
    let variable = |name| environment.get(name).filter(|value| !value.is_empty());
    let is_ignored = variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS")
        .is_some_and(|it| it.eq_ignore_ascii_case("true"));
    let general = variable("AWS_ENDPOINT_URL").filter(|_| !is_ignored);
    let amazons = amazon_endpoint("sts", region, environment);
    bucket_endpoint(variable("AWS_ENDPOINT_URL_STS").or(general).unwrap_or(&amazons), "")
}

pub(crate) fn region_of<'a>(configured: Option<&'a str>, environment: &'a ConfigMap) -> &'a str {
    let region = configured.or(environment.get("AWS_REGION"));
    region.or(environment.get("AWS_DEFAULT_REGION")).unwrap_or("us-east-1")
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
    fn the_variables_select_fips_and_dual_stack_endpoints() {
        let (fips, dual) = ("AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT");
        for (service, region, variables, host) in [
            ("s3", "us-east-2", &[fips][..], "s3-fips.us-east-2.amazonaws.com"),
            ("s3", "us-east-2", &[fips, dual], "s3-fips.dualstack.us-east-2.amazonaws.com"),
            ("s3", "cn-north-1", &[dual], "s3.dualstack.cn-north-1.amazonaws.com.cn"),
            ("sts", "us-east-2", &[fips], "sts-fips.us-east-2.amazonaws.com"),
            ("sts", "us-east-2", &[dual], "sts.us-east-2.api.aws"),
            ("sts", "us-gov-west-1", &[fips], "sts.us-gov-west-1.amazonaws.com"),
        ] {
            let environment = variables.iter().map(|name| (*name, "TRUE")).collect();
            assert_eq!(amazon_endpoint(service, region, &environment), format!("https://{host}"));
        }
    }

    #[test]
    fn sts_is_at_the_general_endpoint_unless_it_has_its_own() {
        let (general, own) =
            (("AWS_ENDPOINT_URL", "all.test:9000"), ("AWS_ENDPOINT_URL_STS", "http://sts.test"));
        let ignore = ("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true");
        for (variables, expected) in [
            (&[general][..], "https://all.test:9000"),
            (&[general, own], "http://sts.test"),
            (&[general, ignore], "https://sts.r.amazonaws.com"),
            (&[("AWS_ENDPOINT_URL", "")], "https://sts.r.amazonaws.com"),
        ] {
            let environment = variables.iter().copied().collect();
            assert_eq!(sts_endpoint("r", &environment).as_deref(), Some(expected));
        }
    }

    #[test]
    fn an_error_does_not_repeat_the_token() {
        let error = "400: <Error><Code>Expired</Code><Message>Old.</Message><Token-0>t</Token-0>";
        assert_eq!(summarize(error), "400: Expired Old.");
    }
}
