//! Interprets the errors of the stores. `object_store` keeps most of a response only as text.
//!
//! A status alone says little: 400 also reports an expired token, and 404 a missing bucket. A
//! conclusion that weakens a safeguard therefore needs the store's error code or message too.

use object_store::Error;

/// The words for a missing object: of S3 and GCS, of an emulator of GCS, and of Azure, also within
/// a batch.
const MISSING_WORDS: [&str; 4] =
    ["<Code>NoSuchKey<", "\"notFound\"", "BlobNotFound", "specified blob does not exist"];
/// The codes for valid credentials that lack a permission: of S3 and GCS, and of Azure.
const DENIED_WORDS: [&str; 2] = ["<code>accessdenied<", "<code>authorizationpermissionmismatch<"];
/// The words for a feature that a store lacks.
const UNSUPPORTED_WORDS: [&str; 5] =
    ["notimplemented", "not implemented", "notsupported", "not supported", "unsupported"];
/// The words with which a store names the condition of a write.
const CONDITION_WORDS: [&str; 4] = ["if-match", "if-none-match", "generation-match", "condition"];
/// The words with which the write-once modes of the stores refuse to overwrite an object.
const WRITE_ONCE_WORDS: [&str; 6] =
    ["immutab", "retention", "worm", "overwrit", "objectlocked", "alreadyexists"];

/// A missing bucket and a gateway without a route have the same status as a missing object.
pub(crate) fn is_missing(error: &Error, is_directory: bool) -> bool {
    let Error::NotFound { source, .. } = error else {
        // Unlike S3, some stores report a missing key in the response to DeleteObjects.
        return error.to_string().ends_with("(code: NoSuchKey)");
    };
    let text = source.to_string();
    let says = |words: &[&str]| words.iter().any(|words| text.contains(words));
    is_directory || says(&MISSING_WORDS) && !says(&["?delete"])
}

/// Whether the store has accepted the credentials, and has denied this request.
pub(crate) fn is_denied(error: &Error) -> bool {
    has_status(error, "403") && responds_with(error, &DENIED_WORDS)
}

pub(crate) fn is_bad_request(error: &Error) -> bool {
    has_status(error, "400")
}

/// Whether the store has refused to overwrite an existing object, by a permission or a policy.
pub(crate) fn forbids_overwriting(error: &Error) -> bool {
    let is_refusal = ["400", "403", "405", "409"].iter().any(|status| has_status(error, status));
    is_denied(error) || is_refusal && responds_with(error, &WRITE_ONCE_WORDS)
}

/// Whether the store has rejected a write because it has a condition.
pub(crate) fn lacks_conditions(error: &Error) -> bool {
    let text = error.to_string();
    let lacks_version = ["ETag required", "Version required"].iter().any(|it| text.contains(it));
    lacks_version
        || is_unsupported(error)
        || is_bad_request(error) && responds_with(error, &CONDITION_WORDS)
}

/// Whether the store lacks the request DeleteObjects.
pub(crate) fn lacks_bulk_deletes(error: &Error) -> bool {
    let text = error.to_string();
    is_unsupported(error) || text.contains("?delete") && text.contains("<Code>NoSuchKey<")
}

fn is_unsupported(error: &Error) -> bool {
    has_status(error, "405")
        || has_status(error, "501")
        || is_bad_request(error) && responds_with(error, &UNSUPPORTED_WORDS)
}

fn has_status(error: &Error, status: &str) -> bool {
    response_of(error).starts_with(status)
}

/// Searches only the code and the message, because other elements repeat the object's name.
fn responds_with(error: &Error, words: &[&str]) -> bool {
    let response = response_of(error);
    let part = |name: &str| {
        let start = response.find(&format!("<{name}>"))?;
        response.get(start..start + response[start..].find("</")? + 1)
    };
    let parts = match [part("code"), part("message")] {
        [None, None] => [Some(response.as_str()), None],
        parts => parts,
    };
    parts.into_iter().flatten().any(|part| words.iter().any(|word| part.contains(word)))
}

/// The status and the body of the response in lowercase, or nothing if there was no response.
fn response_of(error: &Error) -> String {
    let text = error.to_string();
    text.split_once("status code: ").map_or("", |(_, response)| response).to_lowercase()
}
