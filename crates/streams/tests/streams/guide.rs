//! The program in the guide is the example that is compiled and tested.

#[test]
fn the_guide_shows_the_current_example() {
    let guide = include_str!("../../../../docs/streams/README.md");
    assert!(guide.contains(include_str!("../../examples/page_views.rs")));
}

#[test]
fn the_guide_to_queries_quotes_its_example() {
    let guide = include_str!("../../../../docs/streams/queries.md");
    let blocks: Vec<_> = guide.split("```").filter_map(|it| it.strip_prefix("rust")).collect();
    assert!(!blocks.is_empty());
    for block in blocks {
        assert!(include_str!("../../examples/word_service.rs").contains(block), "{block}");
    }
}
