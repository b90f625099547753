//! Pauses and resumes the balancer.

use std::sync::Arc;

use super::plan::{Difference, Plan, Preview};
use crate::error::{ApiError, Result};
use crate::http::Caller;

pub(super) async fn set_paused(caller: &Caller, is_paused: bool) -> Result<Plan> {
    let balancer = Arc::clone(&caller.clients.balancer);
    let word = |is_paused| if is_paused { "paused" } else { "not paused" };
    if balancer.state().await.map_err(ApiError::of_inspection)?.is_paused == is_paused {
        return Ok(Plan::unneeded(format!("the balancer is {}", word(is_paused))));
    }
    let (title, option) = if is_paused {
        ("Pause the balancer", "--pause")
    } else {
        ("Resume the balancer", "--resume")
    };
    let rows = vec![Difference::changed("Balancer", word(!is_paused), word(is_paused))];
    let mut preview =
        Preview::new(title, rows, caller.settings.command("cluster balance", &[option]));
    if is_paused {
        preview
            .warn("Started moves complete. No further move starts, not even to heal the cluster.");
    }
    Ok(preview.executed_by(async move {
        let store = balancer.created().await.map_err(ApiError::of_inspection)?;
        store.set_paused(is_paused).await.map_err(ApiError::of_inspection)
    }))
}
