//! Changes of the cluster: the preview, and its confirmation.

use axum::Json;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::audit;
use crate::changes::{Change, Plan};
use crate::error::Result;
use crate::http::Caller;

#[derive(Deserialize)]
pub(super) struct Confirmed {
    change: Change,
    /// From the preview.
    fingerprint: String,
    /// The name that the person has typed.
    confirmation: Option<String>,
}

pub(super) async fn preview(caller: Caller, Json(change): Json<Change>) -> Result<Json<Value>> {
    let preview = change.plan(&caller).await?.preview;
    Ok(Json(json!({ "fingerprint": preview.fingerprint(), "preview": preview })))
}

pub(super) async fn apply(caller: Caller, Json(confirmed): Json<Confirmed>) -> Result<Json<()>> {
    let Plan { preview, execution } = confirmed.change.plan(&caller).await?;
    preview.check(&confirmed.fingerprint, confirmed.confirmation.as_deref())?;
    let result = audit::logged(&caller, &preview.to_string(), execution).await;
    caller.monitor.refresh().await;
    result.map(Json)
}
