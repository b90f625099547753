//! `db.autocreate=false`, and the file `initialize`.

use crate::ensemble::Ensemble;
use crate::packets::create;
use crate::runner::{has_logged, pass, simulate};

#[test]
fn emptied_servers_rejoin_an_ensemble_but_found_none_without_the_file() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        it.autocreates_database = false;
        it.initialize(&it.ids()).await;
        it.recover().await;
        it.connect(1).await.run(&create("/a")).await;
        it.empty_disk(1).await;
        it.start(1);
        assert!(it.connect(1).await.finds("/a").await);

        it.kill(3).await;
        it.empty_disk(1).await;
        it.empty_disk(2).await;
        it.start(1);
        it.start(2);
        pass(10_000).await;
        assert!(!it.accepts_sessions(1).await, "the empty servers serve an empty tree");
        assert!(has_logged("/data/initialize"));
        assert!(it.files(3, "initialize").is_empty(), "the file is used once");
    });
}

#[test]
fn a_standalone_server_needs_no_file() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 1);
        it.autocreates_database = false;
        it.recover().await;
    });
}
