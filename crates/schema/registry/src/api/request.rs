//! A request of the REST API, with its path and query decoded.

use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::error::{ApiError, ApiResult, BAD_REQUEST};
use crate::store::{Context, DEFAULT_CONTEXT, Object, Subject};

/// The prefix that matches the subjects of all contexts.
const ANY_CONTEXT: &str = ":*:";

#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) method: String,
    /// Without `/contexts/NAME` at their beginning.
    pub(super) segments: Vec<String>,
    /// The context in the URL.
    context: Option<Context>,
    query: Vec<(String, String)>,
    body: Vec<u8>,
}

impl Request {
    pub(crate) fn new(method: &str, path_and_query: &str, body: Vec<u8>) -> ApiResult<Self> {
        let (path, query) = path_and_query.split_once('?').unwrap_or((path_and_query, ""));
        let segments = path.split('/').filter(|segment| !segment.is_empty()).map(decode);
        let mut segments = segments.collect::<ApiResult<Vec<_>>>()?;
        let mut context = None;
        if segments.len() > 2 && segments[0] == "contexts" {
            context = Some(context_named(&segments[1]));
            segments.drain(..2);
        }
        let parameter = |text: &str| {
            let text = text.replace('+', " ");
            let (name, value) = text.split_once('=').unwrap_or((&text, ""));
            Ok((decode(name)?, decode(value)?))
        };
        let query = query
            .split('&')
            .filter(|it| !it.is_empty())
            .map(parameter)
            .collect::<ApiResult<_>>()?;
        Ok(Self { method: method.to_owned(), segments, context, query, body })
    }

    /// Whether it asks for a schema by its id or GUID, whose meaning never changes.
    pub(crate) fn is_by_id(&self) -> bool {
        let [first, _, _, rest @ ..] = &self.segments[..] else { return false };
        first == "schemas" && rest.iter().all(|it| it == "schema") && !self.flag("fetchMaxId")
    }

    /// Whether it may parse schemas, or list many.
    pub(crate) fn is_expensive(&self) -> bool {
        !self.is_by_id() || self.format().is_some()
    }

    pub(super) fn context(&self) -> &str {
        self.context.as_deref().unwrap_or(DEFAULT_CONTEXT)
    }

    pub(super) fn subject(&self, text: &str) -> Subject {
        Subject::parse(text, self.context())
    }

    pub(super) fn parameters<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.query.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn parameter<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.parameters(name).next()
    }

    pub(super) fn flag(&self, name: &str) -> bool {
        self.parameter(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub(super) fn format(&self) -> Option<&str> {
        self.parameter("format").filter(|format| !format.is_empty())
    }

    /// Whether `deleted` and `deletedOnly` select something that is or is not soft-deleted.
    pub(super) fn selects(&self, is_deleted: bool) -> bool {
        if self.flag("deletedOnly") { is_deleted } else { !is_deleted || self.flag("deleted") }
    }

    /// The test of `subjectPrefix`. Without one, all contexts are listed, or that of the URL.
    pub(super) fn prefix_filter(&self) -> impl Fn(&Subject) -> bool {
        let text = self.parameter("subjectPrefix").unwrap_or(ANY_CONTEXT);
        let is_any_context = text.starts_with(ANY_CONTEXT) && self.context.is_none();
        let prefix = self.subject(text.strip_prefix(ANY_CONTEXT).unwrap_or(text));
        move |it| {
            (is_any_context || it.context == prefix.context) && it.name.starts_with(&*prefix.name)
        }
    }

    /// The items that `offset` and `limit` select. A negative limit means all.
    pub(super) fn page<T>(
        &self,
        items: impl IntoIterator<Item = T>,
    ) -> ApiResult<impl Iterator<Item = T>> {
        let number = |name| {
            let invalid = |_| ApiError::new(BAD_REQUEST, format!("{name} must be a number"));
            let number =
                self.parameter(name).map(str::parse::<i64>).transpose().map_err(invalid)?;
            Ok(number.and_then(|number| usize::try_from(number).ok()))
        };
        let limit = number("limit")?.filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        Ok(items.into_iter().skip(number("offset")?.unwrap_or(0)).take(limit))
    }

    /// The body, which may start with a byte-order mark.
    pub(super) fn object(&self) -> ApiResult<Object> {
        match serde_json::from_slice(
            self.body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&self.body),
        ) {
            Ok(Value::Object(object)) => Ok(object),
            Ok(_) => Err(ApiError::new(BAD_REQUEST, "The body must be a JSON object")),
            Err(error) => {
                Err(ApiError::new(BAD_REQUEST, format!("The body is not valid JSON: {error}")))
            }
        }
    }
}

/// The context of a path segment, in which the dot and the colons are optional.
pub(super) fn context_named(segment: &str) -> Context {
    let name = segment.trim_matches(':');
    format!(".{}", name.strip_prefix('.').unwrap_or(name)).into()
}

fn decode(text: &str) -> ApiResult<String> {
    let decoded = percent_decode_str(text).decode_utf8();
    decoded.map(Into::into).map_err(|_| ApiError::new(BAD_REQUEST, "The URL is not valid UTF-8"))
}
