//! Lists the installed plugins and their keys, and validates configurations.

use axum::extract::State;
use connect_tasks::host::PluginType;

use crate::rest::api::Api;
use crate::rest::definition::Entries;
use crate::rest::request::{Json, Parameters, Segments};
use crate::rest::response::{RestError, RestResult, json_response};

pub(super) async fn list(State(api): State<Api>, parameters: Parameters) -> RestResult {
    let mut plugins = api.services().await?.host.plugins().await?;
    if parameters.flag("connectorsOnly").unwrap_or(true) {
        plugins.retain(|plugin| matches!(plugin.kind, PluginType::Sink | PluginType::Source));
    }
    plugins.sort_by(|left, right| (left.kind, &left.class).cmp(&(right.kind, &right.class)));
    Ok(json_response(plugins))
}

pub(super) async fn keys(
    State(api): State<Api>,
    Segments(plugin): Segments,
    parameters: Parameters,
) -> RestResult {
    let version = parameters.first("version").filter(|version| *version != "latest");
    let keys = api.services().await?.host.plugin_keys(&plugin, version).await?;
    keys.map(json_response).ok_or_else(|| RestError::not_found(format!("Unknown plugin {plugin}.")))
}

pub(super) async fn validate(
    State(api): State<Api>,
    Segments(plugin): Segments,
    Json(entries): Json<Entries>,
) -> RestResult {
    let config = entries.non_null();
    if let Some(class) = config.get("connector.class")
        && !without_suffix(class).ends_with(without_suffix(&plugin))
    {
        return Err(RestError::bad_request(format!(
            "Included connector type {class} does not match request type {plugin}"
        )));
    }
    Ok(json_response(api.services().await?.host.validate(&config).await?))
}

fn without_suffix(class: &str) -> &str {
    class.strip_suffix("Connector").filter(|rest| !rest.is_empty()).unwrap_or(class)
}
