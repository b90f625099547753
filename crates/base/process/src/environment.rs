//! The environment variables of the process.

/// The environment variables that are valid UTF-8.
pub fn variables() -> Vec<(String, String)> {
    let all = std::env::vars_os();
    let texts =
        all.filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    texts.collect()
}

pub fn variable<'a>(variables: &'a [(String, String)], name: &str) -> Option<&'a str> {
    variables.iter().find(|(each, _)| each == name).map(|(_, value)| value.as_str())
}
