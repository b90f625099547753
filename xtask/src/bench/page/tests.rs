//! Tables of made-up results, and the pages of this tree.

use super::published::Workload;
use super::*;
use crate::bench::RESULTS;
use crate::workspace;

const PRODUCE: &str = "produce\t2026-01-31\t0123abcd\tkafka\t1\tcpu_s_per_gb\t3\n\
    produce\t2026-01-31\t0123abcd\tklamm\t1\tcpu_s_per_gb\t0.5\n\
    produce\t2026-01-31\t0123abcd\tklamm\t2\tcpu_s_per_gb\t1\n";

#[test]
fn the_pages_are_up_to_date_and_show_each_table_once() {
    let root = workspace::root().unwrap();
    let files = files(&Results::read(&root.join(RESULTS)).unwrap(), &root).unwrap();
    for (path, text) in &files {
        let is_current = fs::read_to_string(root.join(path)).unwrap() == *text;
        assert!(is_current, "{path} is outdated; run `cargo xtask bench --again --page`");
    }
    for table in PUBLISHED {
        let start = format!("{BLOCK_START}{} -->", table.name);
        let count: usize = files.iter().map(|file| file.1.matches(&start).count()).sum();
        assert_eq!(count, 1, "{}", table.name);
    }
}

#[test]
fn each_published_figure_was_measured_and_is_in_one_table() {
    let results = Results::read(&workspace::root().unwrap().join(RESULTS)).unwrap();
    let mut seen = BTreeSet::new();
    for (scenario, _, rows) in PUBLISHED.iter().flat_map(|table| table.workloads) {
        for (measure, ..) in *rows {
            assert!(results.summary(scenario, "klamm", measure).is_some(), "{scenario} {measure}");
            assert!(seen.insert((scenario, measure)), "{scenario} {measure}");
        }
    }
}

#[test]
fn a_block_is_replaced_and_the_text_around_it_stays() {
    let page = "before\n<!-- generated: machine -->\nold\n<!-- end -->\nafter\n";
    let results = Results::from_text(&format!("#\tcores\t2\n{PRODUCE}")).unwrap();
    let expected = page.replace("old", "- cores: 2\n- commit: 0123abcd");
    assert_eq!(fill(page, &results).unwrap(), expected);
}

#[test]
fn the_machine_lists_the_commits_of_published_workloads_only() {
    let other = |scenario, commit| PRODUCE.replace("produce", scenario).replace("0123abcd", commit);
    let text = [PRODUCE, &other("latency", "4567cdef"), &other("unpublished", "89abcdef")].concat();
    assert_eq!(machine(&Results::from_text(&text).unwrap()), "- commit: 0123abcd, 4567cdef\n");
}

#[test]
fn a_published_workload_has_its_description_in_its_first_row() {
    let workloads: &[Workload] =
        &[("produce", "write", &[("cpu_s_per_gb", "CPU", 2), ("other", "rate", 0)])];
    let table = Table { name: "", peer: Some("Kafka"), workloads };
    let expected = "| workload | figure | Kafka | Klamm |\n\
        | --- | --- | --- | --- |\n\
        | write | CPU | 3.00 | 0.75 |\n\
        |  | rate | - | - |\n";
    assert_eq!(medians(&Results::from_text(PRODUCE).unwrap(), &table), expected);
}

#[test]
fn another_baseline_is_not_shown_as_kafka() {
    let results = Results::from_text(&PRODUCE.replace("produce", "tiered-s3")).unwrap();
    let workloads: &[Workload] = &[("tiered-s3", "read", &[("cpu_s_per_gb", "CPU", 2)])];
    let text = medians(&results, &Table { name: "", peer: Some("Kafka"), workloads });
    assert!(text.contains("| CPU | - | 0.75 |"), "{text}");
}

#[test]
fn thousands_are_separated() {
    let text =
        |value, decimals| median(Some(Summary { median: value, min: 0.0, max: 0.0 }), decimals);
    assert_eq!([text(999.0, 0), text(1000.0, 1)], ["999", "1,000.0"]);
    assert_eq!([text(123_456.0, 0), text(1_234_567.0, 0)], ["123,456", "1,234,567"]);
}

#[test]
fn a_block_without_an_end_or_with_an_unknown_name_is_an_error() {
    let unended = "<!-- generated: broker -->\ntext\n<!-- generated: cluster -->\n<!-- end -->\n";
    assert!(fill(unended, &Results::default()).is_err());
    assert!(fill("<!-- generated: other -->\n<!-- end -->\n", &Results::default()).is_err());
}

#[test]
fn the_terminal_shows_only_what_was_measured() {
    let expected = "## produce\n\n\
        |  | Kafka | Klamm | Klamm / Kafka |\n\
        | --- | --- | --- | --- |\n\
        | server CPU, s per GB | 3.00 | 0.75 (0.50 to 1.00) | 0.25 |\n\n\
        Measured on 2026-01-31, commit `0123abcd`; rounds: 2 (1 with Kafka).\n\n\
        | target | status |\n|---|---|\n\
        | one node: at most a third of Kafka's CPU per produced GB | met |\n";
    assert_eq!(text(&Results::from_text(PRODUCE).unwrap()).unwrap(), expected);
}
