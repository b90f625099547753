//! The list of open transactions.

use axum::Json;
use axum::extract::Query;

use crate::cluster::transactions::{self, TransactionRow};
use crate::error::Result;
use crate::http::Caller;
use crate::http::list::{ListQuery, Page};

/// By default, those without a coordinator are first, and then the oldest.
pub(super) async fn list(
    caller: Caller,
    Query(list): Query<ListQuery>,
) -> Result<Json<Page<TransactionRow>>> {
    let details = caller.monitor.details().await?;
    let (mut rows, gaps) = transactions::list(&caller.clients.probe, &details).await;
    rows.retain(|row| row.transactional_id.iter().chain([&row.topic]).any(|it| list.matches(it)));
    let page = list.page(rows, |a, b| match list.sort.as_str() {
        "id" => a.transactional_id.cmp(&b.transactional_id),
        "partition" => (&a.topic, a.partition).cmp(&(&b.topic, b.partition)),
        "blocked" => a.blocked_count.cmp(&b.blocked_count),
        _ => a.start_ms.cmp(&b.start_ms),
    });
    Ok(Json(page.with_gaps(gaps).with_command(caller.settings.command("transactions", &["list"]))))
}
