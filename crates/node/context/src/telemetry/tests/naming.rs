//! The names of Confluent's and Grafana's dashboards. `tests/compat/monitoring` looks for their
//! series on a live cluster.

use crate::telemetry::naming::ExporterNaming;
use crate::telemetry::{Exposition, Telemetry, families};
use config::MetricNames;
use exposition::{Histogram, Naming, Unit};
use rest::Monitored;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

#[test]
fn every_family_keeps_a_name_of_its_own() {
    for names in [MetricNames::Confluent, MetricNames::Grafana] {
        let naming = ExporterNaming { names, windows: Arc::default(), uptime_ms: 0 };
        let renamed = BTreeSet::from_iter(families::ALL.iter().map(|it| naming.family_name(it)));
        assert_eq!(renamed.len(), families::ALL.len());
        assert!(renamed.contains("process_cpu_seconds_total"));
    }
}

#[tokio::test]
async fn the_query_overrides_the_configured_names() {
    let telemetry = Telemetry::new(MetricNames::Grafana);
    for (query, name) in [("", "bytesinpersec 0"), ("a=b&names=default", "bytesin_total 0")] {
        assert!(telemetry.metrics_for_query(query).unwrap().await.contains(name));
    }
    assert!(telemetry.metrics_for_query("names=other").is_none());
}

#[tokio::test(start_paused = true)]
async fn quantiles_cover_only_recent_values_and_the_count_covers_all() {
    let (telemetry, times) = (Telemetry::new(MetricNames::Confluent), Arc::<Histogram>::default());
    let source = Arc::clone(&times);
    telemetry.add_source(Arc::new(move |exposition: &mut Exposition| {
        exposition.histogram(
            &families::LOG_FLUSH_TIME,
            &[],
            &source.snapshot(),
            Unit::Milliseconds,
        );
    }));
    // The buckets are 8.192 to 16.384 ms, and 0 to 0.064 ms.
    for (time_us, median, count) in
        [(Some(10_000), "12.288", 1), (Some(1), "0.032", 2), (None, "NaN", 2)]
    {
        time_us.inspect(|us| times.observe_duration(Duration::from_micros(*us)));
        tokio::time::advance(Duration::from_secs(60)).await;
        let (text, name) = (telemetry.metrics().await, families::LOG_FLUSH_TIME.name);
        assert!(text.contains(&format!("{name}{{quantile=\"0.50\"}} {median}")), "{text}");
        assert!(text.contains(&format!("\n{name} {count}\n")), "{text}");
    }
}
