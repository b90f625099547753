//! The files of the folder `web`, which hold no data and need no session. Release builds embed
//! them; debug builds read them from the source tree.
//!
//! The page loads them from `/assets-VERSION/`, where the version is a hash of all files. Browsers
//! cache these addresses without revalidation, which would cost a round trip per module.

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, ETAG, IF_NONE_MATCH};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use rust_embed::Embed;

use super::App;
use crate::error::{ApiError, Result};

#[derive(Embed)]
#[folder = "web"]
struct Web;

/// Any path outside `/api` and `/assets` gets the page, whose router picks the view.
pub(super) async fn serve(
    State(app): State<Arc<App>>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response> {
    let asset = uri.path().strip_prefix("/assets").and_then(|rest| rest.split_once('/'));
    let (content_type, content) = match asset.map(|(_, name)| name) {
        Some("styles.css") => ("text/css", Some(style_sheet())),
        Some(name) if name.ends_with(".js") => ("text/javascript", file(name)),
        Some(name) if name.ends_with(".svg") => ("image/svg+xml", file(name)),
        None if !uri.path().starts_with("/api/") => ("text/html", page(app.origins.path())),
        _ => ("", None),
    };
    let content = content.ok_or_else(|| ApiError::not_found("there is no such route"))?;
    let mut hasher = DefaultHasher::new();
    hasher.write(&content);
    let tag = format!("\"{:x}\"", hasher.finish());
    let has_version = asset.is_some_and(|(version, _)| !version.is_empty());
    let policy = if has_version { "max-age=31536000, immutable" } else { "no-cache" };
    let caching = [(ETAG, tag.as_str()), (CACHE_CONTROL, policy)];
    // A proxy that compresses a response puts `W/` before its tag.
    if headers.get(IF_NONE_MATCH).is_some_and(|it| it.as_bytes().ends_with(tag.as_bytes())) {
        return Ok((StatusCode::NOT_MODIFIED, caching).into_response());
    }
    let content_type = [(CONTENT_TYPE, format!("{content_type}; charset=utf-8"))];
    Ok((caching, content_type, content).into_response())
}

fn page(public_path: &str) -> Option<Vec<u8>> {
    let page = String::from_utf8(file("index.html")?).ok()?;
    let mut version = DefaultHasher::new();
    for file in Web::iter().filter_map(|name| Web::get(&name)) {
        version.write(&file.metadata.sha256_hash());
    }
    let folder = format!("{public_path}/assets-{:x}/", version.finish());
    Some(page.replace("/assets/", &folder).into())
}

/// Only a listed name is looked up, so no path of a request reaches the file system.
fn file(name: &str) -> Option<Vec<u8>> {
    let listed = Web::iter().find(|listed| listed == name)?;
    Some(Web::get(&listed)?.data.into_owned())
}

/// All style sheets in one response.
fn style_sheet() -> Vec<u8> {
    let mut names: Vec<_> = Web::iter().filter(|name| name.ends_with(".css")).collect();
    names.sort();
    let sheets = names.iter().filter_map(|name| Web::get(name));
    sheets.map(|sheet| sheet.data).collect::<Vec<_>>().concat()
}
