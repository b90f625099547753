//! The state directory of a Streams application. Its changelog is empty, so nothing is restored.
//!
//! Release 0.4.0 has no such set. It kept the format of 0.3.0, whose set therefore covers both.

use klamm_streams::{Bytes, Config, Streams};
use tokio::time::timeout;

use super::unpack_all;
use crate::node::process::TIMEOUT;

/// The application `words` of `benches/streams`, which has written the state.
fn words() -> Streams {
    let app = Streams::new("bench");
    app.stream::<Bytes, String>("input")
        .flat_map_values(|line| line.split(' ').map(str::to_owned).collect::<Vec<_>>())
        .group_by(|_, word| word.clone())
        .count("store")
        .to_stream()
        .to("output");
    app
}

#[tokio::test]
async fn stores_keep_their_counts_without_a_restore() {
    for copy in unpack_all("streams") {
        let node = copy.start_node();
        let config = Config::new(node.address.to_string())
            .set("state.dir", copy.directory.path("state").display());
        let instance = words().start(config).await.unwrap();
        timeout(TIMEOUT, instance.wait_until_running()).await.unwrap().unwrap();
        for line in copy.recorded.lines() {
            let (word, count) = line.split_once(' ').unwrap();
            let key = word.to_owned();
            let found = instance.get::<String, i64>("store", &key).unwrap();
            assert_eq!(found, Some(count.parse::<i64>().unwrap()), "{}: {word}", copy.release);
        }
        instance.close().await.unwrap();
    }
}
