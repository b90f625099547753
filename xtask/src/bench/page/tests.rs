//! Tables of made-up results, and the pages of this tree.

use super::*;
use crate::bench::RESULTS;
use crate::workspace;

const PRODUCE: &str = "produce\t2026-01-31\t0123abcd\tkafka\t1\tcpu_s_per_gb\t3\n\
    produce\t2026-01-31\t0123abcd\tklamm\t1\tcpu_s_per_gb\t0.5\n\
    produce\t2026-01-31\t0123abcd\tklamm\t2\tcpu_s_per_gb\t1\n";

#[test]
fn the_pages_are_up_to_date_and_show_each_scenario_once() {
    let root = workspace::root().unwrap();
    let files = files(&Results::read(&root.join(RESULTS)).unwrap(), &root).unwrap();
    for (path, text) in &files {
        let is_current = fs::read_to_string(root.join(path)).unwrap() == *text;
        assert!(is_current, "{path} is outdated; run `cargo xtask bench --again --page`");
    }
    for (scenario, _) in TABLES {
        let start = format!("{BLOCK_START}{scenario} -->");
        let count: usize = files.iter().map(|file| file.1.matches(&start).count()).sum();
        assert_eq!(count, 1, "{scenario}");
    }
}

#[test]
fn a_block_is_replaced_and_the_text_around_it_stays() {
    let page = "before\n<!-- generated: produce -->\nold\n<!-- end -->\nafter\n";
    let expected = "|  | Kafka | Klamm | Klamm / Kafka |\n\
        | --- | --- | --- | --- |\n\
        | server CPU, s per GB | 3.00 | 0.75 (0.50 to 1.00) | 0.25 |\n\n\
        Measured on 2026-01-31, commit `0123abcd`; rounds: 2 (1 with Kafka).";
    let results = Results::from_text(PRODUCE).unwrap();
    assert_eq!(fill(page, &results).unwrap(), page.replace("old", expected));
}

#[test]
fn a_block_without_an_end_or_with_an_unknown_name_is_an_error() {
    let unended = "<!-- generated: produce -->\ntext\n<!-- generated: consume -->\n<!-- end -->\n";
    assert!(fill(unended, &Results::default()).is_err());
    assert!(fill("<!-- generated: other -->\n<!-- end -->\n", &Results::default()).is_err());
}

#[test]
fn the_terminal_shows_only_what_was_measured() {
    let results = Results::from_text("build\t2026-01-31\t-\tklamm\t1\tseconds\t400\n").unwrap();
    let text = text(&results).unwrap();
    assert!(text.contains("| build, s | 400 |\n") && !text.contains("Kafka"), "{text}");
    assert!(text.contains("commit not recorded") && text.contains("missed"), "{text}");
}
